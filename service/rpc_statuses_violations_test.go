package service

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/status"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
)

// TestManyInvalidKeysShareOneHint: the status must be short, because gRPC clients limit trailers.
func TestManyInvalidKeysShareOneHint(t *testing.T) {
	s := NewCoordinatorService(nil, nil, Limits{MaxKeys: 100}) // an invalid key never reaches them
	_, err := s.FindCoordinators(t.Context(), &coordsvcv1.FindCoordinatorsRequest{
		KeyType: coordsvcv1.KeyType_SHARE, Keys: strings.Split(strings.Repeat("orders ", 59)+"orders", " "),
	})
	failed := status.Convert(err)
	require.Contains(t, failed.Message(), "use key type GROUP (and 59 more)")
	require.Equal(t, 2, strings.Count(failed.Proto().String(), "use key type GROUP"), "in the message, and in the first violation")
}
