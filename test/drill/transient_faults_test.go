package drill

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"
)

// interrupt restarts or pauses the follower, which misses some writes. It returns once Kafka lists the follower again.
func (f *transientFault) interrupt() error {
	f.outdated[f.follower.ID] = true

	leaveAndReturn := f.pauseBriefly
	if f.has(quickRestart) {
		leaveAndReturn = f.restartQuickly
	}

	if err := leaveAndReturn(); err != nil {
		return err
	}
	return f.awaitListed(true)
}

func (f *transientFault) restartQuickly() error {
	f.follower.Kill()

	// The throttle doesn't always hold back a new process, so its fetches get through only after the repair.
	f.network.block(func(way route) bool { return replicationOf(f.follower)(way) && way.from == f.follower.ID })

	var steps errgroup.Group
	steps.Go(f.writeWithoutFollower)
	steps.Go(func() error { return f.restart(f.follower) })
	return steps.Wait()
}

func (f *transientFault) pauseBriefly() error {
	untilDropped := func() error { return f.awaitListed(false) }
	return each([]func() error{f.follower.Pause, f.writeWithoutFollower, untilDropped, f.follower.Resume})
}

// writeWithoutFollower writes a backlog, and moves the high watermark past it. Kafka 2.8 needs a write after the ISR
// has shrunk for that, and would otherwise count the follower as caught up as soon as it returns.
func (f *transientFault) writeWithoutFollower() error {
	leader := f.Broker(f.watch.leader)
	if err := writeBacklog(leader, f.watch.place, 10); err != nil {
		return err
	}

	const quickRetry = 100 * time.Millisecond // a long wait for the follower would extend the pause
	return eventually(changeTimeout, func() error {
		return produce(leader, f.watch.place, nil, nil, kgo.ProduceRequestTimeout(quickRetry))
	})
}

func (f *transientFault) awaitListed(want bool) error {
	return f.await(func(l layout) error {
		if slices.Contains(l.brokers, f.follower.ID) != want {
			return fmt.Errorf("the brokers in Metadata are still %v", l.brokers)
		}
		return nil
	})
}
