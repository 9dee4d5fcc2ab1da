package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/console/consoletest"
	"github.com/coordsvc/coordsvc/internal/democluster"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
)

func (n network) fakeServer(t *testing.T, handle http.HandlerFunc) string {
	t.Helper()
	server := &httptest.Server{Listener: n.listen(t), Config: &http.Server{Handler: handle}}
	server.Start()
	t.Cleanup(server.Close)
	return server.URL
}

func (n network) serverRespondingWith(t *testing.T, code int, body string) string {
	t.Helper()
	return n.fakeServer(t, func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(code)
		fmt.Fprint(w, body)
	})
}

func (n network) proxyTo(t *testing.T, address string) http.Handler {
	t.Helper()
	target, err := url.Parse(address)
	require.NoError(t, err)
	transport := &http.Transport{DialContext: n.Dial}
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.Transport = transport
	t.Cleanup(transport.CloseIdleConnections)
	return testenv.BufferRequests(proxy)
}

// startService starts a healthy cluster and a service, and returns the service's REST and gRPC addresses as host:port.
func (n network) startService(t *testing.T, flags ...string) (rest, grpc string) {
	t.Helper()
	b := n.start(t, append([]string{"serve", n.startStage(t, "staging").brokers,
		"--grpc-address=127.0.0.1:0", "--http-address=127.0.0.1:0", "--admin-address=127.0.0.1:0", "--shutdown-drain-delay=0s"}, flags...)...)
	t.Cleanup(func() { b.end(t) })
	return b.waitFor(t, `protocol=REST address=(\S+)`)[1], b.waitFor(t, `protocol=gRPC address=(\S+)`)[1]
}

func errorBody(reason, field string) string {
	const detail = `{"@type":"type.googleapis.com/google.rpc.`
	return `{"code":3,"message":"no","details":[` + detail + `ErrorInfo","domain":"coordsvc","reason":"` + reason + `"},` +
		detail + `BadRequest","fieldViolations":[{"field":"` + field + `"}]}]}`
}

