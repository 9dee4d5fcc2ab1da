package app

import (
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/config"
	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
)

// A credentialSource is one way to supply a password, a token, a key or a CA from a file. In its texts, @ stands for the
// directory with the files of a [secretVersion], and <NAME> for the content of one of them.
type credentialSource struct {
	settings   string // pairs of the form PATH=VALUE, separated by spaces
	properties string // the content of kafka.properties-file
	env        string // like settings, but for environment variables
	probe      credentialProbe
	needsFile  bool // there is no last good version, so logins fail while the file is missing
	isSlow     bool // the probe waits for a backoff, so the test rotates only once
}

func credentialSources() map[string]credentialSource {
	const (
		providers = "config.providers=file,dir\n" +
			"config.providers.file.class=org.apache.kafka.common.config.provider.FileConfigProvider\n" +
			"config.providers.dir.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider\n"
		ssl     = "security.protocol=SSL\n"
		sasl    = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism="
		plain   = sasl + "PLAIN\nsasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username=app "
		bearer  = sasl + "OAUTHBEARER\nsasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required "
		strimzi = bearer + `oauth.token.endpoint.uri="HTTP_URL" oauth.client.id=app `
		secure  = bearer + `oauth.token.endpoint.uri="HTTPS_URL" oauth.client.id=app oauth.client.secret=fixed `
		oidc    = sasl + "OAUTHBEARER\nsasl.oauthbearer.client.id=app\nsasl.oauthbearer.token.endpoint.url="
		iam     = sasl + "AWS_MSK_IAM\nsasl.jaas.config=software.amazon.msk.auth.iam.IAMLoginModule required " +
			`awsRoleArn="` + roleARN + `" awsRoleAccessKeyId=AKIDEXAMPLE `

		brokerTLS = "kafka.tls.enabled=true "
		oauth     = "kafka.sasl.mechanism=OAUTHBEARER kafka.sasl.oauth.client-id=app kafka.sasl.oauth.token-endpoint-url="
		gssapi    = "kafka.sasl.mechanism=GSSAPI "
		msk       = "kafka.sasl.mechanism=AWS_MSK_IAM "
		role      = msk + "kafka.sasl.aws.role-arn=" + roleARN + " "
		roleKey   = role + "kafka.sasl.aws.role-access-key-id=AKIDEXAMPLE kafka.sasl.aws.role-secret-access-key-file=@/secret "
		serverTLS = "tls.enabled=true tls.cert-file=@/cert.pem tls.key-file=@/key.pem "

		sts    = "AWS_ENDPOINT_URL_STS=HTTP_URL "
		noKeys = "AWS_ACCESS_KEY_ID= AWS_SECRET_ACCESS_KEY= "
	)

	sources := map[string]credentialSource{
		"password":                  {probe: sendsSecret, settings: "kafka.sasl.mechanism=PLAIN kafka.sasl.username=app kafka.sasl.password-file=@/secret"},
		"password of Java":          {probe: sendsSecret, properties: plain + `password="<secret>";`},
		"password of librdkafka":    {probe: sendsSecret, properties: sasl + "SCRAM-SHA-512\nsasl.username=app\nsasl.password=<secret>"},
		"whole login module":        {probe: sendsSecret, properties: sasl + "PLAIN\nsasl.jaas.config=<module>"},
		"token":                     {probe: sendsSecret, settings: "kafka.sasl.mechanism=OAUTHBEARER kafka.sasl.token-file=@/secret"},
		"token at a file URL":       {probe: sendsSecret, properties: bearer + ";\nsasl.oauthbearer.token.endpoint.url=file://@/secret"},
		"token of Strimzi":          {probe: sendsSecret, properties: bearer + `oauth.access.token="<secret>";`},
		"token location of Strimzi": {probe: sendsSecret, properties: bearer + `oauth.access.token.location="@/secret";`},

		"client secret":               {probe: requestsWithSecret, settings: oauth + "HTTP_URL kafka.sasl.oauth.client-secret-file=@/secret"},
		"client secret of Java":       {probe: requestsWithSecret, properties: bearer + "clientId=app clientSecret=\"<secret>\";\nsasl.oauthbearer.token.endpoint.url=HTTP_URL"},
		"client secret of Kafka 4.1":  {probe: requestsWithSecret, properties: oidc + "HTTP_URL\nsasl.oauthbearer.client.credentials.client.secret=<secret>"},
		"client secret of librdkafka": {probe: requestsWithSecret, properties: oidc + "HTTP_URL\nsasl.oauthbearer.client.secret=<secret>"},
		"client secret of Strimzi":    {probe: requestsWithSecret, properties: strimzi + `oauth.client.secret="<secret>";`},
		"assertion":                   {probe: requestsWithSecret, settings: oauth + "HTTP_URL kafka.sasl.oauth.client-assertion-file=@/secret"},
		"assertion of Strimzi":        {probe: requestsWithSecret, properties: strimzi + `oauth.client.assertion="<secret>";`},
		"assertion location":          {probe: requestsWithSecret, properties: strimzi + `oauth.client.assertion.location="@/secret";`},
		"refresh token":               {probe: requestsWithSecret, settings: oauth + "HTTP_URL kafka.sasl.oauth.refresh-token-file=@/secret"},
		"refresh token of Strimzi":    {probe: requestsWithSecret, properties: strimzi + `oauth.refresh.token="<secret>";`},
		"refresh token location":      {probe: requestsWithSecret, properties: strimzi + `oauth.refresh.token.location="@/secret";`},
		"password grant":              {probe: requestsWithSecret, settings: oauth + "HTTP_URL kafka.sasl.oauth.username=alice kafka.sasl.oauth.password-file=@/secret"},
		"password grant of Strimzi":   {probe: requestsWithSecret, properties: strimzi + `oauth.password.grant.username=alice oauth.password.grant.password="<secret>";`},

		"endpoint CA":                    {probe: trustsEndpoint, settings: oauth + "HTTPS_URL kafka.sasl.oauth.client-secret=fixed kafka.sasl.oauth.ca-file=@/ca.pem"},
		"endpoint CA directory":          {probe: trustsEndpoint, properties: oidc + "HTTPS_URL\nsasl.oauthbearer.client.secret=fixed\nhttps.ca.location=@"},
		"endpoint CA of librdkafka":      {probe: trustsEndpoint, properties: oidc + "HTTPS_URL\nsasl.oauthbearer.client.secret=fixed\nhttps.ca.pem=<ca.pem>"},
		"endpoint CA of Java":            {probe: trustsEndpoint, properties: secure + `ssl.truststore.certificates="<ca.line>";`},
		"endpoint CA of Strimzi":         {probe: trustsEndpoint, properties: secure + `oauth.ssl.truststore.certificates="<ca.line>";`},
		"endpoint truststore of Java":    {probe: trustsEndpoint, properties: secure + `ssl.truststore.location="@/trust.p12" ssl.truststore.password="<secret>";`},
		"endpoint truststore of Strimzi": {probe: trustsEndpoint, properties: secure + `oauth.ssl.truststore.location="@/trust.p12" oauth.ssl.truststore.password="<secret>";`},

		"CA":                       {probe: trustsBrokers, settings: brokerTLS + "kafka.tls.ca-file=@/ca.pem"},
		"CA directory":             {probe: trustsBrokers, settings: brokerTLS + "kafka.tls.ca-file=@"},
		"CA location":              {probe: trustsBrokers, properties: ssl + "ssl.ca.location=@/ca.pem"},
		"CA of Java":               {probe: trustsBrokers, properties: ssl + "ssl.truststore.certificates=<ca.pem>"},
		"CA of librdkafka":         {probe: trustsBrokers, properties: ssl + "ssl.ca.pem=<ca.pem>"},
		"PKCS 12 truststore":       {probe: trustsBrokers, properties: ssl + "ssl.truststore.location=@/trust.p12\nssl.truststore.password=<secret>"},
		"JKS truststore":           {probe: trustsBrokers, properties: ssl + "ssl.truststore.location=@/store.jks\nssl.truststore.password=<secret>"},
		"revocation list":          {probe: checksRevocations, settings: brokerTLS + "kafka.tls.crl-file=@/crl.pem"},
		"revocation list location": {probe: checksRevocations, properties: ssl + "ssl.crl.location=@/crl.pem"},

		"key":               {probe: presentsCertificate, settings: brokerTLS + "kafka.tls.cert-file=@/cert.pem kafka.tls.key-file=@/key.pem"},
		"key of Java":       {probe: presentsCertificate, properties: ssl + "ssl.keystore.certificate.chain=<cert.pem>\nssl.keystore.key=<key.pem>"},
		"key of librdkafka": {probe: presentsCertificate, properties: ssl + "ssl.certificate.pem=<cert.pem>\nssl.key.pem=<key.pem>"},
		"encrypted key":     {probe: presentsCertificate, properties: ssl + "ssl.certificate.location=@/cert.pem\nssl.key.location=@/encrypted.pem\nssl.key.password=<secret>"},
		"PKCS 12 keystore":  {probe: presentsCertificate, properties: ssl + "ssl.keystore.location=@/key.p12\nssl.keystore.password=<secret>"},
		"JKS keystore":      {probe: presentsCertificate, properties: ssl + "ssl.keystore.location=@/store.jks\nssl.keystore.password=<secret>\nssl.key.password=key-<secret>"},

		"keytab":               {probe: logsInToRealm, settings: gssapi + "kafka.sasl.kerberos.keytab-file=@/keytab"},
		"default keytab":       {probe: logsInToRealm, settings: gssapi + "kafka.sasl.kerberos.use-default-keytab=true"},
		"keytab of Java":       {probe: logsInToRealm, properties: sasl + "GSSAPI\nsasl.jaas.config=" + keytabModule},
		"keytab of librdkafka": {probe: logsInToRealm, properties: sasl + "GSSAPI\nsasl.kerberos.keytab=@/keytab"},
		"keytab of JAAS file":  {probe: logsInToRealm, settings: "kafka.sasl.jaas-file=@/../jaas.conf"},
		"ticket cache":         {probe: logsInToRealm, settings: gssapi + "kafka.sasl.kerberos.ticket-cache-file=@/tickets", needsFile: true},

		"AWS credentials file":      {probe: signsForSTS, settings: role, env: sts + noKeys + "AWS_SHARED_CREDENTIALS_FILE=@/aws"},
		"AWS config file":           {probe: signsForSTS, settings: role, env: sts + noKeys + "AWS_CONFIG_FILE=@/aws"},
		"AWS secret key":            {probe: signsForSTS, settings: roleKey, env: sts},
		"AWS secret key of Java":    {probe: signsForSTS, properties: iam + `awsRoleSecretAccessKey="<secret>";`, env: sts},
		"AWS session token":         {probe: requestsWithSecret, settings: roleKey + "kafka.sasl.aws.role-session-token-file=@/secret", env: sts},
		"AWS session token of Java": {probe: requestsWithSecret, properties: iam + `awsRoleSecretAccessKey=fixed awsRoleSessionToken="<secret>";`, env: sts},
		"AWS web identity":          {probe: requestsWithSecret, settings: msk, env: sts + noKeys + "AWS_WEB_IDENTITY_TOKEN_FILE=@/secret AWS_ROLE_ARN=" + roleARN, needsFile: true},
		"AWS container token":       {probe: requestsWithSecret, settings: msk, env: noKeys + "AWS_CONTAINER_CREDENTIALS_FULL_URI=HTTP_URL AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE=@/secret", needsFile: true},
		"AWS CA bundle":             {probe: trustsEndpoint, settings: role, env: "AWS_ENDPOINT_URL_STS=HTTPS_URL AWS_CA_BUNDLE=@/ca.pem"},

		"server key":    {probe: servesCaller, settings: serverTLS},
		"server CA":     {probe: servesCaller, settings: serverTLS + "tls.client-auth=require tls.client-ca-file=@/ca.pem"},
		"server tokens": {probe: servesCaller, settings: serverTLS + "auth.token-file=@/tokens"},
		"issuer CA":     {probe: trustsIssuer, settings: serverTLS + "auth.oidc.issuer=HTTPS_URL auth.oidc.audience=app auth.oidc.subjects=app auth.oidc.ca-file=@/ca.pem", isSlow: true},
	}

	// Whatever can be written in a properties file can also come from a config provider.
	all := make(map[string]credentialSource)
	for name, source := range sources {
		all[name] = source
		if inline := source.properties; strings.Contains(inline, "<") {
			source.properties = providers + strings.NewReplacer("<", "${dir:@:", ">", "}").Replace(inline)
			all[name+" from the directory provider"] = source
			source.properties = providers + strings.NewReplacer("<", "${file:@/all.properties:", ">", "}").Replace(inline)
			all[name+" from the file provider"] = source
		}
	}
	return all
}

