package kafkaconn

import (
	"fmt"
	"net"
)

// Go's first TLS message, the ClientHello, includes a post-quantum key, so it doesn't fit into one packet. Some firewalls
// drop such a message, while the smaller ones of Java and OpenSSL get through.

// maxSmallHello is a size in bytes that fits into one packet on any network.
const maxSmallHello = 1200

// A helloMeter tells its Dialer the size of the first write, which is the ClientHello.
type helloMeter struct {
	net.Conn

	dialer     *Dialer
	hasWritten bool // package tls never writes concurrently
}

func (m *helloMeter) Write(b []byte) (int, error) {
	if !m.hasWritten {
		m.hasWritten = true
		m.dialer.helloSize.Store(int64(len(b)))
	}
	return m.Conn.Write(b)
}

// firewallAdvice returns a suffix for the advice about an unanswered TLS handshake. It returns "" if the ClientHello was
// small, or if one has reached this address before.
func (d *Dialer) firewallAdvice() string {
	size := d.helloSize.Load()
	if size <= maxSmallHello || d.spokeTLS.Load() {
		return ""
	}
	return fmt.Sprintf("; if other clients can connect, a firewall may be dropping coordsvc's large TLS hello (%d bytes), "+
		"so set the environment variable GODEBUG=tlsmlkem=0 to send a small one", size)
}