func TestCLIPrintsAOneLineErrorIfACallToTheServiceFails(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, n network) {
		ca := kafkatest.NewAuthority(t, "platform")
		own, client := ca.Issue("coordsvc", "127.0.0.1"), ca.Issue("operator")
		caFile := testenv.File(t, "file", string(ca.PEM))
		withTLS := []string{"--tls-enabled", "--tls-cert-file", testenv.File(t, "file", string(own.CertPEM)), "--tls-key-file", testenv.File(t, "file", string(own.KeyPEM))}
		secure, secureGRPC := n.startService(t, append(withTLS, "--auth-token-file", testenv.File(t, "file", "billing:"+consoletest.Billing),
			"--auth-policy-file", testenv.File(t, "file", `rules: [{callers: ["token:billing"], prefixes: [billing-]}]`))...)
		mutual, _ := n.startService(t, append(withTLS, "--tls-client-auth=require", "--tls-client-ca-file", caFile)...)
		plain, plainGRPC := n.startService(t)

		elsewhere := n.fakeServer(t, func(http.ResponseWriter, *http.Request) { t.Error("the redirect was followed") })
		old := n.fakeServer(t, func(w http.ResponseWriter, r *http.Request) {
			switch r.URL.Path {
			case "/v1/brokers":
				fmt.Fprint(w, "{}")
			case "/v1/brokers:okToStop":
				http.Error(w, errorBody("UNKNOWN_FIELD", "strict"), http.StatusBadRequest)
			default:
				http.Error(w, errorBody("NOT_FOUND", ""), http.StatusNotFound)
			}
		})

		otherCA := testenv.File(t, "file", string(kafkatest.NewAuthority(t, "other").PEM))
		trusted := " --ca-file=" + caFile + " --server=https://"

		for _, c := range []struct {
			args, token string
			code        int
			says        string
		}{
			{"lookup billing-1" + trusted + secure, consoletest.Billing, 0, ""},
			{"lookup billing-1 --token-file=" + testenv.File(t, "file", consoletest.Billing+"\n") + trusted + secure, "wrong", 0, ""},
			{"brokers --cert-file=" + testenv.File(t, "file", string(client.CertPEM)+string(client.KeyPEM)) + trusted + mutual, "", 0, ""},
			{"brokers" + trusted + mutual, "", 3, "--cert-file"},
			{"watch k" + trusted + secure, "", 3, "needs a token; set COORDSVC_TOKEN"},
			{"is-whole --wait=1h" + trusted + secure, consoletest.OnCall, 3, "token of environment COORDSVC_TOKEN: the bearer token is not valid for this service"},
			{"keys" + trusted + secure, "billing:" + consoletest.Billing, 2, "give only the token"},
			{"keys --token-file=" + consoletest.Billing + trusted + secure, "", 2, "cannot read the token file"},
			{"explain orders" + trusted + secure, consoletest.Billing, 1, `may not look up "orders"; see the policy`},
			{"explain billing-1 orders" + trusted + secure, consoletest.Billing, 1, `may not look up 1 of the 2 keys; the first is "orders"`},
			{"watch k --ca-file=" + otherCA + " --server=https://" + secure, "", 3, "give the CA with --ca-file"},
			{"keys --server=https://" + secure, "", 3, "certificate"}, // the exact message depends on the operating system
			{"keys --server=http://" + secure, "", 3, "write https://"},
			{"keys --server=https://" + plain, "", 3, "write http:// only if the service runs without TLS"},
			{"watch k --server=http://" + plainGRPC, "", 3, "is a gRPC port"},
			{"keys" + trusted + secureGRPC, "", 3, "is a gRPC port"},
			{"keys --server=http://" + plain + "/v1", "", 3, "without /v1 or /console"},
			{"keys --cluster=eu --server=http://" + plain, "", 2, `--cluster, COORDSVC_CLUSTER or the settings file: there is no cluster "eu"`},
			{"keys -b 7 --server=http://" + plain, "", 2, "coordsvc: --broker: no running broker has the id 7"},
			{"keys -p 70 --server=http://" + plain, "", 2, "coordsvc: --partition: "},
			{"keys --server=" + plain, "", 2, "is not a URL"},
			{"keys --server=http://me:" + consoletest.Billing + "@" + plain, "", 2, "has a user or a password"},
			{"keys --server=http://" + plain + " --bootstrap-server=" + plain, "", 2, "give only one of them"},
			{"keys --server=http://" + n.freeAddress(t), "", 3, "cannot reach the service"},
			{"keys --server=" + n.serverRespondingWith(t, 200, "<html>Sign in"), "", 3, "returns an HTML page (HTTP 200 OK)"},
			{"keys --server=" + n.serverRespondingWith(t, 502, "<html>"), "", 3, "check that the service is running"},
			{"keys --server=" + n.serverRespondingWith(t, 200, `{"status":"ok"}`), "", 3, "not the API of coordsvc"},
			{"lookup k --server=" + n.serverRespondingWith(t, 200, `{}`), "", 3, "wrong number of results"},
			{"keys --server=" + n.fakeServer(t, http.RedirectHandler(elsewhere, http.StatusTemporaryRedirect).ServeHTTP), consoletest.Billing, 3, "redirects to " + elsewhere},
			{"ok-to-stop 2 --strict --server=" + old, "", 2, "--strict: the service at " + old + " is too old for this option"},
			{"is-whole --server=" + old, "", 2, "too old for this command"},
		} {
			t.Log(c.args)
			got := commandLine{network: n, args: strings.Fields(c.args), env: []string{"COORDSVC_TOKEN=" + c.token}}.run(t)
			require.Equal(t, c.code, got.code, "%s: %v", c.args, got)
			require.Contains(t, got.err, c.says)
			require.Equal(t, min(c.code, 1), strings.Count(got.err, "\n"), got.err)
			require.NotContains(t, got.err, "0123456789abcdef")
		}
	})
}

func TestCLISplitsLongKeyListsToFitTheLimitsOfAnIngress(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, n network) {
		rest, _ := n.startService(t, "--lookup-max-keys=70")
		proxy := http.StripPrefix("/kafka", n.proxyTo(t, "http://"+rest))
		ingress := n.fakeServer(t, func(w http.ResponseWriter, r *http.Request) {
			if r.ContentLength > 2000 {
				http.Error(w, "<html>", http.StatusRequestEntityTooLarge)
				return
			}
			proxy.ServeHTTP(w, r)
		})

		keys := democluster.Names(400)
		for _, command := range []string{"lookup", "explain", "watch --until-stable=1ms"} {
			got := commandLine{network: n, args: strings.Fields(command + " -o json - --server " + ingress + "/kafka/"), stdin: strings.Join(keys, "\n")}.run(t)
			require.Equal(t, exitOK, got.code, got.err)
			require.Equal(t, len(keys), strings.Count(got.out, `"coordinator":`), command)
		}
	})
}

