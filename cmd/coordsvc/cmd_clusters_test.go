package main

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// twoClusters writes a settings file with two clusters: "Prod-EU" is up, and "gone" is unreachable. It returns the
// environment variables that make coordsvc find the file.
func (n network) twoClusters(t *testing.T) []string {
	t.Helper()
	folder := t.TempDir()
	require.NoError(t, os.Mkdir(filepath.Join(folder, "coordsvc"), 0o700))
	text := fmt.Sprintf("kafka: {client-id: ops}\nclusters:\n  Prod-EU: {brokers: '%s'}\n  gone: {brokers: '127.0.0.1:1', client-id: other}\n",
		n.fakeBrokers(t))
	require.NoError(t, os.WriteFile(filepath.Join(folder, "coordsvc", "config.yaml"), []byte(text), 0o600))
	return []string{"XDG_CONFIG_HOME=" + folder}
}

func TestCLIListsAndSelectsNamedClusters(t *testing.T) {
	simulate(t, func(t *testing.T, n network) {
		env := n.twoClusters(t)

		for _, c := range []struct {
			args     string
			code     int
			out, err string // regular expressions
		}{
			{"clusters --names", exitOK, `^Prod-EU\ngone\n$`, "^$"},
			{"clusters --timeout 5s", exitFailed, `(?m)^Prod-EU +up +kfake +-\ngone +down +- +BROKER_UNREACHABLE: 127.0.0.1:1: `, "^$"},
			{"clusters --cluster prod-eu -o json", exitOK, `^{"clusters":\[{"name":"Prod-EU","clusterId":"kfake","reachable":true,"lastResponse":"`, "^$"},
			{"lookup --cluster prod-eu orders", exitOK, "(?m)^orders +127.0.0.1:", "^$"},
			{"lookup orders", exitUsage, "^$", "^coordsvc: --cluster: the settings have several clusters; choose one of them: Prod-EU, gone\n$"},
			{"lookup --cluster prod orders", exitUsage, "^$", `^coordsvc: --cluster: there is no cluster "prod"; the settings have Prod-EU, gone\n$`},
			{"lookup --cluster gone --bootstrap-server b:1 orders", exitUsage, "^$", "^coordsvc: --kafka-brokers can't be combined with the cluster gone from the settings file; give --kafka-brokers without --cluster\n$"},
			{"brokers --cluster gone --timeout 5s", exitUnreachable, "127.0.0.1:1 +down", "^$"},
		} {
			got := commandLine{network: n, args: strings.Fields(c.args), env: env}.run(t)
			require.Equal(t, c.code, got.code, c.args)
			require.Regexp(t, c.out, got.out, c.args)
			require.Regexp(t, c.err, got.err, c.args)
		}
	})
}

func TestServerAnswersLookupsForOneClusterWhileAnotherIsDown(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, n network) {
		file := filepath.Join(strings.TrimPrefix(n.twoClusters(t)[0], "XDG_CONFIG_HOME="), "coordsvc", "config.yaml")
		b := n.start(t, "serve", "--config", file, "--grpc-address=127.0.0.1:0", "--http-address=127.0.0.1:0", "--admin-address=127.0.0.1:0",
			"--shutdown-drain-delay=0s", "--log-format=json")
		rest := b.waitFor(t, `"protocol":"REST","address":"([^"]+)"`)[1]
		admin := b.waitFor(t, `"protocol":"admin","address":"([^"]+)"`)[1]
		b.waitFor(t, `"msg":"reached Kafka; ready for lookups","cluster":"Prod-EU","brokers":3`)

		for _, c := range []struct {
			url    string
			status int
			says   string
		}{
			{rest + "/v1/coordinators/GROUP/orders?cluster=prod-eu", http.StatusOK, `"key":"orders","coordinator":`},
			{rest + "/v1/coordinators/GROUP/orders?cluster=gone&timeout=1s", http.StatusServiceUnavailable, "cluster gone: group"},
			{rest + "/v1/coordinators/GROUP/orders", http.StatusBadRequest, "the clusters are Prod-EU, gone"},
			{rest + "/v1/clusters", http.StatusOK, `{"name":"Prod-EU","clusterId":"kfake","reachable":true,`},
			{admin + "/readyz", http.StatusOK, "ready"},
			{admin + "/readyz?cluster=gone", http.StatusServiceUnavailable, "no broker of the cluster gone"},
			{admin + "/metrics", http.StatusOK, `coordsvc_brokers{cluster="gone",reachable="false"} 1`},
			{admin + "/configz", http.StatusOK, `"clusters.gone.client-id"`},
		} {
			status, body := n.get(t, "http://"+c.url)
			require.Equal(t, c.status, status, "%s: %s", c.url, body)
			require.Contains(t, body, c.says, c.url)
		}

		require.Equal(t, exitOK, b.end(t), b.err.String())
	})
}

func TestErrorForAMissingCAFileIncludesTheClusterName(t *testing.T) {
	file := filepath.Join(t.TempDir(), "coordsvc.yaml")
	require.NoError(t, os.WriteFile(file, []byte("clusters:\n  eu:\n    brokers: 'a:1'\n    tls:\n      enabled: true\n      ca-file: /missing\n"), 0o600))
	for _, command := range []string{"serve", "config"} {
		got := coordsvc(t, command, "--config", file)
		require.Equal(t, exitUsage, got.code)
		require.Contains(t, got.err, "coordsvc: clusters.eu.tls.ca-file (file "+file+":6): ", command)
	}
}
