package drill

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

// finishTime is a grace period after an ISR shrinks, during which coordsvc may still answer SAFE or "healthy". It allows
// for the delay between coordsvc's last look at the ISRs and the arrival of its answer, which the drill can't measure.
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

// shrunkFor returns how long the leader had been alone in the ISR at queryTime. For example, if the samples show only the
// leader from second 5 on, the result for second 8 is 3 seconds.
func (h isrHistory) shrunkFor(queryTime time.Time) (age time.Duration) {
	// The ISR can grow again between two samples, so a sample requested before queryTime says nothing about the ISR at
	// queryTime. Find the first sample requested at or after queryTime, and walk back from there to where the ISR shrank.
	next := slices.IndexFunc(h, func(s isrSample) bool { return !s.sent.Before(queryTime) })
	for i := next; i >= 0 && h[i].shrunk; i-- {
		age = max(age, queryTime.Sub(h[i].received))
	}
	return age
}

// forbidsGoodAnswer reports whether a call that ended at the given time must not answer SAFE or "healthy". Those answers
// become wrong once the watched partition has had only one in-sync replica for longer than [finishTime].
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
