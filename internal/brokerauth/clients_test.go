package brokerauth

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	jks "github.com/pavlo-v-chernykh/keystore-go/v4"
	"github.com/stretchr/testify/require"
	"software.sslmate.com/src/go-pkcs12"

	"github.com/coordsvc/coordsvc/internal/config"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

// The tests in this file load a Kafka client's properties file, and check what coordsvc then sends to brokers, token
// endpoints and AWS.

var noLog = slog.New(slog.DiscardHandler)

func (f testDir) loadProperties(text string) config.Kafka {
	f.t.Helper()
	return kafkaSettings(f.t, f.write("client.properties", []byte(text)))
}

// handshake runs a TLS handshake on a local port. It returns the broker's connection state and the client's error.
func handshake(t *testing.T, client func() *tls.Config, broker *tls.Config) (tls.ConnectionState, error) {
	t.Helper()
	listener, err := tls.Listen("tcp", "127.0.0.1:0", broker)
	require.NoError(t, err)
	defer listener.Close()
	seen := make(chan tls.ConnectionState, 1)
	go func() {
		defer close(seen)
		if conn, err := listener.Accept(); err == nil {
			defer conn.Close()
			_ = conn.(*tls.Conn).HandshakeContext(t.Context())
			seen <- conn.(*tls.Conn).ConnectionState()
		}
	}()
	var conn net.Conn
	if conn, err = tls.Dial("tcp", listener.Addr().String(), client()); err == nil {
		defer conn.Close()
	}
	return <-seen, err
}

func TestBrokerCertificateIsCheckedAgainstTheRevocationList(t *testing.T) {
	f := newTestDir(t)
	ca, namesake := kafkatest.NewAuthority(t, "ca"), kafkatest.NewAuthority(t, "ca")
	good, revoked := ca.Issue("good", "127.0.0.1").Pair(t), ca.Issue("revoked", "127.0.0.1").Pair(t)
	tomorrow := time.Now().Add(24 * time.Hour)
	list := ca.Revoke(tomorrow, revoked.Leaf)
	binary, _ := pem.Decode(list)

	for _, hostNames := range []string{"https", "none"} {
		client, err := TLS(f.loadProperties(fmt.Sprintf("security.protocol=ssl\nssl.ca.location=%s\nssl.crl.location=%s\nssl.endpoint.identification.algorithm=%s",
			f.write("ca.pem", ca.PEM), f.write("crl", list), hostNames)), noLog)
		require.NoError(t, err)

		for _, step := range []struct {
			list   []byte
			broker tls.Certificate
			want   string
		}{
			{list, good, ""},
			{list, revoked, `the certificate of "CN=revoked" is revoked`},
			{binary.Bytes, revoked, `the certificate of "CN=revoked" is revoked`},
			{[]byte("damaged"), revoked, `the certificate of "CN=revoked" is revoked`}, // the last valid list stays in use
			{ca.Revoke(time.Now().Add(-time.Hour)), good, `the certificate revocation list from "CN=ca" has expired`},
			{namesake.Revoke(tomorrow), good, `there is no certificate revocation list from "CN=ca"`},
			{append(namesake.Revoke(tomorrow, good.Leaf), list...), good, ""},
		} {
			f.write("crl", step.list)
			_, err := handshake(t, client, &tls.Config{Certificates: []tls.Certificate{step.broker}})
			if step.want == "" {
				require.NoError(t, err)
			} else {
				require.EqualError(t, err, "the broker's certificate fails the check against kafka.tls.crl-file: "+step.want)
			}
		}
	}
}

func TestSSLEnabledProtocolsPropertyLimitsTheTLSVersion(t *testing.T) {
	f := newTestDir(t)
	ca := kafkatest.NewAuthority(t, "ca")
	for protocols, want := range map[string]uint16{"TLSv1.2": tls.VersionTLS12, "TLSv1.3": tls.VersionTLS13, "TLSv1.2,TLSv1.3": tls.VersionTLS13} {
		client, err := TLS(f.loadProperties("security.protocol=SSL\nssl.truststore.location="+f.write("ca.pem", ca.PEM)+"\nssl.enabled.protocols="+protocols), noLog)
		require.NoError(t, err)

		broker := ca.Server(t, "127.0.0.1")
		seen, err := handshake(t, client, broker)
		require.NoError(t, err)
		require.Equal(t, want, seen.Version)

		broker.MaxVersion = tls.VersionTLS12
		_, err = handshake(t, client, broker)
		require.Equal(t, protocols == "TLSv1.3", err != nil)
	}
}

