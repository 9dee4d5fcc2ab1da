package service

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// What happens to a key after a batch depends on its error:
//
//	error                                               what the Finder does
//	--------------------------------------------------  --------------------------------------------------
//	none, SHUTTING_DOWN, or INTERNAL                    deliver the result
//	no connection: the pool has tried every broker      deliver a final error, retry a retriable one later
//	retriable, such as COORDINATOR_NOT_AVAILABLE        retry until the call's deadline
//	final, but other keys were in the request           retry: another key may be the reason
//	a broker that has stopped speaking Kafka, TLS or    retry until every known broker has failed,
//	  SASL on an open connection                          and at least twice
//	a refusal near the end of a SASL session            retry up to 4 times: the session may be what is refused
//	a lost SASL session                                 retry once
//	UNKNOWN_SERVER_ERROR, and there are other brokers   retry once
//	any other, such as GROUP_AUTHORIZATION_FAILED       deliver it
//
// A retry goes to another broker if there is one. The first retry is immediate if
// another broker or a new connection may help. The next ones wait 0.1 to 1 s.

// A decision is what happens to a key.
type decision uint8

const (
	final      decision = iota // the result is delivered
	retryNow                   // another broker or a new connection may help
	retryLater                 // only time may help
)

// An attempt describes how a key got its error.
type attempt struct {
	retries   int  // before this attempt
	opinions  int  // how many of them followed an error that is final by itself
	connected bool // a broker was asked; otherwise there was no connection
	shared    bool // the error is that of a request with other keys
	suspect   bool // the key waits in the line of suspects, which has a pace of its own
	brokers   int  // known to the pool
	failed    int  // how many of them have stopped speaking Kafka, TLS or SASL, this one included
}

func decide(e *LookupError, a attempt) decision {
	if e == nil || e.Reason == ReasonShuttingDown || e.Reason == ReasonInternal {
		return final
	}
	switch {
	case !a.connected && e.Retriable:
		return retryLater
	case !a.connected:
		return final
	case e.Retriable || a.shared:
		if a.suspect {
			return retryNow
		}
		if e.Kafka && a.brokers == 1 {
			return retryLater
		}
	case brokerFailed(e):
		if a.failed >= a.brokers && a.retries >= 2 {
			return final
		}
	case a.opinions >= secondOpinions(e, a.brokers):
		return final
	}
	if a.retries == 0 {
		return retryNow
	}
	return retryLater
}

// brokerFailed recognizes errors of a broker that served the connection before.
func brokerFailed(e *LookupError) bool {
	return e.Reason == ReasonNotAKafkaBroker || e.Reason == ReasonTLSFailed || e.Reason == ReasonSASLFailed
}

// secondOpinions is how often to ask again after a final response that may concern the
// broker or the connection, not the key.
func secondOpinions(e *LookupError, brokers int) int {
	switch {
	case e.doubted:
		return 4 // other connections may be as old
	case sessionLost(e), e.Kafka && e.Code == kafkawire.ErrUnknownServerError && brokers > 1:
		return 1
	default:
		return 0
	}
}

// again is the lookup for the next batch, with the calls that still wait. It avoids the
// broker at addr, and those before it as long as they are not all.
func (l *lookup) again(addr string, brokers int) *lookup {
	next := *l
	next.slots, next.left, next.queued = nil, 0, false
	if l.wanted() {
		next.join(l.slots...)
	}
	if addr != "" {
		next.tried = with(l.tried, addr)
		if len(next.tried) >= brokers {
			next.tried = []string{addr}
		}
	}
	return &next
}

// with returns the list with addr. It does not change the list, which lookups share.
func with(list []string, addr string) []string {
	if slices.Contains(list, addr) {
		return list
	}
	return append(slices.Clip(list), addr)
}

const (
	retryBase = 100 * time.Millisecond
	retryCap  = time.Second
)

// backoff is the pause before a retry that follows so many others: 0.1 s, doubling to
// 1 s, each moved by up to a fifth so that keys do not return together.
func backoff(retries int) time.Duration {
	d := retryCap
	if retries < 4 {
		d = min(retryCap, retryBase<<max(0, retries))
	}
	return time.Duration(float64(d) * (0.8 + 0.4*rand.Float64()))
}
