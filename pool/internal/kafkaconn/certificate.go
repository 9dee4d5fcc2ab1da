package kafkaconn

import (
	"crypto/tls"
	"errors"
	"slices"
	"time"
)

// DoubtsCertificate reports whether the certificate that the broker last presented failed verification, or has expired
// since then.
func (d *Dialer) DoubtsCertificate() bool {
	until := d.trustedUntil.Load()
	return until != nil && !time.Now().Before(*until)
}

// FailedVerification reports whether a dial failed because we rejected the broker's certificate.
func FailedVerification(err error) bool {
	return errors.As(err, new(*tls.CertificateVerificationError))
}

// markRejections makes cfg.VerifyConnection wrap its errors, such as for a revoked certificate, in a
// [tls.CertificateVerificationError]. That is the only type of error that [FailedVerification] recognizes.
func markRejections(cfg *tls.Config) {
	verify := cfg.VerifyConnection
	if verify == nil {
		return
	}

	cfg.VerifyConnection = func(state tls.ConnectionState) error {
		if err := verify(state); err != nil {
			return &printableError{&tls.CertificateVerificationError{UnverifiedCertificates: state.PeerCertificates, Err: err}, err.Error()}
		}

		return nil
	}
}

// nextExpiry returns the earliest expiry time among the handshake's certificates that have not expired yet, or nil if
// there is no such certificate. It skips expired certificates, because the handshake succeeded despite them, so our TLS
// configuration evidently tolerates them.
func nextExpiry(state tls.ConnectionState) (first *time.Time) {
	for _, cert := range append(slices.Concat(state.VerifiedChains...), state.PeerCertificates...) {
		isSooner := first == nil || cert.NotAfter.Before(*first)
		if isSooner && !time.Now().After(cert.NotAfter) {
			first = new(cert.NotAfter)
		}
	}

	return first
}
