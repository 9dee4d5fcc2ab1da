package server

import (
	"fmt"
	"log/slog"
	"net"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/proto"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/apicodec"
	"github.com/coordsvc/coordsvc/internal/server/connlimit"
)

// BenchmarkRESTHandler measures a REST lookup of one key. It calls the handler directly, without a socket.
func BenchmarkRESTHandler(b *testing.B) {
	h := handlerOf(b, &fakeService{})
	b.ReportAllocs()
	for b.Loop() {
		if w, ok := send(b, h, "GET", "/v1/coordinators/GROUP/orders", ""); !ok || w.Code != 200 {
			b.Fatal("the lookup failed")
		}
	}
}

// BenchmarkEncodeResponse encodes a response with 10,000 results as JSON and, for comparison, as protobuf.
func BenchmarkEncodeResponse(b *testing.B) {
	resp := &coordsvcv1.FindCoordinatorsResponse{}
	for i := range 10_000 {
		resp.Results = append(resp.Results, found(fmt.Sprintf("orders-%d", i)))
	}
	for name, marshal := range map[string]func(proto.Message) ([]byte, error){"JSON": apicodec.MarshalJSON, "protobuf": proto.Marshal} {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				text, err := marshal(resp)
				if err != nil {
					b.Fatal(err)
				}
				b.SetBytes(int64(len(text)))
			}
		})
	}
}

// BenchmarkFollowingGRPCCalls measures a bare gRPC call with and without the stats handler that the limit on connections
// needs. The figures include the client.
func BenchmarkFollowingGRPCCalls(b *testing.B) {
	for _, isFollowed := range []bool{false, true} {
		b.Run(fmt.Sprint("followed=", isFollowed), func(b *testing.B) {
			port, err := net.Listen("tcp", "127.0.0.1:0")
			require.NoError(b, err)
			var options []grpc.ServerOption
			if isFollowed {
				conns := connlimit.New(1, 1, slog.New(slog.DiscardHandler))
				port = conns.Listener(port, connlimit.GRPCPort)
				options = append(options, grpc.StatsHandler(conns.StatsHandler(isAPIMethod)))
			}
			server := grpc.NewServer(options...)
			coordsvcv1.RegisterCoordinatorServiceServer(server, &fakeService{})
			go server.Serve(port)
			defer server.Stop()

			channel, err := grpc.NewClient(port.Addr().String(), grpc.WithTransportCredentials(insecure.NewCredentials()))
			require.NoError(b, err)
			defer channel.Close()
			client := coordsvcv1.NewCoordinatorServiceClient(channel)

			measureCPU(b, func() {
				if _, err := client.GetCoordinator(b.Context(), &coordsvcv1.GetCoordinatorRequest{Key: "orders"}); err != nil {
					b.Fatal(err)
				}
			})
		})
	}
}
