package coordsvcv1_test

import (
	"context"
	"log"
	"net"

	"github.com/twmb/franz-go/pkg/kfake"
	"google.golang.org/grpc"
	"google.golang.org/grpc/health"
	"google.golang.org/grpc/health/grpc_health_v1"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/pool"
	"github.com/coordsvc/coordsvc/service"
)

// startCoordsvc serves the API for a Kafka cluster with one broker. It returns the address, and a function that stops
// both.
func startCoordsvc() (string, func()) {
	kafka := kfake.MustCluster(kfake.NumBrokers(1))
	config := pool.DefaultConfig()
	config.Bootstrap = kafka.ListenAddrs()
	cluster, err := pool.NewCluster(config)
	if err != nil {
		log.Panic(err)
	}
	cluster.Start()
	finder := service.NewFinder(cluster, service.FinderConfig{})

	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		log.Panic(err)
	}
	server := grpc.NewServer()
	coordsvcv1.RegisterCoordinatorServiceServer(server, service.NewCoordinatorService(finder, cluster, service.Limits{}))
	ready := health.NewServer()
	ready.SetServingStatus(coordsvcv1.CoordinatorService_ServiceDesc.ServiceName, grpc_health_v1.HealthCheckResponse_SERVING)
	grpc_health_v1.RegisterHealthServer(server, ready)
	go server.Serve(listener)
	return listener.Addr().String(), func() {
		server.Stop()
		finder.Close(context.Background())
		cluster.Close(context.Background())
		kafka.Close()
	}
}