// The client presents the certificate from the CA that the broker asks for, regardless of the order in the keystore.
func TestClientPicksTheKeystoreCertificateWhoseIssuerTheBrokerTrusts(t *testing.T) {
	f := newTestDir(t)
	ca := kafkatest.NewAuthority(t, "brokers")
	for _, name := range []string{"two-keys.jks", "two-keys.pkcs12"} {
		client, err := TLS(f.loadProperties("security.protocol=SSL\nssl.truststore.location="+f.write("ca.pem", ca.PEM)+
			"\nssl.keystore.location="+filepath.Join("../files/keystore/testdata", name)+"\nssl.keystore.password=changeit"), noLog)
		require.NoError(t, err)
		require.Len(t, client().Certificates, 2)
		for _, pair := range client().Certificates {
			root, err := x509.ParseCertificate(pair.Certificate[len(pair.Certificate)-1])
			require.NoError(t, err)
			broker := ca.Server(t, "127.0.0.1")
			broker.ClientAuth, broker.ClientCAs = tls.RequireAnyClientCert, x509.NewCertPool()
			broker.ClientCAs.AddCert(root)
			seen, err := handshake(t, client, broker)
			require.NoError(t, err)
			require.Equal(t, pair.Leaf.Subject, seen.PeerCertificates[0].Subject)
		}
	}
}

// echoTokenEndpoint is an OAuth token endpoint that echoes the request. Its access token consists of the Basic auth
// credentials and the form body. It refuses a request whose body contains "wrong".
func echoTokenEndpoint(w http.ResponseWriter, r *http.Request) {
	_ = r.ParseForm()
	w.Header().Set("Content-Type", "application/json")
	if strings.Contains(r.PostForm.Encode(), "wrong") {
		w.WriteHeader(http.StatusBadRequest)
		_ = json.NewEncoder(w).Encode(map[string]any{"error": "invalid_grant", "error_description": r.PostForm.Encode()})
		return
	}
	id, secret, _ := r.BasicAuth()
	_ = json.NewEncoder(w).Encode(map[string]any{"access_token": id + ":" + secret + " " + r.PostForm.Encode(), "refresh_token": "next"})
}

const (
	tokenClient = "security.protocol=SASL_SSL\nsasl.mechanism=OAUTHBEARER\n"
	tokenModule = "sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required "
	strimzi     = tokenClient + "sasl.login.callback.handler.class=io.strimzi.kafka.oauth.client.JaasClientOauthLoginCallbackHandler\n" + tokenModule
)

func TestOAuthOptionsInTheJAASConfigChooseTheGrantType(t *testing.T) {
	f := newTestDir(t)
	endpoint := httptest.NewServer(http.HandlerFunc(echoTokenEndpoint))
	defer endpoint.Close()
	const secret, user = `oauth.client.secret="s" `, `oauth.password.grant.username="operator" oauth.password.grant.password=`

	for options, want := range map[string][]string{
		secret:                                 {"orders:s grant_type=client_credentials"},
		secret + user + `"p"`:                  {"orders:s grant_type=password&password=p&username=operator", "orders:s grant_type=password&password=p&username=operator"},
		user + `"p"`:                           {": client_id=orders&grant_type=password&password=p&username=operator"},
		secret + `oauth.refresh.token="first"`: {"orders:s grant_type=refresh_token&refresh_token=first", "orders:s grant_type=refresh_token&refresh_token=next"},
		`oauth.refresh.token.location="` + f.write("token", []byte("first\n")) + `"`: {": client_id=orders&grant_type=refresh_token&refresh_token=first"},
		`oauth.client.assertion="jwt"`: {": client_assertion=jwt&client_assertion_type=" + url.QueryEscape("urn:ietf:params:oauth:client-assertion-type:jwt-bearer") +
			"&client_id=orders&grant_type=client_credentials"},
		secret + `oauth.access.token="ready"`: {"ready"},
		user + `"wrong/"`:                     nil,
		`oauth.refresh.token="wrong/"`:        nil,
		`oauth.client.assertion="wrong/"`:     nil,
	} {
		sasl, err := SASL(f.loadProperties(strimzi+`oauth.token.endpoint.uri="`+uniqueURL(endpoint)+`" oauth.client.id="orders" `+options+";"), noLog)
		require.NoError(t, err, options)

		for _, want := range want {
			got, err := sasl.Credential(t.Context())
			require.NoError(t, err, options)
			require.Equal(t, want, got)
		}
		if want == nil {
			_, err = sasl.Credential(t.Context())
			require.ErrorContains(t, err, "=[secret]")
			require.NotContains(t, err.Error(), "wrong")
		}
	}
}

