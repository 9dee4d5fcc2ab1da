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

// tagged returns a value in DER with this first byte. The content must be shorter than 128 bytes.
func tagged(tag byte, content ...[]byte) []byte {
	all := slices.Concat(content...)
	return append([]byte{tag, byte(len(all))}, all...)
}

func commonName(name string) []byte {
	return tagged(0x30, tagged(0x06, []byte{0x55, 4, 3}), tagged(0x13, []byte(name)))
}

// The fields of distribution points, in lists and in certificates.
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

// A listChange changes a current list without entries.
type listChange = func(*x509.RevocationList)

func extended(id asn1.ObjectIdentifier, critical bool, value []byte) listChange {
	return func(l *x509.RevocationList) {
		l.ExtraExtensions = append(l.ExtraExtensions, pkix.Extension{Id: id, Critical: critical, Value: value})
	}
}

func scoped(fields ...[]byte) listChange {
	return extended(asn1.ObjectIdentifier{2, 5, 29, 28}, true, tagged(0x30, fields...))
}

func shifted(by time.Duration) listChange {
	return func(l *x509.RevocationList) {
		l.ThisUpdate = l.ThisUpdate.Add(by)
		l.NextUpdate = l.NextUpdate.Add(by)
	}
}

func listing(serial int64, reason int, extensions ...pkix.Extension) listChange {
	return func(l *x509.RevocationList) {
		entry := x509.RevocationListEntry{SerialNumber: big.NewInt(serial), RevocationTime: l.ThisUpdate, ReasonCode: reason, ExtraExtensions: extensions}
		l.RevokedCertificateEntries = append(l.RevokedCertificateEntries, entry)
	}
}

const brokerSerial = 7

type revocationCase struct {
	lists [][]listChange
	point []byte // the distribution point in the broker's certificate
	isCA  bool   // the broker's certificate
	// noCRLSign takes the right to sign lists from the CA.
	noCRLSign bool
	want      string
}

// make returns the chain of the broker, and the lists of its CA in DER.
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

// revocationCases have the results of openssl verify -crl_check in OpenSSL 3.0, unless a comment says otherwise.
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
	revokes := listing(brokerSerial, 0)
	delta := extended(asn1.ObjectIdentifier{2, 5, 29, 27}, true, []byte{2, 1, 1})
	future := shifted(2 * time.Hour)
	past := shifted(-48 * time.Hour)
	newer := shifted(time.Minute)
	one := func(changes ...listChange) [][]listChange { return [][]listChange{changes} }
	plainAnd := func(changes ...listChange) [][]listChange { return [][]listChange{nil, changes} }
	return map[string]revocationCase{
		"plain":                      {lists: one()},
		"revoked":                    {lists: one(revokes), want: revoked},
		"on hold":                    {lists: one(listing(brokerSerial, hold)), want: revoked},
		"removed from the list":      {lists: one(listing(brokerSerial, removed))},
		"hold in an older list":      {lists: [][]listChange{{listing(brokerSerial, hold)}, {newer}}},
		"revoked in a newer list":    {lists: plainAnd(newer, revokes), want: revoked},
		"expired":                    {lists: one(past), want: expired},
		"expired and current":        {lists: plainAnd(past)},
		"future":                     {lists: one(future), want: early},
		"future and expired":         {lists: [][]listChange{{past}, {future}}, want: expired},
		"revoked in a future list":   {lists: plainAnd(future, revokes)},
		"CA may not sign lists":      {lists: one(), noCRLSign: true, want: "may not sign"},
		"same point":                 {lists: one(scoped(atA)), point: atA},
		"same point, revoked":        {lists: one(scoped(atA), revokes), point: atA, want: revoked},
		"other point":                {lists: one(scoped(atB)), point: atA, want: others},
		"both points":                {lists: [][]listChange{{scoped(atB), newer}, {scoped(atA)}}, point: atA},
		"both points, revoked":       {lists: [][]listChange{{scoped(atB), newer}, {scoped(atA), revokes}}, point: atA, want: revoked},
		"revoked at another point":   {lists: plainAnd(scoped(atB), revokes), point: atA},
		"second name of the list":    {lists: one(scoped(atBAndA)), point: atA},
		"second name of the point":   {lists: one(scoped(atA)), point: atBAndA},
		"point only in the list":     {lists: one(scoped(atA)), want: others},
		"point only in the broker":   {lists: one(), point: atA},
		"relative name":              {lists: one(scoped(atRelative)), point: atDirectory},
		"relative name and URL":      {lists: one(scoped(atRelative)), point: atA, want: others},
		"point for some reasons":     {lists: one(scoped(atA)), point: slices.Concat(atA, pointIfStolen), want: others},
		"point of another issuer":    {lists: one(scoped(atA)), point: slices.Concat(atA, pointOfOther), want: others},
		"only users":                 {lists: one(scoped(onlyUsers))},
		"only users, CA":             {lists: one(scoped(onlyUsers)), isCA: true, want: others},
		"only CAs":                   {lists: one(scoped(onlyCAs)), want: others},
		"only CAs, CA":               {lists: one(scoped(onlyCAs)), isCA: true},
		"only CAs, same point":       {lists: one(scoped(atA, onlyCAs)), point: atA, want: others},
		"only users and only CAs":    {lists: one(scoped(onlyUsers, onlyCAs)), want: others},
		"only attributes":            {lists: one(scoped(onlyAttribute)), want: others},
		"only some reasons":          {lists: one(scoped(onlyStolen)), want: partial},
		"indirect":                   {lists: one(scoped(indirect)), want: "is indirect"},
		"serial in an indirect list": {lists: plainAnd(scoped(indirect), revokes)},
		"unknown extension":          {lists: one(extended(unknown, false, null))},
		"critical extension":         {lists: one(extended(unknown, true, null)), want: "critical extension 1.2.3"},
		"critical in an entry":       {lists: one(listing(9, 0, pkix.Extension{Id: unknown, Critical: true, Value: null})), want: "critical extension 1.2.3"},
		"base and delta":             {lists: plainAnd(delta, newer)},
		"revoked in the delta":       {lists: plainAnd(delta, newer, revokes), want: revoked},

		// OpenSSL accepts these brokers, although they are revoked or may be.
		"damaged scope":           {lists: one(extended(asn1.ObjectIdentifier{2, 5, 29, 28}, true, null)), want: "damaged"},
		"delta alone":             {lists: one(delta), want: "is a delta CRL"},
		"revoked in the base":     {lists: [][]listChange{{revokes}, {delta, newer}}, want: revoked},
		"revoked for some reason": {lists: plainAnd(scoped(onlyStolen), revokes), want: revoked},
		// OpenSSL refuses this broker, although the list has all certificates and all reasons.
		"plain list, point for some reasons": {lists: one(), point: slices.Concat(atA, pointIfStolen)},
	}
}

func TestWhichRevocationListsCount(t *testing.T) {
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
