package config

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSettingsAreReportedByTheirNamesInThePropertiesOrJAASFile(t *testing.T) {
	const kerberos = `com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true keyTab="/k" principal="app";`
	stores := writeProperties(t, "SASL_SSL", "ssl.keystore.location=/k.p12\nssl.truststore.location=/t.p12\nssl.protocol=TLSv1.2\n")
	librdkafka := writeProperties(t, "SASL_SSL", "ssl.certificate.location=/c.pem\nssl.key.location=/k.pem\nssl.ca.location=/ca.pem\n")
	withKeytab := writeFile(t, "bootstrap.servers=a:1\nsecurity.protocol=SASL_PLAINTEXT\nsasl.jaas.config="+kerberos)
	jaas := writeFile(t, "KafkaClient { "+kerberos+" };")

	for name, c := range map[string]struct {
		settings string
		want     map[string]string
	}{
		"stores": {"kafka: {properties-file: " + stores + "}", map[string]string{
			"kafka.tls.cert-file":   "the properties file's ssl.keystore.location",
			"kafka.tls.ca-file":     "the properties file's ssl.truststore.location",
			"kafka.tls.version":     "the properties file's ssl.protocol",
			"kafka.brokers":         "the properties file's bootstrap.servers",
			"kafka.sasl.*":          "the properties file's sasl.*",
			"kafka.tls.enabled":     "kafka.tls.enabled",
			"kafka.tls.server-name": "kafka.tls.server-name",
			"kafka.brokers.test:1":  "kafka.brokers.test:1",
		}},
		"overridden": {"kafka: {properties-file: " + stores + ", tls: {ca-file: /own.pem}, sasl: {username: bob, password: b}}", map[string]string{
			"kafka.tls.cert-file": "the properties file's ssl.keystore.location",
			"kafka.tls.ca-file":   "kafka.tls.ca-file",
			"kafka.sasl.*":        "kafka.sasl.*",
		}},
		"named cluster": {"kafka: {properties-file: " + stores + "}\nclusters: {eu: {properties-file: " + librdkafka + "}}", map[string]string{
			"kafka.tls.cert-file": "the properties file's ssl.certificate.location",
			"kafka.tls.version":   "clusters.eu.tls.version",
		}},
		"keytab": {"kafka: {properties-file: " + withKeytab + "}", map[string]string{
			kerberosKeytab:    "the properties file's option keyTab",
			kerberosPrincipal: "the properties file's option principal",
		}},
		"JAAS file": {"kafka: {brokers: 'a:1', sasl: {jaas-file: " + jaas + "}}", map[string]string{
			kerberosKeytab: "the JAAS file's option keyTab",
			"kafka.sasl.*": "kafka.sasl.*",
		}},
	} {
		t.Run(name, func(t *testing.T) {
			loaded, err := Load(Sources{File: writeFile(t, c.settings)})
			require.NoError(t, err)
			clusters := loaded.Clusters()
			last := clusters[len(clusters)-1]

			for path, want := range c.want {
				require.Equal(t, want, last.WrittenNames(path))
				require.Equal(t, want, last.WrittenNames(want), "a second call must not change the text")
			}
		})
	}
}
