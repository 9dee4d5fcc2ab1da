package drill

import (
	"fmt"
	"time"
)

// compareCalls checks coordsvc's answers against the history of the watched partition's ISR. It records a SAFE or
// "healthy" answer as wrong if the leader had been the only in-sync replica for longer than the grace period finishTime.
func (f *transientFault) compareCalls() {
	polls := f.compareWithISR("polled", f.polls.calls())
	held := f.compareWithISR("held", f.heldCallPoller.calls())
	f.observed = append(f.observed, fmt.Sprintf("%s: %s; %s", f.name, polls, held))
}

// compareWithISR compares the answers of calls with the history of the ISR, records the wrong answers, and returns a
// summary.
func (f *transientFault) compareWithISR(label string, calls []call) string {
	history := f.watch.history()

	var whileShrunk, good int
	var oldest time.Duration
	for _, c := range calls {
		age := history.shrunkFor(c.ended)
		if age == 0 {
			continue
		}

		whileShrunk++
		if !c.good {
			continue
		}

		good++
		oldest = max(oldest, age)
		if history.forbidsGoodAnswer(c.ended) {
			answer := fmt.Sprintf("%s, %s %s: %q after %.1f s", f.name, label, c.gate, c.answer, c.ended.Sub(c.began).Seconds())
			truth := fmt.Sprintf("only broker %d had been in sync for %v for %.1f s", f.watch.leader, f.watch.partition, age.Seconds())
			f.wrong = append(f.wrong, fmt.Sprintf("%s, but %s (%.1f s are allowed)", answer, truth, finishTime.Seconds()))
		}
	}

	summary := fmt.Sprintf("%d of %d %s calls ended while the ISR was shrunk, %d of them good", whileShrunk, len(calls), label, good)
	if good > 0 {
		summary += fmt.Sprintf(" (up to %.1f s after it shrank)", oldest.Seconds())
	}
	return summary
}

// isConclusive reports whether this repetition of the fault really tested coordsvc. The drill delays some calls on
// purpose, so that they end at a time when SAFE would be wrong (see [isrHistory.forbidsGoodAnswer]). If a [gate] has no
// delayed call that ended at such a time, for example because the follower had already caught up, isConclusive returns
// false and notes the bad timing in the drill's report.
func (f *transientFault) isConclusive() bool {
	history := f.watch.history()
	err := f.heldCallPoller.checkEachGate(func(c call) bool { return history.forbidsGoodAnswer(c.ended) })
	if err != nil {
		f.observed = append(f.observed, fmt.Sprintf("%s doesn't count, because a held call ended too early to be wrong: %v", f.name, err))
	}
	return err == nil
}
