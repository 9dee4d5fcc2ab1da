package drill

import (
	"golang.org/x/sync/errgroup"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

// repair undoes all faults, and returns once every write works.
func (r *run) repair() error {
	r.network.heal()
	if err := each(r.revivals); err != nil {
		return err
	}
	var starts errgroup.Group // concurrently, because a broker needs a quorum to start
	for id := range r.frozen {
		starts.Go(r.Broker(id).Resume)
	}
	for id := range r.down {
		starts.Go(func() error { return r.restart(r.Broker(id)) })
	}
	if err := starts.Wait(); err != nil {
		return err
	}
	clear(r.outdated)
	clear(r.down)
	clear(r.frozen)
	if r.throttled != nil {
		if err := setThrottle(r.throttled, 1<<30); err != nil {
			return err
		}
	}
	if r.restoreLeaders() != nil {
		// After its ZooKeeper session has expired, a leader of Kafka 2.8 may never add a replica to the ISR again.
		for _, b := range r.Brokers() {
			if err := r.restart(b); err != nil {
				return err
			}
		}
		if err := r.restoreLeaders(); err != nil {
			return err
		}
	}
	if err := each(r.cleanups); err != nil {
		return err
	}
	return r.awaitHealthy()
}

// restart retries, because a broker does not start while ZooKeeper still has its old session.
func (r *run) restart(b *kafkatest.Broker) error {
	return eventually(changeTimeout, func() error { return b.Restart(r.ctx) })
}

// each runs the steps in order, until one fails.
func each(steps []func() error) error {
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}
