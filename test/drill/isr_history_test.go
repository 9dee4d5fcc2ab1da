package drill

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

// finishTime allows for the second look of a call and for the delivery of its answer, which the drill cannot time.
const finishTime = time.Second

// An isrSample is what the brokers without a fault said about one partition.
type isrSample struct {
	sent     time.Time
	received time.Time
	shrunk   bool // all of them answered, and had only the leader in the ISR
}

// An isrHistory has samples in the order of time.
type isrHistory []isrSample

// shrunkFor returns for how long the ISR had certainly been shrunk at a given time. It returns 0 unless the next sample
// confirms that it still was.
func (h isrHistory) shrunkFor(at time.Time) (age time.Duration) {
	next := slices.IndexFunc(h, func(s isrSample) bool { return !s.sent.Before(at) })
	for i := next; i >= 0 && h[i].shrunk; i-- {
		age = max(age, at.Sub(h[i].received))
	}
	return age
}

// forbidsGoodAnswer reports whether a call must have noticed that the ISR has shrunk.
func (h isrHistory) forbidsGoodAnswer(ended time.Time) bool {
	return h.shrunkFor(ended) > finishTime
}

func TestOnlyOutdatedAnswersAreForbidden(t *testing.T) {
	for _, test := range []struct {
		name        string
		endedMillis int64
		forbidden   bool
	}{
		{"before the ISR shrinks", 4000, false},
		{"within the bound", 5900, false},
		{"beyond the bound", 6100, true},
		{"when the replica may be back", 10500, false},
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
