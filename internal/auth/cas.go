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

// LoadCAs reads a file with CAs. The result follows the file.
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

// StillTrust reports whether a certificate that a handshake has verified is still valid: it
// has not expired since, and its CA is still in the file. Otherwise an open connection could
// outlive both.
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

// verify looks for a new chain, for example to a CA whose own certificate was renewed.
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

// ExpiredSubject returns the subject of the CA whose end package x509 names in the text of
// an error, or "". The text of such an error does not say which certificate has expired.
func (a *CAs) ExpiredSubject(text string) string {
	for _, certificate := range a.byDER {
		if strings.HasSuffix(text, " is after "+certificate.NotAfter.Format(time.RFC3339)) {
			return clip(certificate.Subject.String())
		}
	}
	return ""
}
