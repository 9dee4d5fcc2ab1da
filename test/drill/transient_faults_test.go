package drill

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"
)

// interrupt restarts or pauses the follower, so that it misses some writes. It returns once the follower is back in
// Metadata.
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

	// The replication throttle doesn't always slow down a restarted broker, so block the broker's fetches until the
	// repair.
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

// writeWithoutFollower writes a backlog, and then one more record with acks=all to move the high watermark past the
// backlog. Kafka 2.8 moves the high watermark only on a write after the ISR has shrunk. Without that write, the follower
// would count as caught up as soon as it returns.
func (f *transientFault) writeWithoutFollower() error {
	leader := f.Broker(f.watch.leader)
	if err := writeBacklog(leader, f.watch.partition, 10); err != nil {
		return err
	}

	const quickRetry = 100 * time.Millisecond // a long wait for the follower would extend the pause
	return eventually(changeTimeout, func() error {
		return produce(leader, f.watch.partition, nil, nil, kgo.ProduceRequestTimeout(quickRetry))
	})
}

func (f *transientFault) awaitListed(want bool) error {
	return f.await(func(l metadataView) error {
		if slices.Contains(l.brokers, f.follower.ID) != want {
			return fmt.Errorf("the brokers in Metadata are still %v", l.brokers)
		}
		return nil
	})
}
