package coordsvcv1_test

import (
	"context"
	"log"
	"net"

	"google.golang.org/grpc"
	"google.golang.org/grpc/health"
	"google.golang.org/grpc/health/grpc_health_v1"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
)

// oneBroker is a fake coordsvc service whose Kafka cluster has a single broker. This package's Example uses it instead of
// the real service, which depends on many other modules. Any module that this package's tests import would end up in the
// go.sum of the package's users.
type oneBroker struct {
	coordsvcv1.UnimplementedCoordinatorServiceServer
}

func (oneBroker) FindCoordinators(_ context.Context, req *coordsvcv1.FindCoordinatorsRequest) (*coordsvcv1.FindCoordinatorsResponse, error) {
	broker := &coordsvcv1.CoordinatorResult_Coordinator{Coordinator: &coordsvcv1.Coordinator{NodeId: 1, Host: "kafka-1.example", Port: 9092}}
	resp := &coordsvcv1.FindCoordinatorsResponse{}
	for _, key := range req.GetKeys() {
		resp.Results = append(resp.Results, &coordsvcv1.CoordinatorResult{Key: key, Outcome: broker})
	}
	return resp, nil
}

// startCoordsvc starts a gRPC server for the fake service [oneBroker]. It returns the server's address, and a function
// that stops the server.
func startCoordsvc() (string, func()) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		log.Panic(err)
	}
	server := grpc.NewServer()
	coordsvcv1.RegisterCoordinatorServiceServer(server, oneBroker{})
	ready := health.NewServer()
	ready.SetServingStatus(coordsvcv1.CoordinatorService_ServiceDesc.ServiceName, grpc_health_v1.HealthCheckResponse_SERVING)
	grpc_health_v1.RegisterHealthServer(server, ready)
	go server.Serve(listener)
	return listener.Addr().String(), server.Stop
}
