package server

import (
	"fmt"
	"testing"

	"google.golang.org/protobuf/proto"

	coordsvcv1 "github.com/coordsvc/coordsvc/api/gen/coordsvc/v1"
	"github.com/coordsvc/coordsvc/internal/apicodec"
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
