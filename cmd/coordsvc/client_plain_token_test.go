package main

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
)

// The command "config --terminal" does not connect to the server, so the hosts in the table need not exist.
func TestCLIRefusesToSendATokenUnencryptedToARemoteHost(t *testing.T) {
	kafkatest.SetProxy(t, "HTTP_PROXY", "")
	const server = "--server=http://coordsvc.example:8080"
	const token = "COORDSVC_TOKEN=hunter2"
	const refusal = "the token would be sent unencrypted to coordsvc.example:8080; use https://, or add --allow-plain-token to accept the risk\n"
	allowed := "--config=" + testenv.File(t, "file", "server: http://coordsvc.example:8080\nallow-plain-token: true")

	for _, c := range []struct{ flags, env, want string }{
		{server, token, refusal},
		{server + " --token-file=" + testenv.File(t, "file", "hunter2"), "", refusal},
		{"--server=HTTP://192.0.2.1", token, "unencrypted to 192.0.2.1;"},
		{"--server=http://localhost.example", token, "unencrypted to localhost.example;"},
		{server, "", ""},
		{"--server=https://coordsvc.example", token, ""},
		{"--server=http://LocalHost:8080", token, ""},
		{"--server=http://127.0.0.2", token, ""},
		{"--server=http://[::1]:8080", token, ""},
		{server + " --allow-plain-token", token, ""},
		{server, token + " COORDSVC_ALLOW_PLAIN_TOKEN=true", ""},
		{server, token + " COORDSVC_ALLOW_PLAIN_TOKEN=false", refusal},
		{server + " --allow-plain-token=false", token + " COORDSVC_ALLOW_PLAIN_TOKEN=true", refusal},
		{allowed, token, ""},
		{allowed + " --server=http://other.example", token, "unencrypted to other.example;"},
	} {
		got := commandLine{args: strings.Fields("config --terminal " + c.flags), env: strings.Fields(c.env)}.run(t)
		wantCode := exitOK
		if c.want != "" {
			wantCode = exitUsage
		}
		require.Equal(t, wantCode, got.code, "%v: %v", c, got)
		require.Contains(t, got.err, c.want, c)
		require.NotContains(t, got.err, "warning", c)
	}

	got := commandLine{args: []string{"keys", "--server=http://" + kafkatest.ReserveAddr(t)}, env: []string{"COORDSVC_ALLOW_PLAIN_TOKEN=perhaps"}}.run(t)
	require.Equal(t, exitUsage, got.code, got)
	require.Contains(t, got.err, "neither true nor false")
}

func TestMessagesAboutAnUnencryptedTokenMentionTheHTTPProxy(t *testing.T) {
	var calls atomic.Int32
	proxy := realSockets.fakeServer(t, func(w http.ResponseWriter, _ *http.Request) {
		calls.Add(1)
		fmt.Fprint(w, `{"whole":true}`)
	})
	kafkatest.SetProxy(t, "HTTP_PROXY", proxy)
	server := kafkatest.BehindProxy(t, "http")
	route := "unencrypted to " + strings.TrimPrefix(server, "http://") + " (through the proxy " + proxy + " in HTTP_PROXY)"

	command := commandLine{args: strings.Fields("is-whole -o json --server=" + server), env: []string{"COORDSVC_TOKEN=hunter2"}}
	got := command.run(t)
	require.Equal(t, exitUsage, got.code, got)
	require.Equal(t, 1, strings.Count(got.err, route), got.err)
	require.Zero(t, calls.Load())

	command.args = append(command.args, "--allow-plain-token")
	got = command.run(t)
	require.Equal(t, exitOK, got.code, got)
	require.Empty(t, got.err)

	simulate(t, func(t *testing.T, n network) {
		oauth := " --timeout=100ms --kafka-brokers=" + n.freeAddress(t) +
			" --kafka-sasl-mechanism=OAUTHBEARER --kafka-sasl-oauth-client-id=orders --kafka-sasl-oauth-token-endpoint-url=" + server +
			" --kafka-sasl-oauth-client-secret-file=" + testenv.File(t, "file", "hunter2")
		for _, command := range []string{"keys", "clusters"} {
			require.Contains(t, n.coordsvc(t, strings.Fields(command+oauth)...).err, route)
			got = n.coordsvc(t, strings.Fields(command+oauth+" --allow-plain-token")...)
			require.Equal(t, exitUnreachable, got.code, got)
			require.NotContains(t, got.err, "unencrypted")
		}
	})
}

// Every secret that coordsvc sends to an address from its settings follows the same rule, in commands and in the service.
func TestSecretLeavesThisMachineUnencryptedOnlyWithConsent(t *testing.T) {
	kafkatest.SetProxy(t, "HTTP_PROXY", "http://127.0.0.1:1") // Go uses it for every host but a loopback address and "localhost"
	t.Setenv("OTEL_EXPORTER_OTLP_HEADERS", "api-key=hunter2")
	const oauth = "--kafka-sasl-mechanism=OAUTHBEARER --kafka-sasl-oauth-client-id=app --kafka-sasl-oauth-client-secret=hunter2 " +
		"--kafka-sasl-oauth-token-endpoint-url="

	isExposedAt := map[string]bool{
		oauth + "http://login.example":                      true,
		oauth + "HTTP://192.0.2.1:8080":                     true,
		oauth + "http://LOCALHOST:1":                        true, // through the proxy
		oauth + "http://localhost:1":                        false,
		oauth + "http://[::1]:1":                            false,
		oauth + "https://login.example":                     false,
		"--kafka-proxy=socks5://me:hunter2@proxy.example:1": true,
		"--kafka-proxy=socks5://me:hunter2@127.0.0.1:1":     false,
		"--kafka-proxy=socks5://me@proxy.example:1":         false,
		"--kafka-proxy=socks5://proxy.example:1":            false,
		"--tracing-endpoint=http://otel.example:4318":       false, // only the traces are refused, when they are sent
	}
	consents := []struct {
		flag, variable         string
		coversLogin, coversAll bool
	}{
		{flag: "--kafka-tls-enabled"},
		{flag: "--allow-plain-token=false", variable: "COORDSVC_ALLOW_PLAIN_TOKEN=true"},
		{flag: "--kafka-tls-enabled=false", coversLogin: true},
		{flag: "--allow-plain-token", coversAll: true},
		{variable: "COORDSVC_ALLOW_PLAIN_TOKEN=true", coversAll: true},
		{flag: "--config=" + testenv.File(t, "file", "allow-plain-token: true"), coversAll: true},
	}

	for setting, isExposed := range isExposedAt {
		for _, consent := range consents {
			isRefused := isExposed && !consent.coversAll && !consent.coversLogin
			commands := []string{"config"} // it connects to nothing
			if isRefused {
				commands = append(commands, "serve", "lookup orders")
			}

			for _, command := range commands {
				simulate(t, func(t *testing.T, n network) {
					args := strings.Fields(command + " --kafka-brokers=" + n.freeAddress(t) + " " + setting + " " + consent.flag)
					got := commandLine{network: n, args: args, env: strings.Fields(consent.variable)}.run(t)

					require.Equal(t, isRefused, got.code == exitUsage, "%s: %s", args, got.err)
					require.Equal(t, isRefused, strings.Contains(got.err, "would be sent unencrypted"), "%s: %s", args, got.err)
					require.NotContains(t, got.out+got.err, "hunter2")
				})
			}
		}
	}
}
