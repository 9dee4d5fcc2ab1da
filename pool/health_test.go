package pool

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// A healthRig holds one broker's health state, together with a current time that the test controls.
type healthRig struct {
	health
	now instant
}

func newHealthRig() *healthRig {
	r := &healthRig{now: instant(time.Hour)}
	r.health = newHealth(&activity{clock: clock{time.Now()}, clusterServedAt: new(atomicOf[instant])}, 10*time.Second)
	r.dialSucceeded(true)
	return r
}

func (r *healthRig) lookupFails(closed bool) {
	r.now += 2
	r.lookupFailed(r.now-1, closed, r.now)
}

// The cases follow the table at the top of health.go. The durations have up to 20% of jitter, which the checks allow for.
func TestKindOfFailureDeterminesHowLongThePoolAvoidsABroker(t *testing.T) {
	failDials := func(kind ErrorKind, open bool, n int) func(*healthRig) {
		return func(r *healthRig) {
			for range n {
				r.dialFailed(kind, open, r.now)
			}
		}
	}
	failLookups := func(closed bool, n int) func(*healthRig) {
		return func(r *healthRig) {
			for range n {
				r.lookupFails(closed)
			}
		}
	}

	const forever = time.Hour
	for _, c := range []struct {
		name      string
		happens   func(*healthRig)
		avoided   time.Duration
		noDial    time.Duration
		recovers  func(*healthRig) // the event after which the broker is no longer avoided, if waiting is not enough
		unhealthy bool             // whether users also see the broker as unhealthy
	}{
		{name: "nothing", happens: func(*healthRig) {}},
		{name: "a failed dial", happens: failDials(Unreachable, false, 1), avoided: forever, noDial: 100 * time.Millisecond,
			recovers: func(r *healthRig) { r.dialSucceeded(true) }, unhealthy: true},
		{name: "three failed dials", happens: failDials(Timeout, false, 3), avoided: forever, noDial: 400 * time.Millisecond,
			recovers: func(r *healthRig) { r.dialSucceeded(false) }, unhealthy: true},
		{name: "many failed dials", happens: failDials(Unreachable, false, 100), avoided: forever, noDial: time.Second,
			recovers: func(r *healthRig) { r.accept(); r.dialSucceeded(false) }, unhealthy: true},
		{name: "a failed dial while other connections are open", happens: failDials(Unreachable, true, 1), noDial: 100 * time.Millisecond},
		{name: "failed TLS handshakes", happens: failDials(TLSFailed, true, 9), noDial: 5 * time.Second},
		{name: "a refused password", happens: failDials(SASLFailed, true, 1), noDial: time.Second},
		{name: "refused passwords", happens: failDials(SASLFailed, true, 9), noDial: 30 * time.Second},
		{name: "a closed connection", happens: func(r *healthRig) { r.connectionLost(); require.False(t, r.closedWithoutResponse()) }},
		{name: "a broker that never served us closes a connection",
			happens: func(r *healthRig) {
				r.health = newHealth(r.activity, 10*time.Second)
				r.dialSucceeded(false)
				r.connectionLost()
				require.True(t, r.closedWithoutResponse())
				r.dialSucceeded(false) // a successful dial is not enough for the pool to trust this broker again
			},
			avoided: forever, recovers: func(r *healthRig) { r.accept() }, unhealthy: true},
		{name: "a request without a response", happens: func(r *healthRig) { r.requestFailed(r.now) }, avoided: forever,
			recovers: func(r *healthRig) { r.activity.respondedAt.Store(r.now + 1) }, unhealthy: true},
		{name: "a late response", happens: func(r *healthRig) {
			r.activity.waitingSince.Store(r.now.Add(-lateAfter - 1))
			r.activity.inFlight.Store(1)
		}, avoided: forever, recovers: func(r *healthRig) { r.activity.waitingSince.Store(r.now) }, unhealthy: true},
		{name: "a response that is not late yet", happens: func(r *healthRig) {
			r.activity.waitingSince.Store(r.now.Add(-lateAfter))
			r.activity.inFlight.Store(1)
		}},
		{name: "a failed lookup", happens: failLookups(true, 1)},
		{name: "two failed lookups", happens: func(r *healthRig) { r.resolved(r.now); failLookups(true, 2)(r) }, avoided: time.Second, unhealthy: true},
		{name: "two lookups that time out", happens: failLookups(false, 2), avoided: time.Second, unhealthy: true},
		{name: "many failed lookups", happens: func(r *healthRig) { r.resolved(r.now); failLookups(true, 99)(r) }, avoided: 30 * time.Second, unhealthy: true},
		{name: "closed connections of a broker that never returned a coordinator", happens: failLookups(true, 2),
			avoided: time.Second, noDial: 100 * time.Millisecond, unhealthy: true},
		{name: "failed lookups with a good one between", happens: func(r *healthRig) {
			r.lookupFails(true)
			r.lookupSucceeded()
			r.lookupFails(true)
		}},
		{name: "lookups that fail together", happens: func(r *healthRig) {
			for range 10 {
				r.lookupFailed(1, true, r.now+1)
			}
		}},
		{name: "a quota", happens: func(r *healthRig) {
			r.activity.throttledUntil.Store(r.now.Add(2 * time.Second))
			r.activity.waitingSince.Store(r.now)
			r.activity.inFlight.Store(1)
		}, avoided: 2 * time.Second},
		{name: "Shun", happens: func(r *healthRig) { r.shun(r.now) }, avoided: 5 * time.Second},
		{name: "Shun after a recent coordinator", happens: func(r *healthRig) {
			r.resolved(r.now)
			r.now = r.now.Add(time.Second)
			r.shun(r.now)
		}},
		{name: "Shun after an old coordinator", happens: func(r *healthRig) {
			r.resolved(r.now)
			r.now = r.now.Add(time.Second + 1)
			r.shun(r.now)
		}, avoided: 5 * time.Second},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := newHealthRig()
			c.happens(r)

			lasts := func(name string, holds func(now instant) bool, d time.Duration) {
				t.Helper()
				require.Equal(t, d > 0, holds(r.now), name)
				if d > 0 && d != forever {
					require.True(t, holds(r.now.Add(d*79/100)), "%s: ended before %s", name, d)
					require.False(t, holds(r.now.Add(d*121/100)), "%s: lasts longer than %s", name, d)
				}
			}

			lasts("avoided", r.avoid, c.avoided)
			lasts("no dial", func(now instant) bool { return !r.mayDial(now) }, c.noDial)
			require.Equal(t, c.unhealthy, r.unhealthy(r.now))
			if c.recovers != nil {
				c.recovers(r)
				require.False(t, r.avoid(r.now), "a broker that has recovered is no longer avoided")
			}
		})
	}
}

func TestSlowResponseThresholdIsCappedAtHalfTheRequestTimeout(t *testing.T) {
	h := newHealth(&activity{}, 300*time.Millisecond)
	require.Equal(t, 150*time.Millisecond, h.lateAfter)
}
