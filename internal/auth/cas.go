package auth

import (
	"crypto/x509"
	"log/slog"
	"strings"
	"time"

	"github.com/coordsvc/coordsvc/internal/files/pemfile"
	"github.com/coordsvc/coordsvc/internal/files/reload"
)

// CAs are the CA certificates of one file.
type CAs struct {
	Pool  *x509.CertPool
	byDER map[string]*x509.Certificate
}

// LoadCAs reads a file of CA certificates, and returns a value that can be reloaded when the file changes.
func LoadCAs(file reload.File, logger *slog.Logger) (*reload.Value[CAs], error) {
	return reload.Load([]reload.File{file}, func(contents [][]byte) (*CAs, error) {
		certificates, err := pemfile.CACertificates(file, contents[0], logger)
		if err != nil {
			return nil, err
		}
		found := &CAs{Pool: x509.NewCertPool(), byDER: map[string]*x509.Certificate{}}
		for _, certificate := range certificates {
			found.Pool.AddCert(certificate)
			found.byDER[string(certificate.Raw)] = certificate
		}
		return found, nil
	})
}

// StillTrust reports whether a client certificate that passed the TLS handshake is still valid: it has not expired
// since then, and its CA is still in the file. Without this check, an open connection would keep working after the
// certificate has expired or its CA was removed.
func (a *CAs) StillTrust(chains [][]*x509.Certificate) bool {
	now := time.Now()
	for _, chain := range chains {
		good := len(chain) > 0 && a.byDER[string(chain[len(chain)-1].Raw)] != nil
		for _, certificate := range chain {
			good = good && !now.After(certificate.NotAfter)
		}
		if good {
			return true
		}
	}
	return a.verify(chains)
}

// verify reports whether the current CAs trust the client certificate. The argument holds the certificate chains from the
// TLS handshake. Those chains may be outdated, for example if the CA's certificate was renewed since. So verify builds a
// new chain from the client certificate to the current CAs.
func (a *CAs) verify(chains [][]*x509.Certificate) bool {
	if len(chains) == 0 || len(chains[0]) == 0 {
		return false
	}
	between := x509.NewCertPool()
	for _, chain := range chains {
		for _, certificate := range chain[1:] {
			between.AddCert(certificate)
		}
	}
	_, err := chains[0][0].Verify(x509.VerifyOptions{
		Roots: a.Pool, Intermediates: between, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	})
	return err == nil
}

// ExpiredSubject returns the subject of the CA that an x509 "certificate has expired" message is about, or "" if no CA
// matches. Such a message gives only the certificate's expiry time, so ExpiredSubject looks for a CA that expires at
// that time.
func (a *CAs) ExpiredSubject(text string) string {
	for _, certificate := range a.byDER {
		if strings.HasSuffix(text, " is after "+certificate.NotAfter.Format(time.RFC3339)) {
			return clip(certificate.Subject.String())
		}
	}
	return ""
}
