package pemfile

import (
	"crypto/x509"
	"encoding/asn1"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/coordsvc/coordsvc/internal/files/reload"
)

const (
	labelCertificate = "CERTIFICATE"
	labelKey         = "PRIVATE KEY"
	labelEncrypted   = "ENCRYPTED PRIVATE KEY"
)

// CACertificates returns the certificates in a CA file. It skips those that Go can't parse, and logs a warning with their
// subjects. It fails if a certificate is so damaged that its subject can't be read, or if no certificate is left. The
// error is a *reload.Error.
func CACertificates(file reload.File, content []byte, logger *slog.Logger) ([]*x509.Certificate, error) {
	found, err := readCACertificates(content, logger.With("setting", file.Setting, "file", file.Path))
	if err != nil {
		return nil, &reload.Error{File: file, Err: err}
	}
	return found, nil
}

// Pool is like CACertificates, but returns the certificates as a pool for package tls.
func Pool(file reload.File, content []byte, logger *slog.Logger) (*x509.CertPool, error) {
	found, err := CACertificates(file, content, logger)
	if err != nil {
		return nil, err
	}
	pool := x509.NewCertPool()
	for _, certificate := range found {
		pool.AddCert(certificate)
	}
	return pool, nil
}

func readCACertificates(content []byte, logger *slog.Logger) ([]*x509.Certificate, error) {
	blocks, err := parse(content)
	if err != nil {
		return nil, err
	}
	encoded, err := certificates(content, blocks)
	if err != nil {
		return nil, err
	}

	var found []*x509.Certificate
	var refused error
	for _, b := range encoded {
		certificate, err := x509.ParseCertificate(b.der)
		if err == nil {
			found = append(found, certificate)
			if time.Now().After(certificate.NotAfter) {
				logger.Warn("a CA certificate has expired; replace or remove it", "subject", certificate.Subject.String(), "not_after", certificate.NotAfter)
			}
			continue
		}

		subject, notACertificate := readNames(b.der)
		if notACertificate != nil {
			return nil, b.unreadable(err)
		}
		logger.Warn("cannot use one of the CA certificates; the others are in use", "subject", subject.String(), "line", b.line, "error", err)
		refused = fmt.Errorf("%sthe certificate of %q cannot be used: %w", b.errorPrefix(), subject, err)
	}

	if len(found) == 0 {
		return nil, refused
	}
	return found, nil
}

func (b block) isCertificate() bool { return strings.HasSuffix(b.label, labelCertificate) }

// certificates returns the blocks that hold certificates. It returns an error if there are none, or if a block has a form
// that coordsvc can't use, such as PKCS #7.
func certificates(content []byte, blocks []block) ([]block, error) {
	var found []block
	for _, b := range blocks {
		switch b.label {
		case "TRUSTED CERTIFICATE":
			certificate, err := stripTrustSettings(b)
			if err != nil {
				return nil, err
			}
			found = append(found, certificate)
		case "PKCS7", "CMS":
			return nil, fmt.Errorf("%sit contains certificates in PKCS #7 format; convert them: openssl pkcs7 -print_certs -in FILE -out NEW", b.errorPrefix())
		default:
			if b.isCertificate() { // includes made-up labels such as ROOT CERTIFICATE
				found = append(found, b)
			}
		}
	}

	if len(found) == 0 {
		return nil, errors.New("it contains no certificate in PEM format" + listLabels(blocks) + formatHint(content))
	}
	return found, nil
}

// stripTrustSettings returns the certificate inside an OpenSSL TRUSTED CERTIFICATE block. Such a block can also restrict
// what the certificate is trusted for. coordsvc can't enforce these restrictions, so it rejects a block that has any.
func stripTrustSettings(b block) (block, error) {
	var certificate asn1.RawValue
	settings, err := asn1.Unmarshal(b.der, &certificate)
	if err != nil {
		return b, fmt.Errorf("%sthe %s cannot be read: %w", b.errorPrefix(), b.label, err)
	}
	var trust struct {
		Trusted  []asn1.ObjectIdentifier `asn1:"optional"`
		Rejected []asn1.ObjectIdentifier `asn1:"optional,tag:0"`
	}
	if len(settings) > 0 {
		if _, err := asn1.Unmarshal(settings, &trust); err != nil || len(trust.Trusted)+len(trust.Rejected) > 0 {
			return b, fmt.Errorf("%sthe %s limits its use, which coordsvc cannot check; if you trust it, convert it: openssl x509 -in FILE -out NEW", b.errorPrefix(), b.label)
		}
	}
	return block{label: labelCertificate, line: b.line, der: certificate.FullBytes}, nil
}

func (b block) unreadable(err error) error {
	return fmt.Errorf("%sthe %s that begins here cannot be read: %w", b.errorPrefix(), b.label, err)
}
