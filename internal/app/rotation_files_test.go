package app

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	jks "github.com/pavlo-v-chernykh/keystore-go/v4"
	"github.com/stretchr/testify/require"
	"github.com/youmark/pkcs8"
	"software.sslmate.com/src/go-pkcs12"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

const secretPrefix = "hunter-hunter-hunter-"

// A secretVersion is one version of all the files that credentialSources names.
type secretVersion struct {
	number        int
	secret, realm string
	ca            *x509.Certificate
	roots         *x509.CertPool
	pair          tls.Certificate
	files         map[string]string
}

func newSecretVersion(t *testing.T, number int) *secretVersion {
	t.Helper()
	must := func(content []byte, err error) string {
		require.NoError(t, err)
		return string(content)
	}
	authority := kafkatest.NewAuthority(t, fmt.Sprint("ca-", number))
	issued := authority.Issue("app", "127.0.0.1")
	pair := issued.Pair(t)
	ca, err := x509.ParseCertificate(pair.Certificate[1])
	require.NoError(t, err)
	v := &secretVersion{
		number: number, secret: fmt.Sprint(secretPrefix, number), realm: fmt.Sprintf("V%d.TEST", number),
		ca: ca, roots: authority.Pool(), pair: pair,
	}

	v.files = map[string]string{
		"secret":   v.secret,
		"module":   `org.apache.kafka.common.security.plain.PlainLoginModule required username=app password="` + v.secret + `";`,
		"ca.pem":   string(authority.PEM),
		"ca.line":  strings.ReplaceAll(string(authority.PEM), "\n", " "),
		"cert.pem": string(issued.CertPEM),
		"key.pem":  string(issued.KeyPEM),
	}
	var all strings.Builder
	for name, content := range v.files {
		all.WriteString(name + "=" + escapeLines(content) + "\n")
	}
	v.files["all.properties"] = all.String()

	const kerberosKey = "0123456789abcdef"
	expires := time.Now().Add(time.Hour)
	encrypted := must(pkcs8.MarshalPrivateKey(pair.PrivateKey, []byte(v.secret), nil))
	v.files["encrypted.pem"] = string(pem.EncodeToMemory(&pem.Block{Type: "ENCRYPTED PRIVATE KEY", Bytes: []byte(encrypted)}))
	v.files["crl.pem"] = string(authority.Revoke(expires, pair.Leaf))
	v.files["trust.p12"] = must(pkcs12.Modern.EncodeTrustStore([]*x509.Certificate{ca}, v.secret))
	v.files["key.p12"] = must(pkcs12.Modern.Encode(pair.PrivateKey, pair.Leaf, nil, v.secret))
	v.files["store.jks"] = v.javaKeystore(t)
	v.files["keytab"] = string(kafkatest.Keytab(kafkatest.KeytabEntry{Principal: "app@" + v.realm, Version: 1, Key: kerberosKey}))
	v.files["tickets"] = string(kafkatest.TicketCache("app@"+v.realm, kerberosKey, expires))
	v.files["aws"] = "[default]\naws_access_key_id = AKIDEXAMPLE\naws_secret_access_key = " + v.secret + "\n"
	v.files["tokens"] = "app:" + v.secret
	return v
}

func escapeLines(text string) string { return strings.ReplaceAll(text, "\n", `\n`) }

// javaKeystore returns a JKS file with the CA and the key, which has its own password.
func (v *secretVersion) javaKeystore(t *testing.T) string {
	t.Helper()
	key, err := x509.MarshalPKCS8PrivateKey(v.pair.PrivateKey)
	require.NoError(t, err)
	ca := jks.Certificate{Type: "X.509", Content: v.ca.Raw}
	chain := []jks.Certificate{{Type: "X.509", Content: v.pair.Leaf.Raw}, ca}

	store := jks.New()
	require.NoError(t, store.SetTrustedCertificateEntry("ca", jks.TrustedCertificateEntry{Certificate: ca}))
	require.NoError(t, store.SetPrivateKeyEntry("app", jks.PrivateKeyEntry{PrivateKey: key, CertificateChain: chain}, []byte("key-"+v.secret)))
	var content bytes.Buffer
	require.NoError(t, store.Store(&content, []byte(v.secret)))
	return content.String()
}

// swap installs a version as Kubernetes does: each file is a link through ..data, which is replaced in one step.
func (r *rotation) swap(v *secretVersion) {
	data := filepath.Join(r.dir, fmt.Sprint("..", v.number))
	require.NoError(r.t, os.MkdirAll(data, 0o700))
	r.writeVersion(v, data)
	require.NoError(r.t, os.Symlink(data, filepath.Join(r.dir, "..next")))
	require.NoError(r.t, os.Rename(filepath.Join(r.dir, "..next"), filepath.Join(r.dir, "..data")))
}

// rewrite installs a version by overwriting the files in place.
func (r *rotation) rewrite(v *secretVersion) {
	data := filepath.Join(r.dir, "..data")
	require.NoError(r.t, os.Remove(filepath.Join(data, hashedCAName(v.number-1))))
	r.writeVersion(v, data)
}

// hashedCAName returns the name of a version's CA in an OpenSSL certificate directory.
func hashedCAName(version int) string { return fmt.Sprintf("%08x.0", version) }

// writeVersion writes the files that the source needs into data, and links to them from r.dir.
func (r *rotation) writeVersion(v *secretVersion, data string) {
	r.endpoint.version.Store(v)
	add := func(name, content string) {
		path := filepath.Join(data, name)
		r.write(path, content)
		modified := time.Unix(int64(v.number), 0) // the test may be faster than the file system's clock
		require.NoError(r.t, os.Chtimes(path, modified, modified))
		if err := os.Symlink(filepath.Join("..data", name), filepath.Join(r.dir, name)); !os.IsExist(err) {
			require.NoError(r.t, err)
		}
	}

	named := r.source.settings + r.source.properties + r.source.env + keytabModule
	properties := r.expand(r.source.properties)
	for name, content := range v.files {
		if strings.Contains(named, name) {
			add(name, content)
			properties = strings.ReplaceAll(properties, "<"+name+">", escapeLines(content))
		}
	}
	add("client.properties", properties)
	add(hashedCAName(v.number), v.files["ca.pem"])
}

func (r *rotation) write(path, content string) {
	require.NoError(r.t, os.WriteFile(path, []byte(content), 0o600))
}
