package kafkatest

import (
	"fmt"
	"net"
	"strings"
	"testing"
)

// ReserveAddr returns an address of 127.0.0.1 that stays free for the test until its end. A server that restarts on an
// address from the kernel can lose it meanwhile to another program.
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

// ListenReserved returns a Listen for package democluster. No other test gets the port of a broker that stops.
func ListenReserved(t testing.TB) func(node int32) (net.Listener, error) {
	return func(int32) (net.Listener, error) { return net.Listen("tcp", ReserveAddr(t)) }
}
