package pemfile

import (
	"cmp"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"fmt"
	"slices"
	"time"
)

const labelCRL = "X509 CRL"

// CRLs is a set of certificate revocation lists. The code uses the deprecated CRL functions of package x509, because the
// newer functions reject version 1 lists, which OpenSSL writes by default.
type CRLs []crl

type crl struct {
	list   *pkix.CertificateList
	issuer string
	scope  scope
	// incomplete says why the list may omit some revoked certificates, or is nil. An incomplete list can prove that a
	// certificate is revoked, but not that it is valid.
	incomplete error
}

// ReadCRLs returns the revocation lists in a PEM or DER file, or an error if there are none.
func ReadCRLs(content []byte) (CRLs, error) {
	blocks := []block{{label: labelCRL, der: content}}
	if !isDER(content) {
		var err error
		if blocks, err = parse(content); err != nil {
			return nil, err
		}
	}

	var found CRLs
	for _, b := range blocks {
		if b.label != labelCRL {
			continue
		}
		list, err := x509.ParseDERCRL(b.der) //nolint:staticcheck // see CRLs
		if err != nil {
			return nil, fmt.Errorf("%sthe certificate revocation list is damaged", b.errorPrefix())
		}
		l := crl{list: list, issuer: list.TBSCertList.Issuer.String()}
		if readExtension(list.TBSCertList.Extensions, oidScope, &l.scope) {
			l.incomplete = l.whyIncomplete()
		} else {
			l.incomplete = errors.New("has a damaged issuingDistributionPoint")
		}
		found = append(found, l)
	}

	if found == nil {
		return nil, errors.New("it contains no certificate revocation list (X509 CRL)" + listLabels(blocks))
	}
	return found, nil
}

// Check returns an error if the leaf certificate or an intermediate CA in a verified chain is revoked. Like openssl verify
// -crl_check, it also returns an error if there is no complete, unexpired revocation list (CRL) that applies to the leaf
// certificate.
func (c CRLs) Check(chain []*x509.Certificate, now time.Time) error {
	for i, certificate := range chain[:max(1, len(chain)-1)] {
		revoked, unknown := c.status(certificate, chain[min(i+1, len(chain)-1)], now)
		if revoked {
			return fmt.Errorf("the certificate of %q is revoked", certificate.Subject)
		}
		if i == 0 && unknown != nil {
			return unknown
		}
	}
	return nil
}

// status reports whether the issuer's CRLs list a certificate as revoked. If no complete, unexpired CRL applies to the
// certificate, status also returns an error that says why. In that case, a certificate that isn't listed may still have
// been revoked.
func (c CRLs) status(certificate, issuer *x509.Certificate, now time.Time) (revoked bool, unknown error) {
	lists := c.signedBy(issuer)
	if len(lists) == 0 {
		return false, fmt.Errorf("there is no certificate revocation list from %q", certificate.Issuer)
	}

	var covering []crl
	var newest *crl // the newest list that is complete and has not expired
	var flaw error
	for _, l := range lists {
		if err := l.whyIrrelevant(certificate, issuer, now); err != nil {
			flaw = cmp.Or(flaw, err)
			continue
		}
		covering = append(covering, l)
		switch {
		case l.incomplete != nil:
			flaw = l.incomplete
		case !l.isCurrent(now):
			flaw = errors.New("has expired")
		case newest == nil || l.issuedAt().After(newest.issuedAt()):
			newest = &l
		}
	}

	if newest == nil {
		unknown = fmt.Errorf("the certificate revocation list from %q %w", certificate.Issuer, flaw)
	} else { // ignore older lists, because a CA can lift a temporary revocation (a hold)
		covering = slices.DeleteFunc(covering, func(l crl) bool { return l.issuedAt().Before(newest.issuedAt()) })
	}
	return slices.ContainsFunc(covering, func(l crl) bool { return l.revokes(certificate) }), unknown
}

// whyIrrelevant returns an error if the list says nothing about the certificate. The error's text completes a sentence
// that begins with "the certificate revocation list".
func (l crl) whyIrrelevant(certificate, issuer *x509.Certificate, now time.Time) error {
	switch {
	case issuer.KeyUsage != 0 && issuer.KeyUsage&x509.KeyUsageCRLSign == 0:
		return errors.New("is signed by a CA that may not sign CRLs (key usage cRLSign)")
	case l.scope.Indirect: // its serial numbers may be those of other CAs
		return errors.New("is indirect; add a list that has only the certificates of this CA")
	case !l.scope.covers(certificate, l.list.TBSCertList.Issuer):
		return fmt.Errorf("is for other certificates (issuingDistributionPoint); add the list for %q", certificate.Subject)
	case now.Before(l.issuedAt()):
		return fmt.Errorf("is not valid before %s; check the clock of this machine", l.issuedAt().UTC().Format(time.RFC3339))
	default:
		return nil
	}
}

func (c CRLs) signedBy(issuer *x509.Certificate) []crl {
	var name pkix.RDNSequence
	_, _ = asn1.Unmarshal(issuer.RawSubject, &name) // no error is expected, because package x509 has parsed this name
	subject := name.String()
	return slices.DeleteFunc(slices.Clone(c), func(l crl) bool {
		return l.issuer != subject || issuer.CheckCRLSignature(l.list) != nil //nolint:staticcheck // see CRLs
	})
}

func (l crl) revokes(certificate *x509.Certificate) bool {
	return slices.ContainsFunc(l.list.TBSCertList.RevokedCertificates, func(revoked pkix.RevokedCertificate) bool {
		if revoked.SerialNumber.Cmp(certificate.SerialNumber) != 0 {
			return false
		}
		const removeFromCRL = 8 // the reason code that lifts a temporary revocation
		var reason asn1.Enumerated
		return !readExtension(revoked.Extensions, oidReasonCode, &reason) || reason != removeFromCRL
	})
}

func (l crl) issuedAt() time.Time { return l.list.TBSCertList.ThisUpdate }

func (l crl) isCurrent(now time.Time) bool {
	end := l.list.TBSCertList.NextUpdate
	return end.IsZero() || now.Before(end)
}