const (
	roleARN      = "arn:aws:iam::123456789012:role/reader"
	keytabModule = `com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true keyTab="@/keytab";`
)

func TestEveryCredentialFromAFileCanBeRotated(t *testing.T) {
	first, second, third := newSecretVersion(t, 1), newSecretVersion(t, 2), newSecretVersion(t, 3)
	for name, source := range credentialSources() {
		t.Run(name, func(t *testing.T) {
			if source.env == "" {
				t.Parallel()
			}
			r := startRotation(t, source, first)
			uses := source.probe(t, r)
			r.await("the first version", func() bool { return uses(first) })

			if !source.needsFile {
				require.NoError(t, os.Remove(filepath.Join(r.dir, "..data")))
				r.await("the last good version", func() bool {
					hasNoticed := strings.Contains(r.log.String(), "stays in use")
					return uses(first) && hasNoticed
				})
			}

			r.swap(second)
			r.await("the version behind the new symlink", func() bool { return uses(second) })
			if !source.isSlow {
				r.rewrite(third)
				r.await("the rewritten version", func() bool { return uses(third) })
			}
			require.NotContains(t, r.log.String(), secretPrefix)
		})
	}
}

func TestRotationCoversEveryFileSetting(t *testing.T) {
	var covered strings.Builder
	for _, source := range credentialSources() {
		covered.WriteString(" " + source.settings)
	}
	others := []string{"kafka.properties-file", "kafka.sasl.kerberos.config-file", "auth.policy-file"}
	for setting := range config.All() {
		if strings.HasSuffix(setting.Path, "-file") && !slices.Contains(others, setting.Path) {
			require.Contains(t, covered.String(), " "+setting.Path+"=", "add the setting to credentialSources")
		}
	}
}

