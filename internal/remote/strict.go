package remote

import (
	"google.golang.org/grpc/codes"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
)

// A command must never pass on the word of a service that checked less than the command asked for. Commands always send
// the field strict, so a service that doesn't know that field rejects the call. A service that knows the field may still
// apply it to fewer checks. Its response then lists the other checks in not_checked, where this file looks for them.

// These values identify the checks in a [coordsvcv1.Gap].
const (
	kindPartitionCount = "PARTITION_COUNT"
	factDeniedTopics   = "topics that a DENY ACL may hide"
	factZooKeeperIsUp  = "whether ZooKeeper is up"
)

// skippedForStop returns a check that a SAFE response has skipped although req is strict, or nil.
func skippedForStop(req *coordsvcv1.OkToStopRequest, resp *coordsvcv1.OkToStopResponse) *coordsvcv1.Gap {
	if !req.GetStrict() || resp.GetVerdict() != coordsvcv1.OkToStopResponse_SAFE {
		return nil
	}

	// With KRaft, a strict SAFE either has the quorum or was told to ignore it, and may skip the search for DENY ACLs.
	usesZooKeeper := resp.GetQuorum() == nil && !req.GetIgnoreQuorum()
	return findDenied(resp.GetNotChecked(), func(gap *coordsvcv1.Gap) bool {
		return gap.GetKind() == kindPartitionCount || usesZooKeeper && gap.GetFact() == factDeniedTopics
	})
}

// skippedForHealth returns a check that the response for a healthy cluster has skipped although req is strict, or nil.
func skippedForHealth(req *coordsvcv1.IsWholeRequest, resp *coordsvcv1.IsWholeResponse) *coordsvcv1.Gap {
	if !req.GetStrict() || !resp.GetWhole() {
		return nil
	}

	return findDenied(resp.GetNotChecked(), func(gap *coordsvcv1.Gap) bool {
		return gap.GetKind() == kindPartitionCount || !req.GetIgnoreQuorum() && gap.GetFact() == factZooKeeperIsUp
	})
}

// findDenied returns the first required check that was skipped because of a missing ACL, or nil.
func findDenied(notChecked []*coordsvcv1.Gap, isRequired func(*coordsvcv1.Gap) bool) *coordsvcv1.Gap {
	for _, gap := range notChecked {
		if gap.GetMissingAcl() != nil && isRequired(gap) {
			return gap
		}
	}
	return nil
}

func (c *Client) notStrictEnough(gap *coordsvcv1.Gap) error {
	return failure(codes.InvalidArgument, ReasonTooOld, false,
		"the service at %s is too old for a strict check, because it passed without checking %s (%s); upgrade it, or add --no-strict",
		c.base, gap.GetFact(), gap.GetCause())
}
