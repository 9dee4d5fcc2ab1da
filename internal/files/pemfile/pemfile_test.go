package pemfile

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/base64"
	"encoding/pem"
	"log/slog"
	"math/big"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/text/encoding/unicode"

	"github.com/coordsvc/coordsvc/internal/files/reload"
)

// certAndKey is a certificate and its private key.
type certAndKey struct {
	*x509.Certificate

	key crypto.Signer
	pem string
}

// issue creates a CA certificate. It is self-signed if the "by" argument is nil, and gets a new key if "key" is nil.
func issue(t testing.TB, name string, by *certAndKey, key crypto.Signer) *certAndKey {
	t.Helper()
	if key == nil {
		var err error
		key, err = ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
		require.NoError(t, err)
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(0x55), Subject: pkix.Name{CommonName: name}, NotAfter: time.Now().Add(time.Hour),
		IsCA: true, BasicConstraintsValid: true,
	}
	parent, signer := template, key
	if by != nil {
		parent, signer = by.Certificate, by.key
	}
	der, err := x509.CreateCertificate(rand.Reader, template, parent, key.Public(), signer)
	require.NoError(t, err)
	certificate, err := x509.ParseCertificate(der)
	require.NoError(t, err)
	return &certAndKey{certificate, key, encode("CERTIFICATE", der)}
}

func encode(label string, der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: label, Bytes: der}))
}

// withNegativeSerial returns a DER copy of the certificate in which the serial number is negative. Some old CAs issued
// such certificates, and Go refuses to parse them.
func (m *certAndKey) withNegativeSerial(t testing.TB) []byte {
	t.Helper()
	der := bytes.Replace(m.Raw, []byte{2, 1, 0x55}, []byte{2, 1, 0xd5}, 1)
	_, err := x509.ParseCertificate(der)
	require.ErrorContains(t, err, "negative serial")
	return der
}

var caFile = reload.File{Setting: "tls.client-ca-file", Path: "ca.pem"}

func read(content string) (names string, log string, err error) {
	var out bytes.Buffer
	found, err := CACertificates(caFile, []byte(content), slog.New(slog.NewTextHandler(&out, nil)))
	for _, a := range found {
		names += a.Subject.CommonName
	}
	return names, out.String(), err
}

func TestCAFileIsAcceptedInCommonEncodingsAndLayouts(t *testing.T) {
	a, b := issue(t, "a", nil, nil), issue(t, "b", nil, nil)
	both := a.pem + b.pem
	utf16 := func(mark unicode.BOMPolicy) string {
		text, err := unicode.UTF16(unicode.LittleEndian, mark).NewEncoder().String(both)
		require.NoError(t, err)
		return text
	}
	trusted := func(settings any) string {
		more, err := asn1.Marshal(settings)
		require.NoError(t, err)
		return encode("TRUSTED CERTIFICATE", append(bytes.Clone(a.Raw), more...))
	}
	keyDER, err := x509.MarshalPKCS8PrivateKey(a.key)
	require.NoError(t, err)

	for name, content := range map[string]string{
		"plain":                         both,
		"without a line end":            strings.TrimSpace(a.pem) + b.pem,
		"without the last line end":     strings.TrimSpace(both),
		"with a BOM":                    "\ufeff" + both,
		"a BOM before each certificate": "\ufeff" + a.pem + "\ufeff" + b.pem,
		"CRLF line endings":             strings.ReplaceAll(both, "\n", "\r\n"),
		"CR line endings":               strings.ReplaceAll(both, "\n", "\r"),
		"PowerShell":                    utf16(unicode.UseBOM),
		"UTF-16 without a BOM":          utf16(unicode.IgnoreBOM),
		"indented":                      "    " + strings.ReplaceAll(both, "\n", "\n    "),
		"blanks at the ends of lines":   strings.ReplaceAll(both, "\n", " \t\n"),
		"empty lines":                   strings.ReplaceAll(both, "\n", "\n\n"),
		"in one line":                   strings.ReplaceAll(both, "\n", " "),
		"escaped, as in JSON":           `"` + strings.ReplaceAll(both, "\n", `\n`) + `"`,
		"with text between":             "Bag Attributes\n    friendlyName: Z\xfcrich\n" + a.pem + "subject=CN = b\n" + b.pem,
		"with comments":                 "# BEGIN CERTIFICATE of a\n" + a.pem + "# " + strings.ReplaceAll(strings.TrimSpace(a.pem), "\n", "\n#") + "\n" + b.pem,
		"with headings":                 "----- BEGIN ROOT CA -----\n" + a.pem + "----- END ROOT CA -----\n--- Begin notes\nRenew in May\n--- End notes\n" + b.pem + "-----END OF FILE-----\n",
		"lowercase BEGIN line":          strings.ReplaceAll(both, "BEGIN CERTIFICATE", "begin certificate"),
		"two blanks":                    strings.ReplaceAll(both, " CERTIFICATE", "  CERTIFICATE"),
		"no-break spaces":               strings.ReplaceAll(both, " CERTIFICATE", "\u00a0CERTIFICATE"),
		"a nonstandard label":           strings.ReplaceAll(both, " CERTIFICATE", " ROOT CERTIFICATE"),
		"a lost dash":                   both[1:],
		"an old label":                  strings.ReplaceAll(both, " CERTIFICATE", " X509 CERTIFICATE"),
		"with a key":                    encode("PRIVATE KEY", keyDER) + both,
		"trusted by OpenSSL":            trusted(struct{}{}) + b.pem,
	} {
		names, log, err := read(content)
		require.NoError(t, err, name)
		require.Equal(t, "ab", names, name)
		require.Empty(t, log, name)
	}

	serverAuth := []asn1.ObjectIdentifier{{1, 3, 6, 1, 5, 5, 7, 3, 1}}
	names, _, err := read(string(a.Raw))
	require.NoError(t, err, "DER")
	require.Equal(t, "a", names)

	_, _, err = read(trusted(struct{ Trusted []asn1.ObjectIdentifier }{serverAuth}))
	require.ErrorContains(t, err, "line 1: the TRUSTED CERTIFICATE limits its use")
	_, _, err = read(trusted(struct {
		Rejected []asn1.ObjectIdentifier `asn1:"tag:0"`
	}{serverAuth}))
	require.ErrorContains(t, err, "line 1: the TRUSTED CERTIFICATE limits its use")
}