func TestStrimziEnvVarsApplyOnlyWhenOAuthSettingsAreIncomplete(t *testing.T) {
	f := newTestDir(t)
	endpoint := httptest.NewServer(http.HandlerFunc(echoTokenEndpoint))
	defer endpoint.Close()
	const grant = " grant_type=client_credentials"
	client := `oauth.token.endpoint.uri="` + endpoint.URL + `" oauth.client.id="orders" `
	complete := client + `oauth.client.secret="s" `
	shared := f.write("shared.yaml", []byte("clusters: {a: {brokers: 'a:1', sasl: {oauth: {client-secret: own}}}}"))

	for _, tc := range []struct{ file, environ, token, warning string }{
		{strimzi, "OAUTH_TOKEN_ENDPOINT_URI=" + endpoint.URL + " OAUTH_CLIENT_ID=env OAUTH_CLIENT_SECRET=hunter2", "env:hunter2" + grant, ""},
		{strimzi, "OAUTH_ACCESS_TOKEN=ready", "ready", ""},
		{strimzi + client, "OAUTH_CLIENT_ID=first oauth.client.id=second oauth.client.secret=hunter2", "first:hunter2" + grant, ""},
		{strimzi + client + `oauth.scope="a"`, "OAUTH_CLIENT_SECRET=s OAUTH_SCOPE=", "orders:s" + grant, ""},
		{strimzi + client, "OAUTH_CLIENT_SECRET=s OAUTH_SSL_ENDPOINT_IDENTIFICATION_ALGORITHM=", "orders:s" + grant, "OAUTH_SSL_ENDPOINT_IDENTIFICATION_ALGORITHM"},
		// In the following cases, the OAuth settings are already complete, so coordsvc ignores Strimzi's OAUTH_*
		// environment variables.
		{strimzi + complete, "OAUTH_CLIENT_SECRET=hunter2", "orders:s" + grant, "OAUTH_CLIENT_SECRET"},
		{strimzi + complete + `oauth.sasl.extension.pool="1"`, "OAUTH_SASL_EXTENSION_POOL=2", "orders:s" + grant, "OAUTH_SASL_EXTENSION_POOL"},
		{strimzi + client, "COORDSVC_KAFKA_SASL_OAUTH_CLIENT_SECRET=own OAUTH_ACCESS_TOKEN=hunter2", "orders:own" + grant, "OAUTH_ACCESS_TOKEN"},
		{strimzi + client, "COORDSVC_CONFIG=" + shared + " OAUTH_CLIENT_ID=env", "orders:own" + grant, "OAUTH_CLIENT_ID"},
		{strimzi + complete, "OAUTH_CLIENT_ID=orders OAUTH_READ_TIMEOUT_SECONDS=1 OAUTH_SSL_TRUSTSTORE_TYPE=PEM", "orders:s" + grant, ""},
		{tokenClient + tokenModule + complete, "OAUTH_CLIENT_ID=env", "orders:s" + grant, ""}, // unlike Strimzi's login handler, Kafka's own ignores OAUTH_* variables
	} {
		environ := append(strings.Fields(tc.environ), "COORDSVC_KAFKA_PROPERTIES_FILE="+f.write("client.properties", []byte(tc.file+";")))
		loaded, err := config.Load(config.Sources{Environ: environ})
		require.NoError(t, err, tc.environ)

		warnings := strings.Join(loaded.Warnings, "\n")
		name, _, _ := strings.Cut(warnings, " ")
		require.Equal(t, tc.warning, strings.TrimSuffix(name, ":"), tc.environ)
		require.NotContains(t, warnings, "hunter2")

		if clusters := loaded.Clusters(); clusters != nil {
			loaded = clusters[0]
		}
		sasl, err := SASL(loaded.Kafka, noLog)
		require.NoError(t, err, tc.environ)
		token, err := sasl.Credential(t.Context())
		require.NoError(t, err, tc.environ)
		require.Equal(t, tc.token, token, tc.environ)
	}
}

