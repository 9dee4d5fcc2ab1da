package pemfile

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"math/big"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// tagged returns a DER value with the given tag and content. The content must be shorter than 128 bytes.
func tagged(tag byte, content ...[]byte) []byte {
	all := slices.Concat(content...)
	return append([]byte{tag, byte(len(all))}, all...)
}

func commonName(name string) []byte {
	return tagged(0x30, tagged(0x06, []byte{0x55, 4, 3}), tagged(0x13, []byte(name)))
}

// These are DER-encoded fields for the distribution point extensions of CRLs and certificates.
var (
	atA           = tagged(0xa0, tagged(0xa0, tagged(0x86, []byte("http://ca.example/a"))))
	atB           = tagged(0xa0, tagged(0xa0, tagged(0x86, []byte("http://ca.example/b"))))
	atBAndA       = tagged(0xa0, tagged(0xa0, tagged(0x86, []byte("http://ca.example/b")), tagged(0x86, []byte("http://ca.example/a"))))
	atRelative    = tagged(0xa0, tagged(0xa1, commonName("part")))
	atDirectory   = tagged(0xa0, tagged(0xa0, tagged(0xa4, tagged(0x30, tagged(0x31, commonName("ca")), tagged(0x31, commonName("Part"))))))
	onlyUsers     = tagged(0x81, []byte{0xff})
	onlyCAs       = tagged(0x82, []byte{0xff})
	onlyStolen    = tagged(0x83, []byte{6, 0x40})
	indirect      = tagged(0x84, []byte{0xff})
	onlyAttribute = tagged(0x85, []byte{0xff})
	pointIfStolen = tagged(0x81, []byte{6, 0x40})
	pointOfOther  = tagged(0xa2, tagged(0xa4, tagged(0x30, tagged(0x31, commonName("other")))))
)

// A listChange modifies the template of a CRL. The template starts out valid and without revoked certificates.
type listChange = func(*x509.RevocationList)

func withExtension(id asn1.ObjectIdentifier, critical bool, value []byte) listChange {
	return func(l *x509.RevocationList) {
		l.ExtraExtensions = append(l.ExtraExtensions, pkix.Extension{Id: id, Critical: critical, Value: value})
	}
}

func withScope(fields ...[]byte) listChange {
	return withExtension(asn1.ObjectIdentifier{2, 5, 29, 28}, true, tagged(0x30, fields...))
}

func shiftedBy(by time.Duration) listChange {
	return func(l *x509.RevocationList) {
		l.ThisUpdate = l.ThisUpdate.Add(by)
		l.NextUpdate = l.NextUpdate.Add(by)
	}
}

func withEntry(serial int64, reason int, extensions ...pkix.Extension) listChange {
	return func(l *x509.RevocationList) {
		entry := x509.RevocationListEntry{SerialNumber: big.NewInt(serial), RevocationTime: l.ThisUpdate, ReasonCode: reason, ExtraExtensions: extensions}
		l.RevokedCertificateEntries = append(l.RevokedCertificateEntries, entry)
	}
}

const brokerSerial = 7

type revocationCase struct {
	lists [][]listChange
	point []byte // the distribution point in the broker's certificate
	isCA  bool   // whether the broker's certificate is a CA certificate
	// noCRLSign removes the cRLSign key usage from the CA's certificate, so that the CA may not sign CRLs.
	noCRLSign bool
	want      string
}

// make returns the broker's certificate chain, and the DER-encoded CRLs of its CA.
func (c revocationCase) make(t *testing.T) (chain []*x509.Certificate, lists [][]byte) {
	t.Helper()
	public, key, err := ed25519.GenerateKey(nil)
	require.NoError(t, err)
	start := time.Now().Add(-time.Hour)
	end := start.Add(24 * time.Hour)
	ca := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "ca"}, SubjectKeyId: []byte{1}, NotBefore: start, NotAfter: end,
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
	}

	for _, changes := range c.lists {
		list := &x509.RevocationList{Number: big.NewInt(2), ThisUpdate: start, NextUpdate: end}
		for _, change := range changes {
			change(list)
		}
		der, err := x509.CreateRevocationList(rand.Reader, list, ca, key)
		require.NoError(t, err)
		lists = append(lists, der)
	}

	if c.noCRLSign {
		ca.KeyUsage = x509.KeyUsageCertSign
	}
	broker := &x509.Certificate{
		SerialNumber: big.NewInt(brokerSerial), Subject: pkix.Name{CommonName: "broker"}, NotBefore: start, NotAfter: end,
		IsCA: c.isCA, BasicConstraintsValid: true,
	}
	if c.point != nil {
		broker.ExtraExtensions = []pkix.Extension{{Id: asn1.ObjectIdentifier{2, 5, 29, 31}, Value: tagged(0x30, tagged(0x30, c.point))}}
	}

	for _, template := range []*x509.Certificate{broker, ca} {
		der, err := x509.CreateCertificate(rand.Reader, template, ca, public, key)
		require.NoError(t, err)
		certificate, err := x509.ParseCertificate(der)
		require.NoError(t, err)
		chain = append(chain, certificate)
	}
	return chain, lists
}

