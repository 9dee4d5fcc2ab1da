package drill

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

const (
	// maxHold is the longest time that the proxy holds back a response while the drill restarts or pauses a broker. It is
	// shorter than the call's timeout, so that coordsvc still has time to answer if that broker is slow to come back.
	maxHold = longTimeout - 8*time.Second
	// maxInconclusive is the number of inconclusive faults in a row at which the drill gives up. A fault is inconclusive if
	// its timing was wrong, so that it tested nothing. That is common on a busy machine.
	maxInconclusive = 3
)

// A transientFault is one quick restart or brief pause of a follower. It also records the calls that the drill makes to
// coordsvc before, during and after the fault.
type transientFault struct {
	*run
	name     string
	follower *kafkatest.Broker
	watch    *isrWatch
	polls    poller

	// heldCallPoller makes and records a few calls that the drill stalls on purpose. Each call reads the ISR, and then waits
	// while the fault shrinks that ISR. The answers show whether coordsvc relies on the outdated ISR. Regular polls rarely
	// last long enough to show that.
	heldCallPoller poller
	// heldProxies stall the calls of heldCallPoller by delaying Kafka's ListGroups responses.
	heldProxies map[caller]*proxy
}

// playTransient keeps calling ok-to-stop and is-whole while a broker is restarted quickly or paused briefly.
func (r *run) playTransient() error {
	// Start a second service for the calls that the drill stalls on purpose (see [transientFault.heldCallPoller]). Calls
	// to the same service share their Kafka requests, so a stalled call would delay the other calls too.
	second := &run{state: r.state, cluster: r.cluster, result: r.result, heldCalls: true}
	second.program = newProgram(r.network.t, r.program.path)
	defer second.closeProxies()
	if err := second.startProxies(); err != nil {
		return err
	}

	if err := second.serve("coordsvc-held"); err != nil {
		return fmt.Errorf("start coordsvc: %w", err)
	}
	defer second.program.stop()

	err := eventually(changeTimeout, func() error {
		_, err := second.askOkToStop(r.upToDateBroker(), "")
		return err
	})
	if err != nil {
		return fmt.Errorf("wait for the second service: %w", err)
	}

	if err := r.repeatTransient(second); err != nil {
		return err
	}
	r.working = fmt.Sprint("conclusive faults: ", r.polled)
	r.lap("faults")

	r.faulty = false
	defer r.lap("recovery")
	return r.awaitGoodAnswers("after the repair", recoveryTimeout)
}

// repeatTransient restarts or pauses a broker as many times as the -repeats flag says. An attempt whose timing could not
// have exposed a wrong answer doesn't count (see [transientFault.isConclusive]).
func (r *run) repeatTransient(second *run) error {
	follower := r.broker(r.faults[0].broker)
	_, leader := r.followedBy(follower)

	watch, err := r.watchISR(follower)
	if err != nil {
		return err
	}
	defer watch.stop()

	inconclusive := 0
	for number := 1; r.polled < *repeats; number++ {
		f := &transientFault{run: r, name: fmt.Sprint("fault ", number), follower: follower, watch: watch, heldProxies: second.proxies}
		f.polls.gates = r.gates(leader)

		// The calls that the drill stalls on purpose go to a separate coordsvc process, so that they don't delay
		// the regular polls.
		f.heldCallPoller.gates = second.gates(leader)

		err := f.play()
		f.compareCalls()
		if err != nil {
			return fmt.Errorf("%s: %w", f.name, err)
		}

		if f.isConclusive() {
			r.polled++
			inconclusive = 0
			continue
		}

		inconclusive++
		if inconclusive == maxInconclusive {
			return fmt.Errorf("%d faults in a row were inconclusive", inconclusive)
		}
	}
	return nil
}

// play injects the fault once and then repairs it, while polling coordsvc. Both before the fault and after the repair,
// ok-to-stop must answer SAFE and is-whole must answer "healthy".
func (f *transientFault) play() error {
	if err := f.slowCatchUp(f.follower, f.watch.partition); err != nil {
		return err
	}

	stopPolling := f.polls.poll()
	defer stopPolling()

	isGood := func(c call) bool { return c.good }
	if err := f.polls.awaitNew(isGood); err != nil {
		return fmt.Errorf("no good answer before the fault: %w", err)
	}

	if err := f.interruptDuringHeldCalls(); err != nil {
		return err
	}

	if err := f.polls.awaitNew(func(call) bool { return true }); err != nil {
		return fmt.Errorf("no answer while the follower catches up: %w", err)
	}

	if err := f.repair(); err != nil {
		return fmt.Errorf("repair: %w", err)
	}

	if err := f.polls.awaitNew(isGood); err != nil {
		return fmt.Errorf("no good answer after the repair: %w", err)
	}
	return nil
}

// interruptDuringHeldCalls tests whether coordsvc reads the ISR a second time before it answers. Suppose that a call reads
// the ISR [1, 2], and then stalls because the drill withholds a Kafka response. The drill restarts or pauses follower 2,
// so the ISR shrinks to [1]. When broker 2 is responding again but hasn't caught up yet, the drill lets the call continue.
// Only a second look at the ISR can now reveal the fault.
func (f *transientFault) interruptDuringHeldCalls() error {
	defer f.heldCallPoller.running.Wait()
	holding, release := context.WithTimeout(f.ctx, maxHold)
	defer release()

	for _, p := range f.heldProxies {
		p.hold.begin(f.listenerOf(f.Broker(f.watch.leader)), holding.Done())
	}

	began := time.Now()
	for _, g := range f.heldCallPoller.gates {
		f.heldCallPoller.start(g, longTimeout)
	}

	for _, p := range f.heldProxies {
		if err := eventually(maxHold, p.hold.checkWaiting); err != nil {
			return err
		}
	}

	if err := f.interrupt(); err != nil {
		return err
	}

	return eventually(changeTimeout, func() error {
		history := f.watch.history()
		latest := history[len(history)-1]
		hasShrunk := slices.ContainsFunc(history, func(s isrSample) bool { return s.shrunk && s.sent.After(began) })
		switch {
		case hasShrunk && !latest.shrunk: // the follower has caught up already, so the fault may have to be repeated
			return nil
		case !latest.shrunk:
			return fmt.Errorf("the witness does not see the ISR of %v shrink", f.watch.partition)
		case holding.Err() == nil && !history.forbidsGoodAnswer(latest.sent):
			return errors.New("the ISR has only just shrunk")
		default:
			return nil
		}
	})
}
