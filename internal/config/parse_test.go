package config

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Each of these ways to write a value is accepted, and means the same in a flag, an environment variable and the file.
func TestFlagsEnvVarsAndYAMLAcceptTheSameSpellingsOfAValue(t *testing.T) {
	for _, c := range []struct {
		path   string
		values []string
		want   string // the value as the command "coordsvc config" prints it
	}{
		{"log.level", []string{"info", "INFO", "Info", " info ", `"info"`, "'INFO'", "info\r\n"}, "info"},
		{"log.level", []string{"warn", "WARNING"}, "warn"},
		{"log.format", []string{"json", "JSON"}, "json"},
		{"kafka.client-id", []string{"billing", "billing\n"}, "billing"},
		{"kafka.client-id", []string{`"billing"`}, `"billing"`},
		{"kafka.discover-brokers", []string{"false", "False", "FALSE", "no", "off", "0", `"false"`}, "false"},
		{"kafka.discover-brokers", []string{"true", "YES", "on", "1"}, "true"},
		{"kafka.dial-timeout", []string{"30s", "30 s", "30S", "30 sec", "30 seconds", "PT30S", "0.5 min", "30000ms"}, "30s"},
		{"kafka.dial-timeout", []string{"1m30s", "1m 30s", "1 min 30 sec", "PT1M30S", "1.5 minutes"}, "1m30s"},
		{"pool.max-lifetime", []string{"1d", "1 day", "24 hrs", "24h"}, "24h"},
		{"limits.max-message-bytes", []string{"8MiB", "8Mi", "8 mib", "8388608"}, "8MiB"},
		{"limits.max-waiting-keys", []string{"2000000", "2_000_000", "2e+06", " 2000000 "}, "2000000"},
		{"tracing.sample-ratio", []string{"0.1", "10%", ".1", "10 %"}, "0.1"},
		{"auth.token-file", []string{"/etc/tokens", `"/etc/tokens"`, "/etc/tokens "}, "/etc/tokens"},
		{"http.address", []string{":8888", "8888", " :8888 "}, "localhost:8888"},
		{"http.address", []string{"0.0.0.0:8888", "*:8888"}, "0.0.0.0:8888"},
		{"tracing.endpoint", []string{"http://otel:4318", "http://otel:4318\n", `"http://otel:4318"`}, "http://otel:4318"},
		{"kafka.brokers", []string{
			"a:1,b:2", "a:1, b:2,", "a:1 b:2", "a:1;b:2", "a:1\nb:2\n", "a:1,,b:2", ",a:1,b:2", `"a:1,b:2"`, `"a:1","b:2"`, `["a:1", "b:2"]`,
			"PLAINTEXT://a:1,PLAINTEXT://b:2", "plaintext://a:1/,b:2", "INTERNAL://a:1,INTERNAL://b:2",
		}, "a:1,b:2"},
		{"kafka.brokers", []string{"[::1]:1,[::2]:2,", "[::1]:1 [::2]:2"}, "[::1]:1,[::2]:2"},
	} {
		s := find(table, c.path)
		for _, value := range c.values {
			quoted, err := json.Marshal(value) // a JSON string is also a valid YAML string
			require.NoError(t, err)
			require.True(t, s.Limit.OneOf != nil || schemaAccepts(s, value), "the schema refuses %s %q", c.path, value)

			group, name := c.path[:len(s.Section())], c.path[len(s.Section())+1:]
			for source, sources := range map[string]Sources{
				"flag":        {Flags: parseFlags(t, "--"+s.Flag()+"="+value)},
				"environment": {Environ: []string{s.Env() + "=" + value}},
				"file":        {File: writeFile(t, fmt.Sprintf("%s:\n  %s: %s\n", group, name, quoted))},
			} {
				loaded, err := Load(sources)
				require.NoError(t, err, "%s %s %q", source, c.path, value)
				require.Equal(t, c.want, s.format(&loaded.Settings), "%s %s %q", source, c.path, value)
			}
		}
	}
}

