package kafkawire_test

import (
	"fmt"
	"log"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// This example encodes a FindCoordinator request in the highest version that both sides support, and then decodes it as
// a broker would.
func Example() {
	offered := kafkawire.VersionRange{Min: 0, Max: 4} // from the broker's ApiVersions response
	version, err := kafkawire.Negotiate(kafkawire.Supported(kafkawire.APIKeyFindCoordinator), offered)
	if err != nil {
		log.Panic(err)
	}

	sent := &kafkawire.FindCoordinatorRequest{KeyType: kafkawire.KeyTypeGroup, Keys: []string{"orders", "billing"}}
	frame, err := kafkawire.AppendRequest(nil, kafkawire.RequestHeader{Version: version, CorrelationID: 1}, sent)
	if err != nil {
		log.Panic(err)
	}

	api, header, body, err := kafkawire.DecodeRequestHeader(frame[4:]) // the first four bytes are the frame's size
	if err != nil {
		log.Panic(err)
	}
	var received kafkawire.FindCoordinatorRequest
	if err := received.Decode(body, header.Version); err != nil {
		log.Panic(err)
	}
	fmt.Printf("%s v%d for %q\n", api, header.Version, received.Keys)
	// Output: FindCoordinator v4 for ["orders" "billing"]
}
