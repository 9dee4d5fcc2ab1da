package pemfile

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// This file decides which certificates a revocation list applies to, and whether the list contains all revocations of
// those certificates (RFC 5280, section 6.3.3).

var (
	oidReasonCode         = asn1.ObjectIdentifier{2, 5, 29, 21}
	oidDelta              = asn1.ObjectIdentifier{2, 5, 29, 27}
	oidScope              = asn1.ObjectIdentifier{2, 5, 29, 28}
	oidDistributionPoints = asn1.ObjectIdentifier{2, 5, 29, 31}
	oidAuthorityKey       = asn1.ObjectIdentifier{2, 5, 29, 35}
)

// A scope says which certificates a revocation list applies to. It is the list's issuingDistributionPoint extension. The
// zero scope covers all certificates of the CA.
type scope struct {
	Point          pointName     `asn1:"optional,tag:0"`
	OnlyUsers      bool          `asn1:"optional,tag:1"`
	OnlyCAs        bool          `asn1:"optional,tag:2"`
	OnlyReasons    asn1.RawValue `asn1:"optional,tag:3"`
	Indirect       bool          `asn1:"optional,tag:4"`
	OnlyAttributes bool          `asn1:"optional,tag:5"`
}

// A distributionPoint is an entry in a certificate that says where its revocation list is published. We parse it
// ourselves, because package x509 keeps only the URLs.
type distributionPoint struct {
	Point       pointName     `asn1:"optional,tag:0"`
	OnlyReasons asn1.RawValue `asn1:"optional,tag:1"`
	OtherIssuer asn1.RawValue `asn1:"optional,tag:2"`
}

type pointName struct {
	Raw      asn1.RawContent                   // nil if there is no name
	Full     []asn1.RawValue                   `asn1:"optional,tag:0"`
	Relative pkix.RelativeDistinguishedNameSET `asn1:"optional,tag:1"`
}

// names returns the names of the distribution point, normalized so that they can be compared as strings.
func (p pointName) names(issuer pkix.RDNSequence) (names []string) {
	const directoryName = 4
	if p.Relative != nil {
		return []string{strings.ToLower(append(slices.Clip(issuer), p.Relative).String())}
	}
	for _, name := range p.Full {
		var directory pkix.RDNSequence
		if name.Tag == directoryName && decodes(name.Bytes, &directory) {
			names = append(names, strings.ToLower(directory.String()))
		} else {
			names = append(names, string(name.FullBytes))
		}
	}
	return names
}

func decodes(der []byte, value any) bool {
	rest, err := asn1.Unmarshal(der, value)
	return err == nil && len(rest) == 0
}

// readExtension fills value if the extension exists. It returns false if the extension is damaged.
func readExtension(extensions []pkix.Extension, id asn1.ObjectIdentifier, value any) bool {
	i := slices.IndexFunc(extensions, func(e pkix.Extension) bool { return e.Id.Equal(id) })
	return i < 0 || decodes(extensions[i].Value, value)
}

// covers reports whether a revocation list with this scope applies to the certificate. issuer is the name of the CA that
// issued both the revocation list and the certificate.
func (s scope) covers(certificate *x509.Certificate, issuer pkix.RDNSequence) bool {
	otherKind := s.OnlyAttributes || s.OnlyUsers && certificate.IsCA || s.OnlyCAs && !certificate.IsCA
	if otherKind {
		return false
	}
	if s.Point.Raw == nil {
		return true
	}
	var points []distributionPoint
	if !readExtension(certificate.Extensions, oidDistributionPoints, &points) {
		return false
	}
	own := s.Point.names(issuer)
	isOwn := func(name string) bool { return slices.Contains(own, name) }
	return slices.ContainsFunc(points, func(p distributionPoint) bool {
		unrestricted := p.OnlyReasons.FullBytes == nil && p.OtherIssuer.FullBytes == nil
		return unrestricted && slices.ContainsFunc(p.Point.names(issuer), isOwn)
	})
}

// whyIncomplete returns an error if this CRL may omit a revoked certificate that it applies to. For example, a delta CRL
// lists only recent changes. The error's text, such as "is a delta CRL", continues a sentence that begins with "the
// certificate revocation list".
func (l crl) whyIncomplete() error {
	const advice = "; add the complete list of this CA"
	if l.scope.OnlyReasons.FullBytes != nil {
		return errors.New("covers only some revocation reasons" + advice)
	}
	extensions := slices.Clone(l.list.TBSCertList.Extensions)
	for _, entry := range l.list.TBSCertList.RevokedCertificates {
		extensions = append(extensions, entry.Extensions...)
	}
	for _, e := range extensions {
		known := e.Id.Equal(oidScope) || e.Id.Equal(oidAuthorityKey)
		switch {
		case e.Id.Equal(oidDelta):
			return errors.New("is a delta CRL" + advice)
		case e.Critical && !known:
			return fmt.Errorf("has the unknown critical extension %s; add a list without it", e.Id)
		}
	}
	return nil
}
