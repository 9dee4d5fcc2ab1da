package pool

import (
	"math/rand/v2"
	"time"

	"github.com/coordsvc/coordsvc/pool/internal/kafkaconn"
)

// A session records when a connection's SASL session expires (KIP-368), and when the pool re-authenticates. The times are
// endOfTime if the session doesn't expire.
type session struct {
	mechanism  string
	expiringAt instant // from this time on, a refused request may mean that the session has expired
	renewAt    instant // when to re-authenticate
	endsAt     instant
}

const (
	// minSession is the shortest SASL session lifetime that the pool honors. A broker allows only one authentication per
	// second on a connection. So a shorter session can't be renewed in time. If a misconfigured broker announces one, the
	// pool ignores the lifetime and renews after renewalPause.
	minSession = time.Second
	// renewalPause is how long the pool waits before it renews a SASL session whose lifetime, as announced by the broker, is
	// below minSession.
	renewalPause = 5 * time.Second
)

// newSession returns the session of a connection, or nil if the connection has not authenticated. If the session's
// lifetime is at least minSession, the pool renews it at a random point between 85% and 95% of that lifetime. The point is
// random so that connections don't all re-authenticate at once.
func newSession(of kafkaconn.Session, clock clock) *session {
	if of.Mechanism == "" {
		return nil
	}
	s := &session{mechanism: of.Mechanism, expiringAt: endOfTime, renewAt: endOfTime, endsAt: endOfTime}
	begun := clock.at(of.Begun)
	switch {
	case of.Lifetime == 0:
	case of.Lifetime < minSession:
		s.renewAt = begun.Add(renewalPause)
	default:
		s.expiringAt = begun.Add(scaled(of.Lifetime, 0.8))
		s.renewAt = begun.Add(scaled(of.Lifetime, 0.85+0.1*rand.Float64()))
		s.endsAt = begun.Add(of.Lifetime)
	}
	return s
}

func (s *session) expiring(now instant) bool { return s != nil && now >= s.expiringAt }
func (s *session) over(now instant) bool     { return s != nil && now >= s.endsAt }

// renewal returns when to re-authenticate, or endOfTime.
func (s *session) renewal() instant {
	if s == nil {
		return endOfTime
	}
	return s.renewAt
}

// status returns the values for [BrokerStatus.Mechanism] and [BrokerStatus.RenewIn].
func (s *session) status(now instant) (mechanism string, renewIn *time.Duration) {
	if s == nil {
		return "", nil
	}
	if s.renewAt != endOfTime {
		in := max(0, s.renewAt.Sub(now))
		renewIn = &in
	}
	return s.mechanism, renewIn
}
