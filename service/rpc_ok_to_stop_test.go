package service

import (
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
)

// The cases are an empty list, an unknown broker (7), and the only broker of the cluster (1).
func TestOkToStopRejectsInvalidNodeIDs(t *testing.T) {
	s, _ := serviceOver(t)
	for _, nodes := range [][]int32{nil, {7}, {1}} {
		_, err := s.OkToStop(t.Context(), &coordsvcv1.OkToStopRequest{NodeIds: nodes})
		require.Equal(t, codes.InvalidArgument, status.Code(err), "%v: %v", nodes, err)
		require.ErrorContains(t, err, "node_ids")
	}
}
