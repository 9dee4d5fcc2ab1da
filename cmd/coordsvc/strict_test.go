package main

import (
	"fmt"
	"html"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestChecksAreStrictUnlessTheCallerSaysOtherwise(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, n network) {
		s := n.startStage(t, "hidden-topic")
		s.serve(t, "--admin-key-partitions-interval=0s")

		for _, run := range []func(*testing.T, ...string) outcome{s.run, s.runViaService} {
			for _, command := range [][]string{{"ok-to-stop", "2"}, {"is-whole"}} {
				strict := run(t, command...)
				require.Equal(t, exitFailed, strict.code, strict)
				require.Regexp(t, `Grant coordsvc DESCRIBE on TOPIC \*.* --no-strict`, strict.out)
				require.Equal(t, strict.out, run(t, append(command, "--strict")...).out)

				lenient := run(t, append(command, "--no-strict")...)
				require.Equal(t, exitOK, lenient.code, lenient)
				require.Contains(t, lenient.out, "1 topic hidden by ACLs")
			}
		}

		for path, good := range map[string]string{"/v1/brokers:okToStop?nodeIds=2": `"SAFE"`, "/v1/cluster:isWhole?": `"whole":true`} {
			_, strict := n.get(t, s.url+path)
			require.NotContains(t, strict, good)
			_, lenient := n.get(t, s.url+path+"&strict=false")
			require.Contains(t, lenient, good)

			response := httptest.NewRecorder()
			n.proxyTo(t, s.url).ServeHTTP(response, httptest.NewRequestWithContext(t.Context(), http.MethodGet, path, nil))
			require.Equal(t, "all", response.Header().Get("Coordsvc-Strict"), "without it, the commands refuse a strict pass")
		}
	})
}

// A service that doesn't know the field strict checks only Kafka's internal topics, and it rejects unknown fields.
func TestChecksFailIfTheServiceDoesNotKnowStrict(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, n network) {
		server := n.fakeServer(t, func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Query().Has("strict") {
				http.Error(w, errorBody("UNKNOWN_FIELD", "strict"), http.StatusBadRequest)
				return
			}
			fmt.Fprint(w, `{"verdict":"SAFE","whole":true}`)
		})

		for _, command := range []string{"ok-to-stop 2", "is-whole"} {
			for _, flags := range []string{"", "--no-strict", "-o json", "--wait=1h --stable-for=0s"} {
				got := commandLine{network: n, args: strings.Fields(command + " --server=" + server + " " + flags)}.run(t)
				require.Equal(t, exitUsage, got.code, "%s %s: %v", command, flags, got)
				require.Contains(t, got.err, "is too old")
				require.Empty(t, got.out, "a script must not read SAFE")
			}
		}
	})
}

func TestStrictChecksPassOnlyIfTheServiceSaysThatItIsStrict(t *testing.T) {
	t.Parallel()
	const gap = `"notChecked":[{"kind":"PARTITION_COUNT","missingAcl":{"operation":"DESCRIBE"}}]`

	simulate(t, func(t *testing.T, n network) {
		for _, c := range []struct {
			command, fields           string
			withHeader, withoutHeader int
		}{
			{"ok-to-stop 2", `"verdict":"SAFE"`, exitOK, exitUsage},
			{"ok-to-stop 2", `"verdict":"SAFE",` + gap, exitOK, exitUsage},
			{"ok-to-stop 2 --no-strict", `"verdict":"SAFE",` + gap, exitOK, exitOK},
			{"ok-to-stop 2", `"verdict":"NOT_SAFE"`, exitFailed, exitFailed},
			{"is-whole", `"whole":true`, exitOK, exitUsage},
			{"is-whole", `"whole":true,` + gap, exitOK, exitUsage},
			{"is-whole --no-strict", `"whole":true,` + gap, exitOK, exitOK},
			{"is-whole", gap, exitFailed, exitFailed},
		} {
			current := n.serverRespondingWith(t, http.StatusOK, "{"+c.fields+"}")
			old := n.fakeServer(t, func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Del("Coordsvc-Strict")
				fmt.Fprint(w, "{"+c.fields+"}")
			})

			for server, code := range map[string]int{current: c.withHeader, old: c.withoutHeader} {
				for _, flags := range []string{"", "-o json", "--wait=1h --stable-for=0s"} {
					got := commandLine{network: n, args: strings.Fields(c.command + " --server=" + server + " " + flags)}.run(t)
					require.Equal(t, code, got.code, "%s %s with %s: %v", c.command, flags, c.fields, got)
					if code == exitUsage {
						require.Contains(t, got.err, "is too old for a strict check")
						require.Empty(t, got.out, "a script must not read SAFE")
					}
				}
			}
		}
	})
}

func TestTerminalAndConsoleNameAllPermissionsAtOnce(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, n network) {
		s := n.startStage(t, "hidden")
		s.serve(t, "--admin-key-partitions-interval=0s")

		for _, output := range []string{s.run(t, "ok-to-stop", "2").err, s.run(t, "is-whole").err, s.page(t, "ok-to-stop?nodeIds=2"), s.page(t, "")} {
			output = html.UnescapeString(output)
			for _, grant := range []string{"--topic __consumer_offsets", "DescribeConfigs --topic '*'", "--group '*'", "--transactional-id '*'"} {
				require.Contains(t, output, grant)
			}
			require.Contains(t, output, "allow.everyone.if.no.acl.found")
		}
	})
}
