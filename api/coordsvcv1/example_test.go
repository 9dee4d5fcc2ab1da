package coordsvcv1_test

import (
	"context"
	"fmt"
	"log"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	_ "google.golang.org/grpc/health" // for healthCheckConfig
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
)

// serviceConfig tells the gRPC client to spread its calls over the instances that are ready, and to retry calls that
// coordsvc could not answer, for example during a restart.
const serviceConfig = `{"methodConfig": [{
	"name": [{"service": "coordsvc.v1.CoordinatorService"}],
	"retryPolicy": {
		"maxAttempts": 3, "initialBackoff": "0.1s", "maxBackoff": "1s", "backoffMultiplier": 2,
		"retryableStatusCodes": ["UNAVAILABLE", "RESOURCE_EXHAUSTED"]
	}
}],
"loadBalancingConfig": [{"round_robin": {}}],
"healthCheckConfig": {"serviceName": "coordsvc.v1.CoordinatorService"}}`

func ExampleNewCoordinatorServiceClient() {
	address, stop := startCoordsvc() // stands for the gRPC port of your coordsvc, such as "coordsvc.example:9090"
	defer stop()

	conn, err := grpc.NewClient(address,
		grpc.WithTransportCredentials(insecure.NewCredentials()), // if the port has TLS: credentials.NewTLS(nil)
		grpc.WithDefaultServiceConfig(serviceConfig))
	if err != nil {
		log.Panic(err)
	}
	defer conn.Close()
	client := coordsvcv1.NewCoordinatorServiceClient(conn)

	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	response, err := client.FindCoordinators(ctx, &coordsvcv1.FindCoordinatorsRequest{
		KeyType: coordsvcv1.KeyType_GROUP,
		Keys:    []string{"orders", "billing"},
		Timeout: durationpb.New(3 * time.Second), // leaves time for the response, and for a retry
	})
	if err != nil {
		log.Panic(err)
	}
	for _, result := range response.GetResults() {
		if failure := result.GetError(); failure != nil {
			fmt.Printf("%s: %s\n", result.GetKey(), failure.GetMessage())
			continue
		}
		fmt.Printf("%s: broker %d\n", result.GetKey(), result.GetCoordinator().GetNodeId())
	}
	// Output:
	// orders: broker 1
	// billing: broker 1
}
