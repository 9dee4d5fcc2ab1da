package kafkatest

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"net"
	"slices"
	"testing"
	"time"
)

// Authority is a certificate authority (CA) for a test.
type Authority struct {
	t    testing.TB
	cert *x509.Certificate
	key  *ecdsa.PrivateKey

	// PEM is the CA's own certificate.
	PEM []byte
}

// NewAuthority creates a root CA with the given common name.
func NewAuthority(t testing.TB, name string) *Authority {
	t.Helper()
	return NewAuthorityUntil(t, time.Now().Add(24*time.Hour), name)
}

// NewAuthorityUntil is like NewAuthority, but the CA expires at the given time, which may be in the past.
func NewAuthorityUntil(t testing.TB, end time.Time, name string) *Authority {
	t.Helper()
	return newAuthority(t, end, name, newKey(t), nil)
}

// Subordinate creates an intermediate CA that is signed by this CA. The certificates that the intermediate CA issues
// include it in their chain.
func (a *Authority) Subordinate(name string) *Authority {
	a.t.Helper()
	return a.SubordinateUntil(time.Now().Add(24*time.Hour), name)
}

// SubordinateUntil is like Subordinate, but the intermediate CA expires at the given time.
func (a *Authority) SubordinateUntil(end time.Time, name string) *Authority {
	a.t.Helper()
	return newAuthority(a.t, end, name, newKey(a.t), a)
}

// Renewed returns the same root CA, with the same key, in a new certificate.
func (a *Authority) Renewed() *Authority {
	a.t.Helper()
	return newAuthority(a.t, a.cert.NotAfter, a.cert.Subject.CommonName, a.key, nil)
}

func newAuthority(t testing.TB, end time.Time, name string, key *ecdsa.PrivateKey, by *Authority) *Authority {
	t.Helper()
	a := &Authority{t: t, key: key}
	template := &x509.Certificate{
		SerialNumber: serial(t), Subject: pkix.Name{CommonName: name},
		NotBefore: end.Add(-48 * time.Hour), NotAfter: end,
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign | x509.KeyUsageDigitalSignature,
	}
	parent, signer := template, a.key
	if by != nil {
		parent, signer = by.cert, by.key
	}
	der, err := x509.CreateCertificate(rand.Reader, template, parent, a.key.Public(), signer)
	if err != nil {
		t.Fatal(err)
	}
	if a.cert, err = x509.ParseCertificate(der); err != nil {
		t.Fatal(err)
	}
	a.PEM = pemOf("CERTIFICATE", der)
	return a
}

// Pool returns a certificate pool that trusts only this CA.
func (a *Authority) Pool() *x509.CertPool {
	pool := x509.NewCertPool()
	pool.AddCert(a.cert)
	return pool
}

// Revoke returns a certificate revocation list in PEM format. The list expires at the given time.
func (a *Authority) Revoke(end time.Time, revoked ...*x509.Certificate) []byte {
	a.t.Helper()
	list := &x509.RevocationList{Number: big.NewInt(1), ThisUpdate: end.Add(-48 * time.Hour), NextUpdate: end}
	for _, certificate := range revoked {
		list.RevokedCertificateEntries = append(list.RevokedCertificateEntries, x509.RevocationListEntry{SerialNumber: certificate.SerialNumber, RevocationTime: list.ThisUpdate})
	}
	der, err := x509.CreateRevocationList(rand.Reader, list, a.cert, a.key)
	if err != nil {
		a.t.Fatal(err)
	}
	return pemOf("X509 CRL", der)
}

// Certificate is a certificate and its key.
type Certificate struct {
	CertPEM, KeyPEM []byte
}

// Issue creates a certificate with the given common name and hosts (DNS names or IP addresses). It is valid for an
// hour, for both clients and servers.
func (a *Authority) Issue(name string, hosts ...string) Certificate {
	a.t.Helper()
	return a.IssueWith(func(*x509.Certificate) {}, name, hosts...)
}

// IssueUntil is like Issue, but the certificate expires at the given time, which may be in the past.
func (a *Authority) IssueUntil(end time.Time, name string, hosts ...string) Certificate {
	a.t.Helper()
	return a.IssueWith(func(template *x509.Certificate) {
		template.NotBefore, template.NotAfter = end.Add(-2*time.Hour), end
	}, name, hosts...)
}

// IssueWith is like Issue, but lets the callback edit the certificate before it is signed.
func (a *Authority) IssueWith(change func(*x509.Certificate), name string, hosts ...string) Certificate {
	a.t.Helper()
	key := newKey(a.t)
	template := &x509.Certificate{
		SerialNumber: serial(a.t), Subject: pkix.Name{CommonName: name},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	for _, host := range hosts {
		if ip := net.ParseIP(host); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, host)
		}
	}
	change(template)
	der, err := x509.CreateCertificate(rand.Reader, template, a.cert, key.Public(), a.key)
	if err != nil {
		a.t.Fatal(err)
	}
	keyDER, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		a.t.Fatal(err)
	}
	return Certificate{CertPEM: slices.Concat(pemOf("CERTIFICATE", der), a.PEM), KeyPEM: pemOf("PRIVATE KEY", keyDER)}
}

// Server returns a server's TLS config with a new certificate for the given hosts. The server verifies a client
// certificate if the client sends one.
func (a *Authority) Server(t testing.TB, hosts ...string) *tls.Config {
	t.Helper()
	return &tls.Config{
		Certificates: []tls.Certificate{a.Issue("server", hosts...).Pair(t)},
		ClientCAs:    a.Pool(), ClientAuth: tls.VerifyClientCertIfGiven,
	}
}

// Pair returns the certificate and its key as a [tls.Certificate].
func (c Certificate) Pair(t testing.TB) tls.Certificate {
	t.Helper()
	pair, err := tls.X509KeyPair(c.CertPEM, c.KeyPEM)
	if err != nil {
		t.Fatal(err)
	}
	return pair
}

func newKey(t testing.TB) *ecdsa.PrivateKey {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	return key
}

func serial(t testing.TB) *big.Int {
	t.Helper()
	n, err := rand.Int(rand.Reader, big.NewInt(1<<62))
	if err != nil {
		t.Fatal(err)
	}
	return n
}

func pemOf(kind string, der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der})
}
