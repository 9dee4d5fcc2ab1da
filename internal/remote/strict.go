package remote

import (
	"net/http"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
)

// A command must never pass on the word of a service that checked less than the command asked for. Commands always send
// the field strict, so a service that doesn't know that field rejects the call. A service that applies the field to all
// checks says so in a header. Without that header, the command can't tell whether a skipped check mattered.

// checkStrictness returns an error if a strict check has passed, but may have skipped something that it needed.
func (c *Client) checkStrictness(req, resp proto.Message, header http.Header) error {
	check, isCheck := req.(interface{ GetStrict() bool })
	isStrict := isCheck && check.GetStrict()
	if !isStrict || !HasPassed(resp) || header.Get("Coordsvc-Strict") == "all" {
		return nil
	}
	return failure(codes.InvalidArgument, ReasonTooOld, false,
		"the service at %s is too old for a strict check, or a proxy removed the header Coordsvc-Strict from its response; "+
			"upgrade the service, let the proxy pass that header on, or add --no-strict", c.base)
}

// HasPassed reports whether resp says that it is safe to stop the brokers, or that the cluster is healthy.
func HasPassed(resp proto.Message) bool {
	stop, _ := resp.(*coordsvcv1.OkToStopResponse)
	health, _ := resp.(*coordsvcv1.IsWholeResponse)
	return stop.GetVerdict() == coordsvcv1.OkToStopResponse_SAFE || health.GetWhole()
}