func TestOAuthClientLoadsCACertificatesInSeveralFormats(t *testing.T) {
	f := newTestDir(t)
	authority := kafkatest.NewAuthority(t, "ca")
	endpoint := httptest.NewUnstartedServer(http.HandlerFunc(echoTokenEndpoint))
	endpoint.TLS = authority.Server(t, "127.0.0.1")
	endpoint.StartTLS()
	defer endpoint.Close()
	block, _ := pem.Decode(authority.PEM)
	ca, err := x509.ParseCertificate(block.Bytes)
	require.NoError(t, err)
	p12, err := pkcs12.Modern.EncodeTrustStore([]*x509.Certificate{ca}, "of-the-store")
	require.NoError(t, err)
	store, encoded := jks.New(), new(bytes.Buffer)
	require.NoError(t, store.SetTrustedCertificateEntry("ca", jks.TrustedCertificateEntry{Certificate: jks.Certificate{Type: "X509", Content: ca.Raw}}))
	require.NoError(t, store.Store(encoded, []byte("of-the-store")))
	f.write("0a1b2c3d.0", authority.PEM)

	oneLine := strings.ReplaceAll(string(authority.PEM), "\n", " ")
	client := "sasl.oauthbearer.token.endpoint.url=" + endpoint.URL + "\nsasl.oauthbearer.client.credentials.client.id=a\n" +
		"sasl.oauthbearer.client.credentials.client.secret=b\nssl.keystore.password=of-the-brokers\n"
	withPKCS12 := client + strimzi + `oauth.ssl.truststore.location="` + f.write("ca.p12", p12) + `" oauth.ssl.truststore.password="of-the-store";`
	reader, writer, err := os.Pipe()
	require.NoError(t, err)
	defer reader.Close()
	_, _ = writer.WriteString(withPKCS12)
	require.NoError(t, writer.Close())
	requireToken := func(settings config.Kafka) {
		sasl, err := SASL(settings, noLog)
		require.NoError(t, err)
		_, err = sasl.Credential(t.Context())
		require.NoError(t, err)
	}
	requireToken(kafkaSettings(t, fmt.Sprintf("/dev/fd/%d", reader.Fd())))
	for _, text := range []string{
		withPKCS12,
		client + tokenClient + tokenModule + `ssl.truststore.location="` + f.write("ca.jks", encoded.Bytes()) + `" ssl.truststore.password="of-the-store";`,
		client + strimzi + `oauth.ssl.truststore.certificates="` + oneLine + `";`,
		client + tokenClient + "https.ca.pem=" + oneLine,
		client + tokenClient + "https.ca.location=" + f.dir,
	} {
		requireToken(f.loadProperties(text))
	}
	_, err = SASL(f.loadProperties(strings.Replace(withPKCS12, "of-the-store", "other", 1)), noLog)
	require.ErrorContains(t, err, "ca.p12: the password is wrong or missing; check the option oauth.ssl.truststore.password")
}

// Nothing is sent to AWS: package testenv disables the EC2 metadata service, and the only request goes to a fake STS.
func TestAssumeRoleUsesTheKeysAndSTSRegionFromTheJAASConfig(t *testing.T) {
	asked := make(chan http.Header, 10)
	sts := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		asked <- r.Header
		fmt.Fprintf(w, `<AssumeRoleResponse><AssumeRoleResult><Credentials><AccessKeyId>ROLE</AccessKeyId><SecretAccessKey>a</SecretAccessKey>`+
			`<SessionToken>b</SessionToken><Expiration>%s</Expiration></Credentials></AssumeRoleResult></AssumeRoleResponse>`, time.Now().Add(time.Hour).UTC().Format(time.RFC3339))
	}))
	defer sts.Close()
	t.Setenv("AWS_ENDPOINT_URL_STS", sts.URL)
	t.Setenv("AWS_IGNORE_CONFIGURED_ENDPOINT_URLS", "false")

	sasl, err := SASL(newTestDir(t).loadProperties(tokenClient+"sasl.login.callback.handler.class=software.amazon.msk.auth.iam.IAMOAuthBearerLoginCallbackHandler\n"+tokenModule+
		`awsRoleArn="arn:aws:iam::123456789012:role/a" awsRoleAccessKeyId="ONE" awsRoleSecretAccessKey="hunter2" awsRoleSessionToken="session" awsStsRegion="eu-north-1";`), noLog)
	require.NoError(t, err)
	message, err := sasl.Sign(t.Context(), "b-1.a.kafka.eu-west-1.amazonaws.com")
	require.NoError(t, err)

	require.Regexp(t, `"ROLE/\d+/eu-west-1/kafka-cluster/`, message)
	header := <-asked
	require.Regexp(t, `Credential=ONE/\d+/eu-north-1/sts/`, header.Get("Authorization"))
	require.Equal(t, "session", header.Get("X-Amz-Security-Token"))
}