func TestWatchAndOkToStopKeepPollingAfterATemporaryHTTP404(t *testing.T) {
	t.Parallel()
	for _, command := range []string{"watch --until-stable=1ms orders", "ok-to-stop 2 --wait=1m --stable-for=1ms"} {
		t.Run(command, func(t *testing.T) {
			t.Parallel()
			simulate(t, func(t *testing.T, n network) {
				rest, _ := n.startService(t)
				proxy := n.proxyTo(t, "http://"+rest)
				var calls atomic.Int32
				flaky := n.fakeServer(t, func(w http.ResponseWriter, r *http.Request) {
					if calls.Add(1) == 2 {
						http.NotFound(w, r) // simulate the restart: some proxies return 404 while their backend is down
						return
					}
					proxy.ServeHTTP(w, r)
				})

				got := n.coordsvc(t, append(strings.Fields(command), "--server", flaky)...)
				require.Equal(t, exitOK, got.code, got.err)
				require.Contains(t, got.out+got.err, "HTTP 404")
			})
		})
	}
}

func TestConnectionFlagsOverrideEnvVarsWhichOverrideTheConfigFile(t *testing.T) {
	const clusters = "clusters: {eu: {brokers: 'eu:1'}, us: {brokers: 'us:1'}}\n"
	for _, c := range []struct{ file, env, flags, want string }{
		{"server: http://file\ncluster: eu", "", "", `server +http://file (?s:.*)cluster +eu (?s:.*)the service \(file`},
		{"server: http://file\ncluster: eu\ntoken: secret", "SERVER=http://env", "", `token +\(not set\)(?s:.*)cluster +\(not set\)(?s:.*)the service \(environment`},
		{"", "SERVER=http://env TOKEN=secret", "--server=http://flag", `server +http://flag .*\ntoken +\S+ +environment`},
		{"", "SERVER=http://env CLUSTER=eu", "--kafka-brokers=a:1", `the brokers \(flag`},
		{"", "KAFKA_BROKERS=a:1", "--server=http://flag", `the service \(flag`},
		{"", "KAFKA_BROKERS=a:1 SERVER=http://env", "", `than environment COORDSVC_KAFKA_BROKERS`},
		{"server: http://file", "KAFKA_BROKERS=a:1", "", `the brokers \(environment`},
		{clusters + "cluster: eu", "", "", `clusters.eu.brokers +eu:1 (?s:.*)of the cluster eu`},
		{clusters + "cluster: eu", "CLUSTER=US", "", `of the cluster us`},
		{clusters, "CLUSTER=us", "--cluster=eu", `of the cluster eu`},
		{clusters, "CLUSTER=asia", "", `COORDSVC_CLUSTER: there is no cluster "asia"`},
	} {
		folder := t.TempDir()
		require.NoError(t, os.Mkdir(filepath.Join(folder, "coordsvc"), 0o700))
		require.NoError(t, os.WriteFile(filepath.Join(folder, "coordsvc", "config.yaml"), []byte(c.file), 0o600))
		env := []string{"XDG_CONFIG_HOME=" + folder}
		for variable := range strings.FieldsSeq(c.env) {
			env = append(env, "COORDSVC_"+variable)
		}

		got := commandLine{args: strings.Fields("config --terminal " + c.flags), env: env}.run(t)
		require.Regexp(t, c.want, got.out+got.err, c)
		require.NotContains(t, got.out+got.err, "secret")
	}
}

func TestConfigCommandIgnoresSettingsThatOnlyClientCommandsUse(t *testing.T) {
	args := []string{"config", "--kafka-brokers=a:1", "--config"}
	with := commandLine{args: append(args, testenv.File(t, "file", "server: http://a\ntoken-file: /missing")), env: []string{"COORDSVC_TOKEN=x", "COORDSVC_CLUSTER=eu"}}.run(t)
	require.Equal(t, coordsvc(t, append(args, testenv.File(t, "file", ""))...), with)
	require.Contains(t, coordsvc(t, append(args, testenv.File(t, "file", "token-file: tokens"))...).err, "would accept every caller; set auth.token-file")
	require.Contains(t, coordsvc(t, append(args, testenv.File(t, "file", "cert-file: a"))...).err, "the service reads tls.cert-file")
}

func TestOkToStopAcceptsBrokerIDsAsFlags(t *testing.T) {
	server := realSockets.fakeServer(t, func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, `{"verdict":"SAFE","summary":{"headline":"%s"}}`, r.URL.Query()["nodeIds"])
	})
	got := commandLine{args: strings.Fields("ok-to-stop --broker 2 -b 3 --broker=4 --server=" + server)}.run(t)
	require.Contains(t, got.out, "[2 3 4]", got)
}
