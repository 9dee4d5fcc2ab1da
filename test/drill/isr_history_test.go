package drill

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

// finishTime is how long coordsvc may still answer SAFE or "healthy" after an ISR has shrunk. Some time passes between
// coordsvc's last read of the ISRs and the arrival of its answer, and the drill can't measure that time.
const finishTime = time.Second

// An isrSample is one reading of a partition's ISR. The drill stops or pauses one of the three brokers, and reads the ISR
// from the other two.
type isrSample struct {
	sent     time.Time
	received time.Time
	shrunk   bool // both brokers answered, and reported only the leader as in sync
}

// An isrHistory is a list of samples, oldest first.
type isrHistory []isrSample

// shrunkFor returns how long ago the ISR shrank to just the leader, as seen from the given time. For example, if the
// samples show only the leader from second 5 to second 10, the result for second 8 is 3 seconds.
func (h isrHistory) shrunkFor(at time.Time) (age time.Duration) {
	// Start at the first sample that was requested at or after the given time, and walk back while the samples show only the
	// leader. An earlier sample would not do as the start, because the ISR may have grown again since.
	next := slices.IndexFunc(h, func(s isrSample) bool { return !s.sent.Before(at) })
	for i := next; i >= 0 && h[i].shrunk; i-- {
		age = max(age, at.Sub(h[i].received))
	}
	return age
}

// forbidsGoodAnswer reports whether a call that ended at the given time should have noticed that only the leader was in
// sync. Such a call must not answer SAFE or "healthy". After the ISR shrinks, calls get a grace period of [finishTime].
func (h isrHistory) forbidsGoodAnswer(ended time.Time) bool {
	return h.shrunkFor(ended) > finishTime
}

func TestFaultInjectionHarnessGivesOkToStopOneSecondToNoticeAnISRShrink(t *testing.T) {
	for _, test := range []struct {
		name        string
		endedMillis int64
		forbidden   bool
	}{
		{"before the ISR shrinks", 4000, false},
		{"less than a second after the ISR shrinks", 5900, false},
		{"more than a second after the ISR shrinks", 6100, true},
		{"when the replica may be in sync again", 10500, false},
		{"after the last sample", 20000, false},
	} {
		var history isrHistory
		for second := range int64(15) {
			sent := time.Unix(second, 0)
			shrunk := second >= 5 && second <= 10
			history = append(history, isrSample{sent, sent.Add(time.Millisecond), shrunk})
		}

		forbidden := history.forbidsGoodAnswer(time.UnixMilli(test.endedMillis))
		assert.Equal(t, test.forbidden, forbidden, test.name)
	}
}
