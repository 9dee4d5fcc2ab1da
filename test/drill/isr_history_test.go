package drill

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

// finishTime is a grace period after an ISR shrinks, during which coordsvc may still answer SAFE or "healthy". Such an
// answer is correct if coordsvc read the ISR just before it shrank. The drill doesn't know when coordsvc read the ISR,
// only when the answer arrived.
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

// shrunkFor returns how long the ISR had held only the leader, as of queryTime. For example, if the ISR shrinks to the
// leader at 12:00:05 and stays that way, the result for a queryTime of 12:00:08 is 3 seconds.
func (h isrHistory) shrunkFor(queryTime time.Time) (age time.Duration) {
	// A sample from before queryTime can't show that the ISR was still shrunk at queryTime. So start at the first sample
	// from queryTime or later, and walk back for as long as the samples show a shrunk ISR.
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

func TestHarnessToleratesASafeVerdictForOneSecondAfterTheISRShrinks(t *testing.T) {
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
