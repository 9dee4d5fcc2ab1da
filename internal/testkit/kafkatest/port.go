package kafkatest

import (
	"fmt"
	"net"
	"strings"
	"testing"
)

// ReserveAddr returns an address on 127.0.0.1 that is reserved until the test ends. Without the reservation, another
// program could take a server's port while the server restarts.
func ReserveAddr(t testing.TB) string {
	t.Helper()
	port, release, err := reservePort()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(release)
	return fmt.Sprintf("127.0.0.1:%d", port)
}

// ReservePort is ReserveAddr for a test that needs only the port.
func ReservePort(t testing.TB) string {
	t.Helper()
	return strings.TrimPrefix(ReserveAddr(t), "127.0.0.1:")
}

// ListenReserved returns a Listen function for package democluster that uses reserved ports, so that no other test gets
// the port of a stopped broker.
func ListenReserved(t testing.TB) func(node int32) (net.Listener, error) {
	return func(int32) (net.Listener, error) { return net.Listen("tcp", ReserveAddr(t)) }
}
