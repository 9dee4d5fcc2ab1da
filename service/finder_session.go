package service

import (
	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
)

// doubtRefusals marks refusals near the end of a SASL session, and has the connection
// closed. Some brokers (Amazon MSK with IAM) refuse keys if the session has already ended for
// them. So the Finder asks again on a new connection whether the key or the session is refused.
func doubtRefusals(lease *pool.Lease, results []Result) {
	if !lease.SessionWaning() {
		return
	}
	for i := range results {
		if e := results[i].Err; e != nil && e.Kafka && isRefusal(e.Code) {
			e.doubted = true
			lease.Retire()
		}
	}
}

func isRefusal(code kafkawire.ErrorCode) bool {
	switch code {
	case kafkawire.ErrGroupAuthorizationFailed, kafkawire.ErrTransactionalIDAuthorizationFailed, kafkawire.ErrClusterAuthorizationFailed:
		return true
	default:
		return false
	}
}

// dropLostSession has the connection closed if the broker has forgotten who authenticated on it.
func dropLostSession(lease *pool.Lease, results []Result) {
	for i := range results {
		if sessionLost(results[i].Err) {
			lease.Reject(results[i].Err.Code)
			return
		}
	}
}

// sessionLost recognizes the response to a connection that is not, or no longer,
// authenticated (seen on Amazon MSK).
func sessionLost(e *LookupError) bool {
	return e != nil && e.Kafka && e.Code == kafkawire.ErrIllegalSaslState
}
