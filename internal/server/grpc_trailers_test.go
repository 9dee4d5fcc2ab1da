package server

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"
)

// gRPC sends a status in HTTP/2 trailers, whose size is limited. The test generates random statuses, some with non-ASCII
// text. fitTrailers must make each one fit, but keep its code, its ErrorInfo reason and the number of its details.
func TestStatusesFitTrailers(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	text := func(maxRunes int) string {
		return strings.Repeat([]string{"x", "%", "ü", "語", "😀"}[random.IntN(5)], random.IntN(maxRunes))
	}
	otherHeaders := ":status: 200, content-type: application/grpc, grpc-status: 16, grpc-message:, grpc-status-details-bin:, " +
		"grpc-retry-pushback-ms: 1000, x-request-id: " + strings.Repeat("X", maxRequestIDLength)
	shortened := 0
	for range 2000 {
		maxRunes := 1 << (1 + random.IntN(14))
		info := &errdetails.ErrorInfo{Reason: "INVALID_ARGUMENT", Domain: errorDomain, Metadata: map[string]string{"answered_by": text(maxRunes)}}
		violations := &errdetails.BadRequest{}
		for i := range random.IntN(60) {
			violations.FieldViolations = append(violations.FieldViolations, &errdetails.BadRequest_FieldViolation{Field: fmt.Sprintf("keys[%d]", i), Description: text(maxRunes)})
		}
		retry := &errdetails.RetryInfo{RetryDelay: durationpb.New(1e9)}
		before, err := status.New(codes.InvalidArgument, text(maxRunes)).WithDetails(info, violations, retry)
		require.NoError(t, err)

		after := fitTrailers(before)
		require.LessOrEqual(t, sizeInTrailers(after), maxStatusBytes)
		require.Less(t, sizeInTrailers(after)+len(otherHeaders), 4096, "nginx allows no more")
		require.Equal(t, codes.InvalidArgument, after.Code())
		require.Equal(t, "INVALID_ARGUMENT", errorInfoOf(after).GetReason())
		require.Len(t, after.Details(), 3)
		if sizeInTrailers(before) <= maxStatusBytes {
			require.Same(t, before, after)
			continue
		}
		shortened++
		if len(before.Message()) > 10 {
			require.NotEmpty(t, after.Message())
		}
	}
	require.Greater(t, shortened, 100)
}
