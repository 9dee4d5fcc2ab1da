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

	// With OAuth, a command fetches a token before it logs in to Kafka. Here the fetch uses plain HTTP, through the proxy in
	// HTTP_PROXY. The command must warn that the token is unencrypted, and the warning must mention this proxy.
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

func TestCommandsWarnAboutLostTLSOnlyForTheClustersThatTheyUse(t *testing.T) {
	simulate(t, func(t *testing.T, n network) {
		const settings = "kafka: {brokers: 'SASL_SSL://%[1]s', sasl: {username: u, password: p}}\nclusters: {b: {brokers: '%[1]s'}}"
		address := n.freeAddress(t)
		flags := " --kafka-sasl-mechanism=SCRAM-SHA-512 --config=" + testenv.File(t, "file", fmt.Sprintf(settings, address))

		for command, want := range map[string]int{
			"lookup orders --cluster=b":                1,
			"lookup orders --kafka-brokers=" + address: 1,
			"clusters":                      1,
			"config":                        1,
			"config --terminal --cluster=b": 1,
			"lookup orders":                 0,
			"lookup orders --cluster=b --server=http://" + address: 0,
		} {
			got := n.coordsvc(t, strings.Fields(command+flags)...)
			require.Equal(t, want, strings.Count(got.err, "TLS is off, because"), "%s: %s", command, got.err)
		}
	})
}
