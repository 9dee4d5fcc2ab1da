package drill

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

const (
	// coordsvc looks at the cluster again only if a call has taken longer than both slowCall and slowCallTrips.
	slowCall      = time.Second
	slowCallTrips = 30
	// finishTime allows for that second look and for the delivery of the answer, which the drill cannot time.
	finishTime = time.Second
)

// An isrSample is what the brokers without a fault said about one partition.
type isrSample struct {
	sent      time.Time
	received  time.Time
	roundTrip time.Duration // of the fastest broker
	shrunk    bool          // all of them answered, and had only the leader in the ISR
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

// allowedAge returns how old the facts of a good answer may be. coordsvc measures its round trips at the start of
// a call, so the slowest sample of that time counts.
func (h isrHistory) allowedAge(began time.Time) time.Duration {
	threshold := slowCall
	for _, s := range h {
		atStart := s.received.After(began) && s.sent.Before(began.Add(slowCall))
		if atStart {
			threshold = max(threshold, slowCallTrips*s.roundTrip)
		}
	}
	return threshold + finishTime
}

// forbidsGoodAnswer reports whether a call must have noticed that the ISR has shrunk.
func (h isrHistory) forbidsGoodAnswer(began, ended time.Time) bool {
	return h.shrunkFor(ended) > h.allowedAge(began)
}

func TestOnlyOutdatedAnswersAreForbidden(t *testing.T) {
	const quick, slow = time.Millisecond, 100 * time.Millisecond

	for _, test := range []struct {
		name        string
		roundTrip   time.Duration
		endedMillis int64
		forbidden   bool
	}{
		{"before the ISR shrinks", quick, 4000, false},
		{"within the bound", quick, 6900, false},
		{"beyond the bound", quick, 7100, true},
		{"within the bound of a slow link", slow, 9000, false},
		{"beyond the bound of a slow link", slow, 9200, true},
		{"when the replica may be back", quick, 10500, false},
		{"after the last sample", quick, 20000, false},
	} {
		var history isrHistory
		for second := range int64(15) {
			sent := time.Unix(second, 0)
			shrunk := second >= 5 && second <= 10
			history = append(history, isrSample{sent, sent.Add(test.roundTrip), test.roundTrip, shrunk})
		}

		forbidden := history.forbidsGoodAnswer(time.Unix(1, 0), time.UnixMilli(test.endedMillis))
		assert.Equal(t, test.forbidden, forbidden, test.name)
	}
}
