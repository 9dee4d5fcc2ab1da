package dns_test

import (
	"context"
	"errors"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/net/dns/dnsmessage"

	"github.com/coordsvc/coordsvc/internal/dns"
)

// nameServer starts a DNS server that answers every query with the given error code.
func nameServer(t *testing.T, code dnsmessage.RCode) net.PacketConn {
	server, err := net.ListenPacket("udp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { server.Close() })

	go func() {
		packet := make([]byte, 1500)
		for {
			var m dnsmessage.Message
			n, client, err := server.ReadFrom(packet)
			if err != nil || m.Unpack(packet[:n]) != nil {
				return
			}

			m.Response = true
			m.RCode = code
			response, _ := m.Pack()
			server.WriteTo(response, client)
		}
	}()

	return server
}

// A deafConn times out instead of reading a response.
type deafConn struct{ *net.UDPConn }

func (c deafConn) SetDeadline(time.Time) error { return c.SetReadDeadline(time.Unix(1, 0)) }

func TestQueryDistinguishesUnknownHostsFromDNSFailures(t *testing.T) {
	const short, full = "coordsvc-test-broker", "broker.coordsvc.test"

	for name, tc := range map[string]struct {
		host                        string
		code                        dnsmessage.RCode
		isClosed, isSilent, unknown bool
	}{
		"SERVFAIL":            {host: short, code: dnsmessage.RCodeServerFailure, unknown: true},
		"SERVFAIL, full name": {host: full, code: dnsmessage.RCodeServerFailure},
		"NXDOMAIN, full name": {host: full, code: dnsmessage.RCodeNameError, unknown: true},
		"REFUSED":             {host: short, code: dnsmessage.RCodeRefused},
		"closed port":         {host: short, isClosed: true},
		"silence":             {host: short, isSilent: true},
	} {
		t.Run(name, func(t *testing.T) {
			server := nameServer(t, tc.code)
			if tc.isClosed {
				server.Close()
			}
			resolver := &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
				conn, err := net.DialUDP("udp", nil, server.LocalAddr().(*net.UDPAddr))
				if tc.isSilent {
					return deafConn{conn}, err
				}
				return conn, err
			}}

			_, err := dns.Query(t.Context(), tc.host, resolver.LookupIPAddr)

			failed, ok := errors.AsType[*net.DNSError](err)
			require.True(t, ok, err)
			require.Equal(t, tc.unknown, failed.IsNotFound, err)
			require.Equal(t, !tc.unknown, dns.Failed(err), err)
		})
	}
}
