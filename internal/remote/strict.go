package remote

import (
	"net/http"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
)

// A command must never pass on the word of a service that checked less than the command asked for. Commands always send
// the field strict, so a service that doesn't know that field rejects the call. A service that applies the field to all
// checks says so in a header. Without that header, the command can't tell whether a skipped check mattered.

// decidingGaps are the kinds of [coordsvcv1.Gap] that a service without the header may wrongly accept.
var decidingGaps = []string{"PARTITION_COUNT", "TOPICS", "TOPIC_SETTINGS", "MIN_IN_SYNC"}

// checkStrictness returns an error if a strict check has passed, but may have skipped something that it needed.
func (c *Client) checkStrictness(req, resp proto.Message, header http.Header) error {
	check, isCheck := req.(interface{ GetStrict() bool })
	if !isCheck || !check.GetStrict() || header.Get("Coordsvc-Strict") == "all" {
		return nil
	}
	for _, gap := range gapsOfPassedCheck(resp) {
		if gap.GetMissingAcl() != nil && slices.Contains(decidingGaps, gap.GetKind()) {
			return failure(codes.InvalidArgument, ReasonTooOld, false,
				"the service at %s is too old for a strict check, because it passed without checking %s (%s); upgrade it, or add --no-strict",
				c.base, gap.GetFact(), gap.GetCause())
		}
	}
	return nil
}

// gapsOfPassedCheck returns what a SAFE or healthy response has not checked. For any other response, it returns nil.
func gapsOfPassedCheck(resp proto.Message) []*coordsvcv1.Gap {
	if stop, ok := resp.(*coordsvcv1.OkToStopResponse); ok && stop.GetVerdict() == coordsvcv1.OkToStopResponse_SAFE {
		return stop.GetNotChecked()
	}
	if health, ok := resp.(*coordsvcv1.IsWholeResponse); ok && health.GetWhole() {
		return health.GetNotChecked()
	}
	return nil
}
