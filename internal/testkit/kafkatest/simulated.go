package kafkatest

import (
	"time"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// Simulate responds to r like a working broker without an authorizer, one round trip after r has arrived. Before it sends
// a successful ApiVersions response, or any Metadata or FindCoordinator response, it calls fill to add what the simulated
// broker knows about its cluster.
func Simulate(r *Request, roundTrip time.Duration, fill func(kafkawire.Response)) {
	if !r.Conn.Sleep(roundTrip - time.Since(r.Arrived)) { // pipelined requests share a round trip
		return
	}
	if r.Key == kafkawire.APIKeyDescribeACLs { // without an authorizer, the service looks up large calls by partition
		r.Reply(&kafkawire.DescribeACLsResponse{ErrorCode: kafkawire.ErrSecurityDisabled})
		return
	}

	answer := r.DefaultAnswer()
	if !describesCluster(answer) {
		Default(r)
		return
	}
	fill(answer)
	r.Reply(answer)
}

func describesCluster(answer kafkawire.Response) bool {
	switch resp := answer.(type) {
	case *kafkawire.APIVersionsResponse:
		return resp.ErrorCode == kafkawire.ErrNone
	case *kafkawire.MetadataResponse, *kafkawire.FindCoordinatorResponse:
		return true
	default:
		return false
	}
}
