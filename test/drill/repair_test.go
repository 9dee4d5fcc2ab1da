package drill

import (
	"golang.org/x/sync/errgroup"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

// repair undoes all faults, and returns once every write works.
func (r *run) repair() error {
	r.network.heal()
	for _, p := range r.proxies {
		p.heal()
	}
	if err := each(r.repairsBeforeStart); err != nil {
		return err
	}
	if err := r.startController(); err != nil {
		return err
	}
	for id := range r.stuck {
		if err := r.resumeHandlers(id); err != nil {
			return err
		}
	}
	for id := range r.stalled {
		if err := r.resumeMetadata(id); err != nil {
			return err
		}
	}

	var starts errgroup.Group // a broker needs a controller quorum to start, so start all brokers concurrently
	for id := range r.frozen {
		starts.Go(r.Broker(id).Resume)
	}
	for _, finish := range r.starting {
		starts.Go(func() error { return finish(r.ctx) })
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
	clear(r.starting)

	if r.throttled != nil {
		if err := setThrottle(r.throttled, 1<<30); err != nil {
			return err
		}
	}
	if r.restoreLeaders() != nil {
		// Restart all brokers and try again. In Kafka 2.8, after a leader's ZooKeeper session has expired, that leader
		// sometimes never adds a replica to the ISR again.
		for _, b := range r.Brokers() {
			if err := r.restart(b); err != nil {
				return err
			}
		}
		if err := r.restoreLeaders(); err != nil {
			return err
		}
	}

	if err := each(r.repairsAfterStart); err != nil {
		return err
	}
	return r.awaitHealthy()
}

// startController starts the dedicated controller if it is down.
func (r *run) startController() error {
	if !r.controllerIsDown {
		return nil
	}
	r.controllerIsDown = false
	return r.Controller(dedicatedController).Restart(r.ctx)
}

// resumeHandlers resumes the request handlers of a broker if they are stuck.
func (r *run) resumeHandlers(id int32) error {
	if !r.isStuck(id) {
		return nil
	}
	defer delete(r.stuck, id)
	return r.stuck[id]()
}

// restart restarts a broker. It retries, because a broker can't start while ZooKeeper still has the broker's old session.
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
