package server

import (
	"log/slog"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	healthv1 "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/reflect/protoregistry"

	coordsvcv1 "github.com/coordsvc/coordsvc/api/gen/coordsvc/v1"
	"github.com/coordsvc/coordsvc/internal/auth"
)

// When you add an RPC, this test fails until the authorize method has a rule for who may call it.
func TestEveryRPCHasAnAuthorizationRule(t *testing.T) {
	a, err := newAccess(DefaultConfig(), slog.New(slog.DiscardHandler)) // no policy, so only a missing rule can deny a call
	require.NoError(t, err)
	methods := coordsvcv1.File_coordsvc_v1_coordinators_proto.Services().ByName("CoordinatorService").Methods()
	require.Equal(t, len(coordsvcv1.CoordinatorService_ServiceDesc.Methods), methods.Len())
	for i := range methods.Len() {
		request, err := protoregistry.GlobalTypes.FindMessageByName(methods.Get(i).Input().FullName())
		require.NoError(t, err)
		require.NoError(t, a.authorize(auth.Caller{}, "", request.New().Interface()), methods.Get(i).Name())
	}

	err = a.authorize(auth.Caller{}, "", &healthv1.HealthCheckRequest{})
	require.Equal(t, codes.PermissionDenied, status.Code(err), "a request type without a rule must be denied")
	require.ErrorContains(t, err, "*grpc_health_v1.HealthCheckRequest")
}