// schemaAccepts reports whether the text matches the setting's regular expressions in the JSON schema.
func schemaAccepts(s *Setting, text string) bool {
	form := s.schema()
	if shared, ok := forms()[s.Type()].(object); ok {
		form = shared
	}
	if s.Type() == "duration" {
		form = form["anyOf"].([]any)[0].(object)
	}
	pattern, ok := form["pattern"].(string)
	if !ok {
		return true
	}
	quotes := form["allOf"].([]any)[0].(object)["pattern"].(string)
	return regexp.MustCompile(pattern).MatchString(text) && regexp.MustCompile(quotes).MatchString(text)
}

// The JSON schema's patterns and Load must agree on which of these numbers, sizes, durations and booleans are well formed.
func TestJSONSchemaAndParserAgreeOnWhichValuesAreWellFormed(t *testing.T) {
	for path, values := range map[string][]string{
		"http.docs":                {"true", "No", " off ", `"yes"`, "'0'", "maybe", "", `"no`, `"no'`, `'"no"'`, `""no""`, "2", "tr ue"},
		"lookup.max-keys":          {"5000", "10_000", "1e3", `"5000"`, " 7 ", "2.5", "1,000", "many", "", `"5`, "5 0"},
		"tracing.sample-ratio":     {"0.5", ".5", "50%", "50 %", "1e-2", `'0.5'`, "half", "", "0,5", "%"},
		"shutdown.drain-timeout":   {"35s", ".5s", "1m30s", "1 min 30 sec", "PT30S", "500 milliseconds", "500 msec", `"35s"`, "35", "", "s", "5 apples", "35 s!", `"35s`, "1..5s"},
		"shutdown.drain-delay":     {"0", " 0 ", "0s", "00", "5"},
		"limits.max-message-bytes": {"8MiB", "8 mi", "1.5 MiB", "8388608", "8_388_608", `"8MiB"`, "8MB", "", "MiB", "8 apples", `'8MiB`},
	} {
		s := find(table, path)
		for _, value := range values {
			err := s.assign(new(Settings), raw{text: value})
			require.Equal(t, err == nil, schemaAccepts(s, value), "%s %q: %v", path, value, err)
		}
	}
}

// Load must keep quotes and spaces at either end of a name, scope or secret, because they may be part of the value. A
// trailing newline is still removed.
func TestFreeTextSettingsKeepTheirQuotesAndSpaces(t *testing.T) {
	for _, path := range []string{
		"kafka.client-id", "kafka.sasl.username", "kafka.sasl.password",
		"kafka.sasl.oauth.client-id", "kafka.sasl.oauth.client-secret", "kafka.sasl.oauth.scope", "kafka.sasl.oauth.audience",
	} {
		s := find(table, path)
		for _, want := range []string{`"a"`, `'a'`, " a ", `" a`, `a "b"`} {
			for _, end := range []string{"", "\n", "\r\n"} {
				var settings Settings
				require.NoError(t, s.assign(&settings, raw{text: want + end}), "%s %q", path, want+end)
				require.Equal(t, want, s.format(&settings), "%s %q", path, want+end)
			}
		}
	}
}

// An entry of kafka.brokers is split at commas. An entry of auth.oidc.audience is free text, so it keeps its commas and
// quotes. Both lists drop empty entries.
func TestYAMLListEntriesAreSplitAtCommasForBrokersButNotForOIDCAudiences(t *testing.T) {
	loaded, err := Load(Sources{File: writeFile(t, `
kafka:
  brokers:
    - "a:1, b:2"
    -
    - c:3
auth: {oidc: {issuer: "https://a", audience: ["a,b", "", '"c"']}}
`)})
	require.NoError(t, err)
	require.Equal(t, []string{"a:1", "b:2", "c:3"}, loaded.Kafka.Brokers)
	require.Equal(t, []string{"a,b", `"c"`}, loaded.Auth.OIDC.Audience)
}

