package server

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
)

// The fake service implements neither ListKeys nor OkToStop, so UNIMPLEMENTED means that a request passed the length check.
func TestOverlongListFieldsAreRejectedBeforeReachingTheService(t *testing.T) {
	r := start(t, &fakeService{})
	refusal := func(field string, limit int) string {
		return fmt.Sprintf("%s: exceeds the limit of %d entries", field, limit)
	}
	partitions := make([]int32, 1_000_000)
	for i := range partitions {
		partitions[i] = int32(i)
	}
	_, err := r.grpc.ListKeys(t.Context(), &coordsvcv1.ListKeysRequest{Partitions: partitions[:10_000], States: make([]string, 256)})
	require.Equal(t, codes.Unimplemented, status.Code(err))
	for _, n := range []int{10_001, len(partitions)} {
		_, err = r.grpc.ListKeys(t.Context(), &coordsvcv1.ListKeysRequest{Partitions: partitions[:n]})
		require.Equal(t, codes.InvalidArgument, status.Code(err))
		require.ErrorContains(t, err, refusal("partitions", 10_000))
	}
	_, err = r.grpc.OkToStop(t.Context(), &coordsvcv1.OkToStopRequest{Racks: make([]string, 257)})
	require.ErrorContains(t, err, refusal("racks", 256))

	got := r.do(t, "GET", "/v1/keys?nodeIds="+strings.Repeat("1,", 257), "")
	require.Equal(t, refusal("node_ids", 256), requireStatus(t, got, "INVALID_ARGUMENT").Message())
}
