package coordsvcv1_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	client "github.com/coordsvc/coordsvc/api/coordsvcv1"
	coordsvcv1 "github.com/coordsvc/coordsvc/api/gen/coordsvc/v1"
)

// The compiler checks that every exported name of the first release still exists.
var _ = []any{
	(*coordsvcv1.Broker)(nil),
	(*coordsvcv1.BrokerConnections)(nil),
	(*coordsvcv1.BrokerError)(nil),
	(*coordsvcv1.BrokerState)(nil),
	(*coordsvcv1.Coordinator)(nil),
	(*coordsvcv1.CoordinatorResult)(nil),
	(*coordsvcv1.CoordinatorResult_Coordinator)(nil),
	(*coordsvcv1.CoordinatorResult_Error)(nil),
	(*coordsvcv1.CoordinatorServiceClient)(nil),
	(*coordsvcv1.CoordinatorServiceServer)(nil),
	(*coordsvcv1.FindCoordinatorsRequest)(nil),
	(*coordsvcv1.FindCoordinatorsResponse)(nil),
	(*coordsvcv1.GetCoordinatorRequest)(nil),
	(*coordsvcv1.GetCoordinatorResponse)(nil),
	(*coordsvcv1.KeyType)(nil),
	(*coordsvcv1.ListBrokersRequest)(nil),
	(*coordsvcv1.ListBrokersResponse)(nil),
	(*coordsvcv1.LookupError)(nil),
	(*coordsvcv1.UnimplementedCoordinatorServiceServer)(nil),
	(*coordsvcv1.UnsafeCoordinatorServiceServer)(nil),
	(*coordsvcv1.VersionRange)(nil),

	coordsvcv1.BrokerState_BROKER_STATE_DOWN,
	coordsvcv1.BrokerState_BROKER_STATE_SUSPECT,
	coordsvcv1.BrokerState_BROKER_STATE_UNSPECIFIED,
	coordsvcv1.BrokerState_BROKER_STATE_UNTRIED,
	coordsvcv1.BrokerState_BROKER_STATE_UP,
	coordsvcv1.BrokerState_name,
	coordsvcv1.BrokerState_value,
	coordsvcv1.CoordinatorService_FindCoordinators_FullMethodName,
	coordsvcv1.CoordinatorService_GetCoordinator_FullMethodName,
	coordsvcv1.CoordinatorService_ListBrokers_FullMethodName,
	coordsvcv1.CoordinatorService_ServiceDesc,
	coordsvcv1.File_coordsvc_v1_coordinators_proto,
	coordsvcv1.KeyType_GROUP,
	coordsvcv1.KeyType_KEY_TYPE_UNSPECIFIED,
	coordsvcv1.KeyType_SHARE,
	coordsvcv1.KeyType_TRANSACTION,
	coordsvcv1.KeyType_name,
	coordsvcv1.KeyType_value,
	coordsvcv1.NewCoordinatorServiceClient,
	coordsvcv1.RegisterCoordinatorServiceHandler,
	coordsvcv1.RegisterCoordinatorServiceHandlerClient,
	coordsvcv1.RegisterCoordinatorServiceHandlerFromEndpoint,
	coordsvcv1.RegisterCoordinatorServiceHandlerServer,
	coordsvcv1.RegisterCoordinatorServiceServer,
}

func TestGoAPITypesAreStillAvailableAtTheOldImportPath(t *testing.T) {
	require.IsType(t, &client.GetCoordinatorRequest{}, &coordsvcv1.GetCoordinatorRequest{})
	require.Equal(t, client.File_coordsvc_v1_coordinators_proto, coordsvcv1.File_coordsvc_v1_coordinators_proto)
}