// A damaged certificate must never be skipped silently. If the certificate has a BEGIN line, the error must give the
// number of that line.
func TestCAFileIsRejectedWhenDamagedOrInAnUnsupportedFormat(t *testing.T) {
	a, b := issue(t, "a", nil, nil), issue(t, "b", nil, nil)
	lines := strings.Count(a.pem, "\n")
	second := "line " + big.NewInt(int64(lines+1)).String() + ": "
	store, err := asn1.Marshal(struct {
		Version int
		Content []byte
	}{3, make([]byte, 300)})
	require.NoError(t, err)
	signedData, err := asn1.Marshal(struct {
		Type    asn1.ObjectIdentifier
		Content []byte
	}{asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 7, 2}, make([]byte, 300)})
	require.NoError(t, err)

	for name, c := range map[string]struct{ content, says string }{
		"END is missing":                  {a.pem + strings.Replace(b.pem, "-----END CERTIFICATE-----", "", 1), second + "the CERTIFICATE that begins here has no END line"},
		"END is missing first":            {strings.Replace(a.pem, "-----END CERTIFICATE-----", "", 1) + b.pem, "line 1: the CERTIFICATE that begins here has no END line"},
		"BEGIN is missing":                {a.pem + strings.Replace(b.pem, "-----BEGIN CERTIFICATE-----\n", "", 1), "END CERTIFICATE has no BEGIN line"},
		"another END":                     {a.pem + strings.Replace(b.pem, "END CERTIFICATE", "END PRIVATE KEY", 1), second + "BEGIN CERTIFICATE is followed by END PRIVATE KEY"},
		"truncated":                       {a.pem + b.pem[:200], second + "the CERTIFICATE that begins here has no END line; is the file complete?"},
		"a lost character":                {a.pem + b.pem[:100] + b.pem[101:], second + "the CERTIFICATE that begins here is damaged"},
		"a lost line":                     {a.pem + b.pem[:28] + b.pem[28+65:], second + "the CERTIFICATE that begins here cannot be read"},
		"an ellipsis":                     {a.pem + "-----BEGIN CERTIFICATE-----\nMII...\n-----END CERTIFICATE-----\n", second + "the CERTIFICATE that begins here is damaged"},
		"nothing between":                 {"-----BEGIN CERTIFICATE-----\n-----END CERTIFICATE-----\n", "line 1: the CERTIFICATE that begins here is damaged: it is empty"},
		"empty":                           {"\n", "it contains no certificate in PEM format; it is empty"},
		"a web page":                      {"<html>404</html>", "it contains no certificate in PEM format"},
		"a request":                       {encode("CERTIFICATE REQUEST", []byte("x")), "it contains no certificate in PEM format, only CERTIFICATE REQUEST"},
		"PKCS #7":                         {encode("PKCS7", []byte("x")), "openssl pkcs7 -print_certs"},
		"PKCS #7 in DER":                  {string(signedData), "openssl pkcs7 -inform DER -print_certs"},
		"PKCS #12":                        {string(store), "it is a PKCS #12 store"},
		"binary":                          {"\x30\x82\x01\x00\x01", "it is binary (DER)"},
		"Java":                            {"\xfe\xed\xfe\xed\x00\x00\x00\x02", "it is a Java keystore"},
		"base64 from a Kubernetes Secret": {base64.StdEncoding.EncodeToString([]byte(a.pem)), "base64 -d"},
		"no BEGIN and END lines":          {base64.StdEncoding.EncodeToString(a.Raw), "the BEGIN and END lines around the base64 text are missing"},
	} {
		names, _, err := read(c.content)
		require.ErrorContains(t, err, c.says, name)
		require.Empty(t, names, name)
		var fault *reload.Error
		require.ErrorAs(t, err, &fault, name)
		require.Equal(t, caFile, fault.File, name)
	}
}