// A rotation holds the files and the settings of one credentialSource.
type rotation struct {
	t        *testing.T
	source   credentialSource
	dir      string // has the layout of a Kubernetes Secret volume
	expand   func(string) string
	endpoint *recordingEndpoint
	settings *config.Settings
	log      testenv.Buffer
	logger   *slog.Logger
}

func startRotation(t *testing.T, source credentialSource, first *secretVersion) *rotation {
	t.Helper()
	root := t.TempDir()
	r := &rotation{t: t, source: source, dir: filepath.Join(root, "volume"), endpoint: startRecordingEndpoint(t)}
	r.logger = slog.New(slog.NewTextHandler(&r.log, nil))
	r.expand = strings.NewReplacer("@", r.dir, "HTTP_URL", r.endpoint.plainURL, "HTTPS_URL", r.endpoint.tlsURL).Replace
	r.swap(first)
	r.write(filepath.Join(root, "jaas.conf"), r.expand("KafkaClient { "+keytabModule+" };"))

	settings := "kafka.brokers=kafka.test:9092 " + source.settings
	switch {
	case strings.Contains(source.properties, "<"):
		settings += " kafka.properties-file=@/client.properties"
	case source.properties != "": // without a secret of its own, the file stays outside the volume and never changes
		r.write(filepath.Join(root, "client.properties"), r.expand(source.properties))
		settings += " kafka.properties-file=@/../client.properties"
	}

	var environ []string
	for pair := range strings.FieldsSeq(settings) {
		path, value, _ := strings.Cut(pair, "=")
		environ = append(environ, (&config.Setting{Path: path}).Env()+"="+r.expand(value))
	}
	for pair := range strings.FieldsSeq(source.env) {
		name, value, _ := strings.Cut(pair, "=")
		t.Setenv(name, r.expand(value))
	}
	loaded, err := config.Load(config.Sources{Environ: environ})
	require.NoError(t, err)
	r.settings = &loaded.Settings
	return r
}

func (r *rotation) await(version string, isInUse func() bool) {
	r.t.Helper()
	deadline := time.Now().Add(20 * time.Second)
	for !isInUse() {
		require.True(r.t, time.Now().Before(deadline), "%s is not in use:\n%s", version, &r.log)
		time.Sleep(time.Millisecond)
	}
}
