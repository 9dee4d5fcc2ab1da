package service

import (
	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
)

// doubtRefusals handles authorization errors that arrive shortly before the SASL session expires. It marks them for a
// retry, and makes the pool stop using the connection. Amazon MSK with IAM may already consider the session expired, and
// then denies every key. Only a new connection can show whether the key itself is denied.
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

// dropLostSession makes the pool close the connection if a result shows that the connection is no longer authenticated.
func dropLostSession(lease *pool.Lease, results []Result) {
	for i := range results {
		if sessionLost(results[i].Err) {
			lease.Reject(results[i].Err.Code)
			return
		}
	}
}

// sessionLost reports whether e is the error that a broker returns on a connection that is not, or no longer,
// authenticated. Amazon MSK is known to send it.
func sessionLost(e *LookupError) bool {
	return e != nil && e.Kafka && e.Code == kafkawire.ErrIllegalSaslState
}