func TestUnparsableCAIsSkippedWithAWarningUnlessItIsTheOnlyOne(t *testing.T) {
	a, old := issue(t, "a", nil, nil), issue(t, "old CA", nil, nil)
	refused := encode("CERTIFICATE", old.withNegativeSerial(t))

	names, log, err := read(refused + a.pem)
	require.NoError(t, err)
	require.Equal(t, "a", names)
	require.Equal(t, 1, strings.Count(log, "level=WARN"))
	require.Contains(t, log, `subject="CN=old CA"`)
	require.Contains(t, log, "setting=tls.client-ca-file")

	_, _, err = read(refused)
	require.ErrorContains(t, err, `line 1: the certificate of "CN=old CA" cannot be used: x509: negative serial number`)
}

var certFile, keyFile = reload.File{Setting: "tls.cert-file", Path: "tls.crt"}, reload.File{Setting: "tls.key-file", Path: "tls.key"}

func TestLoadingAKeyPairSortsTheChainAndRejectsUnusableFiles(t *testing.T) {
	root := issue(t, "root", nil, nil)
	between := issue(t, "between", root, nil)
	leaf := issue(t, "leaf", between, nil)
	pkcs8, err := x509.MarshalPKCS8PrivateKey(leaf.key)
	require.NoError(t, err)
	sec1, err := x509.MarshalECPrivateKey(leaf.key.(*ecdsa.PrivateKey))
	require.NoError(t, err)
	key := encode("PRIVATE KEY", pkcs8)
	chain := leaf.pem + between.pem + root.pem
	refused := encode("CERTIFICATE", between.withNegativeSerial(t))

	for name, c := range map[string]struct{ cert, key string }{
		"PKCS #8":                      {chain, key},
		"SEC 1":                        {chain, "-----BEGIN EC PARAMETERS-----\nBggqhkjOPQMBBw==\n-----END EC PARAMETERS-----\n" + encode("EC PRIVATE KEY", sec1)},
		"PKCS #8 under an old label":   {chain, encode("EC PRIVATE KEY", pkcs8)},
		"DER":                          {chain, string(pkcs8)},
		"SEC 1 in DER":                 {chain, string(sec1)},
		"the key first, in both files": {key + chain, key + chain},
		"the key last":                 {chain + key, chain + key},
		"in reverse":                   {root.pem + between.pem + leaf.pem, key},
		"mixed":                        {leaf.pem + root.pem + between.pem, key},
		"the leaf twice":               {leaf.pem + chain, key},
	} {
		pair, err := KeyPair(certFile, keyFile, []byte(c.cert), []byte(c.key))
		require.NoError(t, err, name)
		require.Equal(t, [][]byte{leaf.Raw, between.Raw, root.Raw}, pair.Certificate, name)
		require.True(t, leaf.Equal(pair.Leaf), name)
		require.Equal(t, leaf.key.Public(), pair.PrivateKey.(crypto.Signer).Public(), name)
	}

	pair, err := KeyPair(certFile, keyFile, []byte(leaf.pem+root.pem+refused), []byte(key))
	require.NoError(t, err, "the peer may accept an intermediate certificate that Go can't parse")
	require.Equal(t, [][]byte{leaf.Raw, between.withNegativeSerial(t), root.Raw}, pair.Certificate)

	rsaKey, err := rsa.GenerateKey(rand.Reader, 2048)
	require.NoError(t, err)
	old := issue(t, "rsa", nil, rsaKey)
	_, err = KeyPair(certFile, keyFile, []byte(old.pem), []byte(encode("RSA PRIVATE KEY", x509.MarshalPKCS1PrivateKey(rsaKey))))
	require.NoError(t, err, "PKCS #1")

	for name, c := range map[string]struct {
		cert, key string
		file      reload.File
		says      string
	}{
		"swapped":                    {key, leaf.pem, certFile, "it contains no certificate in PEM format, only PRIVATE KEY; swap tls.cert-file and tls.key-file"},
		"the certificate twice":      {leaf.pem, leaf.pem, keyFile, "it contains no private key in PEM format, only CERTIFICATE"},
		"the key twice":              {key, key, certFile, "it contains no certificate in PEM format, only PRIVATE KEY"},
		"key of another certificate": {between.pem, key, keyFile, "it is not the key of the certificate in tls.crt (tls.cert-file); the private key does not match"},
		"key of another algorithm":   {old.pem, key, keyFile, "it is not the key of the certificate in tls.crt"},
		"encrypted":                  {leaf.pem, encode("ENCRYPTED PRIVATE KEY", []byte("x")), keyFile, "line 1: the key is encrypted; decrypt it"},
		"legacy encryption":          {leaf.pem, "-----BEGIN RSA PRIVATE KEY-----\nProc-Type: 4,ENCRYPTED\nDEK-Info: AES-128-CBC,00\n\nAAAA\n-----END RSA PRIVATE KEY-----\n", keyFile, "the key is encrypted"},
		"for SSH":                    {leaf.pem, encode("OPENSSH PRIVATE KEY", []byte("x")), keyFile, "it is an SSH key"},
		"a damaged key":              {leaf.pem, encode("PRIVATE KEY", pkcs8[:100]), keyFile, "line 1: the PRIVATE KEY that begins here cannot be read"},
		"a leaf that Go refuses":     {encode("CERTIFICATE", leaf.withNegativeSerial(t)), key, certFile, "line 1: the CERTIFICATE that begins here cannot be read: x509: negative serial number"},
		"a damaged issuer":           {leaf.pem + encode("CERTIFICATE", between.Raw[:200]), key, certFile, "the CERTIFICATE that begins here cannot be read"},
		"an issuer without END":      {leaf.pem + between.pem[:200], key, certFile, "has no END line"},
	} {
		_, err := KeyPair(certFile, keyFile, []byte(c.cert), []byte(c.key))
		require.ErrorContains(t, err, c.says, name)
		var fault *reload.Error
		require.ErrorAs(t, err, &fault, name)
		require.Equal(t, c.file, fault.File, name)
	}
}

// FuzzCACertificates checks that, if a file is accepted, the result includes every parsable certificate that encoding/pem
// finds in it. Files that contain a # are exempt, because a certificate may be commented out.
func FuzzCACertificates(f *testing.F) {
	a, b := issue(f, "a", nil, nil), issue(f, "b", nil, nil)
	f.Add([]byte(a.pem + b.pem))
	f.Add([]byte(strings.TrimSpace(a.pem) + b.pem))
	f.Add(a.Raw)

	f.Fuzz(func(t *testing.T, content []byte) {
		got, err := CACertificates(caFile, content, slog.New(slog.DiscardHandler))
		if err != nil {
			return
		}

		require.NotEmpty(t, got)
		for block, rest := pem.Decode(content); block != nil; block, rest = pem.Decode(rest) {
			want, err := x509.ParseCertificate(block.Bytes)
			if block.Type != "CERTIFICATE" || err != nil || bytes.Contains(content, []byte("#")) {
				continue
			}
			found := false
			for _, certificate := range got {
				found = found || certificate.Equal(want)
			}
			require.True(t, found)
		}
	})
}
