package pemfile

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"fmt"
	"slices"
	"time"
)

const labelCRL = "X509 CRL"

// CRLs are lists of revoked certificates. They use the old functions of package x509, because the
// new ones refuse lists of version 1, which OpenSSL writes by default.
type CRLs []crl

type crl struct {
	list   *pkix.CertificateList
	issuer string
}

// ReadCRLs returns the lists in a file in PEM or binary form, at least one.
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
			return nil, fmt.Errorf("%sthe list of revoked certificates is damaged", b.place())
		}
		found = append(found, crl{list, list.TBSCertList.Issuer.String()})
	}
	if found == nil {
		return nil, errors.New("it holds no list of revoked certificates (X509 CRL)" + only(blocks))
	}
	return found, nil
}

// Check returns an error if a certificate of a verified chain is revoked. As with OpenSSL, the
// issuer of the first certificate must have a list that has not expired.
func (c CRLs) Check(chain []*x509.Certificate, now time.Time) error {
	for i, certificate := range chain[:max(1, len(chain)-1)] {
		lists := c.signedBy(chain[min(i+1, len(chain)-1)])
		if slices.ContainsFunc(lists, func(l crl) bool { return l.revokes(certificate) }) {
			return fmt.Errorf("the certificate of %q is revoked", certificate.Subject)
		}
		switch {
		case i > 0:
		case len(lists) == 0:
			return fmt.Errorf("there is no list of revoked certificates from %q", certificate.Issuer)
		case !slices.ContainsFunc(lists, func(l crl) bool { return l.isCurrent(now) }):
			return fmt.Errorf("the list of revoked certificates from %q has expired", certificate.Issuer)
		}
	}
	return nil
}

func (c CRLs) signedBy(issuer *x509.Certificate) []crl {
	var name pkix.RDNSequence
	_, _ = asn1.Unmarshal(issuer.RawSubject, &name) // package x509 has parsed it
	subject := name.String()
	return slices.DeleteFunc(slices.Clone(c), func(l crl) bool {
		return l.issuer != subject || issuer.CheckCRLSignature(l.list) != nil //nolint:staticcheck // see CRLs
	})
}

func (l crl) revokes(certificate *x509.Certificate) bool {
	return slices.ContainsFunc(l.list.TBSCertList.RevokedCertificates, func(revoked pkix.RevokedCertificate) bool {
		return revoked.SerialNumber.Cmp(certificate.SerialNumber) == 0
	})
}

func (l crl) isCurrent(now time.Time) bool {
	end := l.list.TBSCertList.NextUpdate
	return end.IsZero() || now.Before(end)
}
