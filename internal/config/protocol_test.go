package config

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestLoginThatLosesTheTLSOfAPrefixGetsAWarning(t *testing.T) {
	const (
		login     = "sasl: {mechanism: SCRAM-SHA-512, username: u, password: p}"
		secure    = "kafka: {brokers: 'sasl_ssl://k:1', " + login + "}\n"
		named     = secure + "clusters: {b: {brokers: 'b:1'}}"
		onlyNamed = "kafka: {" + login + "}\nclusters: {b: {brokers: ['SASL_SSL://b:1']}}"
		other     = "--kafka-brokers=a:1"
	)
	properties := writeFile(t, "bootstrap.servers=b:1\nsecurity.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.username=u\nsasl.password=p")

	for name, c := range map[string]struct {
		file, flags, cluster string
		warns                bool
	}{
		"other brokers":                {secure, other, "", true},
		"custom listener name":         {secure, "--kafka-brokers=INTERNAL://a:1", "", true},
		"mechanism from a flag":        {named, "--kafka-sasl-mechanism=PLAIN", "b", true},
		"cluster's own mechanism":      {secure + "clusters: {b: {brokers: 'b:1', sasl: {mechanism: PLAIN}}}", "", "b", true},
		"inherited prefix is replaced": {named, "--kafka-brokers=SASL_PLAINTEXT://a:1", "b", true},
		"login of a named cluster":     {onlyNamed, other, "", true},

		"prefix is in force":        {secure, "", "", false},
		"prefix is inherited":       {named, "", "b", false},
		"TLS is turned on":          {secure, other + " --kafka-tls-enabled", "", false},
		"TLS is turned off":         {secure, other + " --kafka-tls-enabled=false", "", false},
		"plaintext prefix":          {secure, "--kafka-brokers=SASL_PLAINTEXT://a:1", "", false},
		"plaintext properties file": {secure + "clusters: {b: {properties-file: '" + properties + "'}}", "", "b", false},
		"no prefix":                 {"kafka: {brokers: 'k:1', " + login + "}", other, "", false},
		"no login":                  {"kafka: {brokers: 'SSL://k:1'}", other, "", false},
	} {
		t.Run(name, func(t *testing.T) {
			loaded, err := Load(Sources{File: writeFile(t, c.file), Flags: parseFlags(t, table, strings.Fields(c.flags)...)})
			require.NoError(t, err)
			if !c.warns {
				require.Empty(t, loaded.Warnings)
				return
			}

			require.Len(t, loaded.Warnings, 1)
			require.Contains(t, loaded.Warnings[0], "set "+pathIn(c.cluster, "kafka.tls.enabled")+" to true")
			cluster, err := loaded.Select(c.cluster)
			require.NoError(t, err)
			require.False(t, cluster.Kafka.TLS.Enabled, "the settings must keep their meaning")
		})
	}
}