// A prefix such as SSL:// in a broker address turns TLS on or off. It must not contradict the TLS and SASL settings.
func TestProtocolInABrokerAddressMustAgreeWithTheTLSAndSASLSettings(t *testing.T) {
	const scram = "COORDSVC_KAFKA_SASL_MECHANISM=scram-sha-512 COORDSVC_KAFKA_SASL_USERNAME=a COORDSVC_KAFKA_SASL_PASSWORD=b "
	for environ, want := range map[string]struct {
		tls  bool
		says string
	}{
		"COORDSVC_KAFKA_BROKERS=PLAINTEXT://a:1":                                            {},
		"COORDSVC_KAFKA_BROKERS=SSL://a:1":                                                  {tls: true},
		"COORDSVC_KAFKA_BROKERS=ssl://a:1 COORDSVC_KAFKA_TLS_CA_FILE=f":                     {tls: true},
		"COORDSVC_KAFKA_BROKERS=SSL://a:1 COORDSVC_KAFKA_TLS_ENABLED=true":                  {tls: true},
		"COORDSVC_KAFKA_BROKERS=EXTERNAL://a:1 COORDSVC_KAFKA_TLS_ENABLED=true":             {tls: true},
		scram + "COORDSVC_KAFKA_BROKERS=SASL_SSL://a:1":                                     {tls: true},
		scram + "COORDSVC_KAFKA_BROKERS=SASL_PLAINTEXT://a:1":                               {},
		scram + "COORDSVC_KAFKA_BROKERS=SASL_SSL://a:1 COORDSVC_KAFKA_TLS_ENABLED=off":      {says: "the protocol SASL_SSL contradicts kafka.tls.enabled, which is false (environment COORDSVC_KAFKA_TLS_ENABLED)"},
		scram + "COORDSVC_KAFKA_BROKERS=SASL_PLAINTEXT://a:1 COORDSVC_KAFKA_TLS_ENABLED=on": {says: "the protocol SASL_PLAINTEXT contradicts kafka.tls.enabled, which is true (environment COORDSVC_KAFKA_TLS_ENABLED)"},
		scram + "COORDSVC_KAFKA_BROKERS=SSL://a:1":                                          {says: "the protocol SSL contradicts kafka.sasl.mechanism, which is SCRAM-SHA-512 (environment COORDSVC_KAFKA_SASL_MECHANISM)"},
		"COORDSVC_KAFKA_BROKERS=SASL_SSL://a:1":                                             {says: "the protocol SASL_SSL needs kafka.sasl.mechanism, which is not set"},
		"COORDSVC_KAFKA_BROKERS=PLAINTEXT://a:1,SSL://b:2":                                  {says: "the addresses belong to two listeners, PLAINTEXT and SSL; give the addresses of one listener"},
		"COORDSVC_KAFKA_BROKERS=INTERNAL://a:1,EXTERNAL://b:2":                              {says: "two listeners, INTERNAL and EXTERNAL"},
	} {
		loaded, err := Load(Sources{Environ: strings.Fields(environ)})
		if want.says != "" {
			require.ErrorContains(t, err, "kafka.brokers (environment COORDSVC_KAFKA_BROKERS): ", environ)
			require.ErrorContains(t, err, want.says, environ)
			continue
		}

		require.NoError(t, err, environ)
		require.Equal(t, []string{"a:1"}, loaded.Kafka.Brokers, environ)
		require.Equal(t, want.tls, loaded.Kafka.TLS.Enabled, environ)
	}

	loaded, err := Load(Sources{Environ: []string{"COORDSVC_KAFKA_BROKERS=SSL://a:1"}})
	require.NoError(t, err)
	require.Equal(t, "environment COORDSVC_KAFKA_BROKERS", loaded.Origin("kafka.tls.enabled").String())
}

func TestACommaInASubjectNeverMakesTheServiceAcceptEverySubject(t *testing.T) {
	_, err := Load(Sources{Flags: parseFlags(t, "--auth-oidc-subjects=O=Shop,*")})
	require.ErrorContains(t, err, "the lone * would accept every subject")
}