// revocationCases returns the test cases. The expected results match those of "openssl verify -crl_check" in OpenSSL 3.0,
// unless a comment says otherwise.
func revocationCases() map[string]revocationCase {
	const (
		revoked = "is revoked"
		expired = "has expired"
		early   = "is not valid before"
		others  = "is for other certificates"
		partial = "covers only some revocation reasons"
		hold    = 6
		removed = 8
	)
	unknown := asn1.ObjectIdentifier{1, 2, 3}
	null := []byte{5, 0}
	revokes := withEntry(brokerSerial, 0)
	delta := withExtension(asn1.ObjectIdentifier{2, 5, 29, 27}, true, []byte{2, 1, 1})
	future := shiftedBy(2 * time.Hour)
	past := shiftedBy(-48 * time.Hour)
	newer := shiftedBy(time.Minute)
	one := func(changes ...listChange) [][]listChange { return [][]listChange{changes} }
	plainAnd := func(changes ...listChange) [][]listChange { return [][]listChange{nil, changes} }
	return map[string]revocationCase{
		"plain":                      {lists: one()},
		"revoked":                    {lists: one(revokes), want: revoked},
		"on hold":                    {lists: one(withEntry(brokerSerial, hold)), want: revoked},
		"removed from the list":      {lists: one(withEntry(brokerSerial, removed))},
		"hold in an older list":      {lists: [][]listChange{{withEntry(brokerSerial, hold)}, {newer}}},
		"revoked in a newer list":    {lists: plainAnd(newer, revokes), want: revoked},
		"expired":                    {lists: one(past), want: expired},
		"expired and current":        {lists: plainAnd(past)},
		"future":                     {lists: one(future), want: early},
		"future and expired":         {lists: [][]listChange{{past}, {future}}, want: expired},
		"revoked in a future list":   {lists: plainAnd(future, revokes)},
		"CA may not sign lists":      {lists: one(), noCRLSign: true, want: "may not sign"},
		"same point":                 {lists: one(withScope(atA)), point: atA},
		"same point, revoked":        {lists: one(withScope(atA), revokes), point: atA, want: revoked},
		"other point":                {lists: one(withScope(atB)), point: atA, want: others},
		"both points":                {lists: [][]listChange{{withScope(atB), newer}, {withScope(atA)}}, point: atA},
		"both points, revoked":       {lists: [][]listChange{{withScope(atB), newer}, {withScope(atA), revokes}}, point: atA, want: revoked},
		"revoked at another point":   {lists: plainAnd(withScope(atB), revokes), point: atA},
		"second name of the list":    {lists: one(withScope(atBAndA)), point: atA},
		"second name of the point":   {lists: one(withScope(atA)), point: atBAndA},
		"point only in the list":     {lists: one(withScope(atA)), want: others},
		"point only in the broker":   {lists: one(), point: atA},
		"relative name":              {lists: one(withScope(atRelative)), point: atDirectory},
		"relative name and URL":      {lists: one(withScope(atRelative)), point: atA, want: others},
		"point for some reasons":     {lists: one(withScope(atA)), point: slices.Concat(atA, pointIfStolen), want: others},
		"point of another issuer":    {lists: one(withScope(atA)), point: slices.Concat(atA, pointOfOther), want: others},
		"only users":                 {lists: one(withScope(onlyUsers))},
		"only users, CA":             {lists: one(withScope(onlyUsers)), isCA: true, want: others},
		"only CAs":                   {lists: one(withScope(onlyCAs)), want: others},
		"only CAs, CA":               {lists: one(withScope(onlyCAs)), isCA: true},
		"only CAs, same point":       {lists: one(withScope(atA, onlyCAs)), point: atA, want: others},
		"only users and only CAs":    {lists: one(withScope(onlyUsers, onlyCAs)), want: others},
		"only attributes":            {lists: one(withScope(onlyAttribute)), want: others},
		"only some reasons":          {lists: one(withScope(onlyStolen)), want: partial},
		"indirect":                   {lists: one(withScope(indirect)), want: "is indirect"},
		"serial in an indirect list": {lists: plainAnd(withScope(indirect), revokes)},
		"unknown extension":          {lists: one(withExtension(unknown, false, null))},
		"critical extension":         {lists: one(withExtension(unknown, true, null)), want: "critical extension 1.2.3"},
		"critical in an entry":       {lists: one(withEntry(9, 0, pkix.Extension{Id: unknown, Critical: true, Value: null})), want: "critical extension 1.2.3"},
		"base and delta":             {lists: plainAnd(delta, newer)},
		"revoked in the delta":       {lists: plainAnd(delta, newer, revokes), want: revoked},

		// coordsvc is stricter than OpenSSL in the next four cases. It rejects a certificate that is or may be revoked,
		// whereas OpenSSL accepts the certificate.
		"damaged scope":           {lists: one(withExtension(asn1.ObjectIdentifier{2, 5, 29, 28}, true, null)), want: "damaged"},
		"delta alone":             {lists: one(delta), want: "is a delta CRL"},
		"revoked in the base":     {lists: [][]listChange{{revokes}, {delta, newer}}, want: revoked},
		"revoked for some reason": {lists: plainAnd(withScope(onlyStolen), revokes), want: revoked},
		// Here coordsvc is more lenient than OpenSSL. The certificate says that its CRL distribution point covers only some
		// revocation reasons, whereas the CRL itself covers all of them. OpenSSL believes the certificate, so it sees the
		// remaining reasons as uncovered and rejects the certificate. coordsvc believes the CRL, and accepts the certificate.
		"plain list, point for some reasons": {lists: one(), point: slices.Concat(atA, pointIfStolen)},
	}
}

func TestRevocationCheckHonorsTheDatesScopeAndExtensionsOfCRLs(t *testing.T) {
	for name, c := range revocationCases() {
		t.Run(name, func(t *testing.T) {
			chain, lists := c.make(t)
			var all CRLs
			for _, list := range lists {
				read, err := ReadCRLs(list)
				require.NoError(t, err)
				all = append(all, read...)
			}
			err := all.Check(chain, time.Now())
			if c.want == "" {
				require.NoError(t, err)
			} else {
				require.ErrorContains(t, err, c.want)
			}
		})
	}
}
