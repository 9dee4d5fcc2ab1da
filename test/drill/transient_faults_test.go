package drill

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"
)

// interrupt restarts or pauses the broker f.follower, so that its replicas miss some writes. It returns once Metadata
// lists that broker again.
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

	// Keep the follower out of sync by blocking its fetches until f.repair runs. The replication throttle is not enough,
	// because it doesn't always slow down a restarted broker.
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

// writeWithoutFollower writes records that the absent follower misses, so that the follower is still out of
// sync when it comes back.
func (f *transientFault) writeWithoutFollower() error {
	leader := f.Broker(f.watch.leader)
	if err := writeBacklog(leader, f.watch.partition, 10); err != nil {
		return err
	}

	const quickRetry = 100 * time.Millisecond // a long wait for the follower would extend the pause

	// A follower may rejoin the ISR once its log reaches the high watermark. Kafka 2.8 doesn't advance the watermark when
	// the ISR shrinks, so the follower could rejoin at once. But the drill needs the follower to stay out of sync. One more
	// acks=all write moves the watermark past the end of the follower's log.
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
