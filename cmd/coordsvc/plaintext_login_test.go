package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
	"github.com/coordsvc/coordsvc/kafkawire"
)

const (
	remoteBroker = "192.0.2.1:9092"
	localBroker  = "127.0.0.1:9092"
	plainLogin   = "sasl: {mechanism: PLAIN, username: app, password: hunter2}"
)

// brokerWithLogin starts a broker without TLS that accepts [plainLogin].
func brokerWithLogin(t *testing.T, n network, node int32, address string) *kafkatest.Stub {
	t.Helper()
	stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: n.memory, Node: node, Addr: address})
	stub.RequireSASL(&kafkatest.SASL{Users: map[string]string{"app": "hunter2"}})
	return stub
}

func TestSecretGoesWithoutTLSOnlyIfTheUserSaysSo(t *testing.T) {
	const (
		remote = "kafka: {brokers: '" + remoteBroker + "', "
		named  = "clusters: {b: {brokers: '" + remoteBroker + "'}}"
	)
	noLogin := testenv.File(t, "client.properties", "security.protocol=PLAINTEXT")
	onlyProtocol := testenv.File(t, "client.properties", "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN")
	token := testenv.File(t, "token", "hunter2")
	properties := testenv.File(t, "client.properties", "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.username=app\nsasl.password=hunter2")

	for name, c := range map[string]struct{ file, flags, refusal string }{
		"PLAIN":                    {remote + plainLogin + "}", "", "the PLAIN login would be sent unencrypted to " + remoteBroker},
		"OAUTHBEARER":              {remote + "sasl: {mechanism: OAUTHBEARER, token-file: '" + token + "'}}", "", "kafka.tls.enabled: false"},
		"AWS_MSK_IAM":              {remote + "sasl: {mechanism: AWS_MSK_IAM, aws: {region: eu-west-1}}}", "", "SASL_PLAINTEXT"},
		"one of two is remote":     {"kafka: {brokers: '" + localBroker + "," + remoteBroker + "', " + plainLogin + "}", "", remoteBroker},
		"custom listener name":     {"kafka: {brokers: 'INTERNAL://" + remoteBroker + "', " + plainLogin + "}", "", remoteBroker},
		"flag drops the prefix":    {"kafka: {brokers: 'SASL_SSL://k:1', " + plainLogin + "}", "--kafka-brokers=" + remoteBroker, remoteBroker},
		"named cluster":            {"kafka: {" + plainLogin + "}\n" + named, "", "clusters.b.tls.enabled: false"},
		"mapped to a remote":       {"kafka: {brokers: 'localhost:1', address-map: 'localhost:1=" + remoteBroker + "', " + plainLogin + "}", "", "unencrypted"},
		"protocol without a login": {remote + "properties-file: '" + noLogin + "', " + plainLogin + "}", "", "unencrypted"},

		"protocol, with the login elsewhere": {remote + "properties-file: '" + onlyProtocol + "', " + plainLogin + "}", "", ""},
		"setting":                            {remote + "tls: {enabled: false}, " + plainLogin + "}", "", ""},
		"setting with a comment":             {"kafka:\n  brokers: " + remoteBroker + "\n  " + plainLogin + "\n  tls:\n    enabled: false # default\n", "", ""},
		"flag":                               {remote + plainLogin + "}", "--kafka-tls-enabled=false", ""},
		"prefix":                             {"kafka: {brokers: 'SASL_PLAINTEXT://" + remoteBroker + "', " + plainLogin + "}", "", ""},
		"properties file":                    {remote + "properties-file: '" + properties + "'}", "", ""},
		"inherited setting":                  {"kafka: {tls: {enabled: false}, " + plainLogin + "}\n" + named, "", ""},
		"this machine":                       {"kafka: {brokers: '" + localBroker + "', " + plainLogin + "}", "", ""},
		"local tunnel":                       {remote + "address-map: '" + remoteBroker + "=" + localBroker + "', " + plainLogin + "}", "", ""},
		"SCRAM":                              {remote + "sasl: {mechanism: SCRAM-SHA-256, username: app, password: hunter2}}", "", ""},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, n network) {
				stub := brokerWithLogin(t, n, 1, remoteBroker)
				brokerWithLogin(t, n, 1, localBroker)
				flags := " --config=" + testenv.File(t, "file", c.file) + " " + c.flags

				for _, command := range []string{"lookup orders", "config"} {
					got := n.coordsvc(t, strings.Fields(command+flags)...)
					if c.refusal == "" {
						require.Equal(t, exitOK, got.code, got)
						continue
					}
					require.Equal(t, exitUsage, got.code, got)
					require.Contains(t, got.err, c.refusal)
					require.Zero(t, stub.Accepted())
				}
			})
		})
	}
}

func TestDiscoveredBrokerGetsASecretWithoutTLSOnlyIfTheUserSaysSo(t *testing.T) {
	for _, isAllowed := range []bool{false, true} {
		simulate(t, func(t *testing.T, n network) {
			local := brokerWithLogin(t, n, 1, localBroker)
			remote := brokerWithLogin(t, n, 2, remoteBroker)
			local.SetBrokers(local.Broker(), remote.Broker())
			remote.SetBrokers(local.Broker(), remote.Broker())
			flags := " --config=" + testenv.File(t, "file", "kafka: {brokers: '"+localBroker+"', "+plainLogin+"}")
			if isAllowed {
				flags += " --kafka-tls-enabled=false"
			}

			got := n.coordsvc(t, strings.Fields("lookup orders"+flags)...)
			require.Equal(t, exitOK, got.code, got)

			got = n.coordsvc(t, strings.Fields("brokers"+flags)...)
			t.Log(got)
			require.Equal(t, !isAllowed, strings.Contains(got.out+got.err, "kafka.tls.enabled: false"), got)
			require.Equal(t, isAllowed, remote.Count(kafkawire.APIKeySaslAuthenticate) > 0)
		})
	}
}

func TestSavedSettingsAllowUnencryptedLoginsOnlyIfTheOriginalDid(t *testing.T) {
	const login = " --kafka-sasl-mechanism=PLAIN --kafka-sasl-username=app --kafka-sasl-password-file="
	for prefix, want := range map[string]int{"": exitUsage, "SASL_PLAINTEXT://": exitOK} {
		flags := " --kafka-brokers=" + prefix + remoteBroker + login + testenv.File(t, "password", "hunter2")
		saved := commandLine{args: strings.Fields("config -o yaml" + flags)}.run(t)
		require.Equal(t, want, saved.code, saved)

		got := commandLine{args: []string{"config", "--config=" + testenv.File(t, "file", saved.out)}}.run(t)
		require.Equal(t, want, got.code, got)
	}
}
