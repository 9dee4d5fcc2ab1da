package server

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

// callWithCertificates makes 200 calls within the given time, which must all succeed, and returns how many connections they
// needed. Each connection presents the certificate that current returns.
func callWithCertificates(t *testing.T, ca *kafkatest.Authority, usesHTTP2 bool, within time.Duration, current func() kafkatest.Certificate) (connections int) {
	t.Helper()
	const calls = 200
	_, port := serveRESTInMemory(t, &fakeService{}, newTLSDir(t, issue(t, ca, "server", 24*time.Hour), ca).enableMutualTLS)
	present := func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return new(current().Pair(t)), nil }
	client := port.client(t, &tls.Config{RootCAs: ca.Pool(), GetClientCertificate: present, MinVersion: tls.VersionTLS12}, usesHTTP2)

	ctx, used := countConnections(t)
	for i := range calls {
		got, err := client.get(ctx, "/v1/brokers")
		require.NoError(t, err)
		require.Equal(t, http.StatusOK, got.status, "call %d", i)
		time.Sleep(within / calls)
	}
	return len(used)
}

// The client renews its certificate when 80% of the lifetime has passed. One lifetime is shorter than the maximum age of a
// connection, and one is longer.
func TestClientThatRenewsItsCertificateIsNeverRefused(t *testing.T) {
	for _, expiring := range []string{"leaf", "intermediate CA"} {
		for _, lifetime := range []time.Duration{time.Minute, time.Hour} {
			for _, usesHTTP2 := range []bool{true, false} {
				t.Run(fmt.Sprintf("%s, %v, HTTP2 %t", expiring, lifetime, usesHTTP2), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) {
						ca := kafkatest.NewAuthority(t, "ca")
						began := time.Now()
						current := func() kafkatest.Certificate {
							renewed := began.Add(time.Since(began).Truncate(lifetime * 8 / 10))
							end := renewed.Add(lifetime)
							if expiring == "leaf" {
								return ca.IssueUntil(end, "orders")
							}
							return ca.SubordinateUntil(end, "intermediate").IssueUntil(end.Add(time.Hour), "orders")
						}

						callWithCertificates(t, ca, usesHTTP2, 3*lifetime, current)
					})
				})
			}
		}
	}
}

func TestClientThatKeepsItsCertificateRarelyReconnects(t *testing.T) {
	for name, c := range map[string]struct {
		within         time.Duration
		maxConnections int
	}{
		"long before the expiry": {29 * time.Minute, 1},
		"until the expiry":       {time.Hour, 8},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ca := kafkatest.NewAuthority(t, "ca")
				certificate := ca.IssueUntil(time.Now().Add(time.Hour), "orders")

				connections := callWithCertificates(t, ca, true, c.within, func() kafkatest.Certificate { return certificate })

				require.LessOrEqual(t, connections, c.maxConnections)
			})
		})
	}
}

// A cross-signed CA gives a certificate several chains, and one valid chain is enough.
func TestLongestLastingChainDecidesWhenToReconnect(t *testing.T) {
	short := []*x509.Certificate{{NotAfter: time.Now().Add(time.Minute)}}
	long := []*x509.Certificate{{NotAfter: time.Now().Add(24 * time.Hour)}}

	require.True(t, isHalfwayToExpiry(&tls.ConnectionState{VerifiedChains: [][]*x509.Certificate{short}}, time.Hour))
	require.False(t, isHalfwayToExpiry(&tls.ConnectionState{VerifiedChains: [][]*x509.Certificate{short, long}}, time.Hour))
	require.False(t, isHalfwayToExpiry(&tls.ConnectionState{}, time.Hour), "without a client certificate")
}
