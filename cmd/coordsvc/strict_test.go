package main

import (
	"fmt"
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
			require.Equal(t, "all", response.Header().Get("Coordsvc-Strict"), "without it, the commands distrust a pass with gaps")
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

func TestStrictChecksFailIfTheServicePassesDespiteAMissingACL(t *testing.T) {
	t.Parallel()
	const (
		acl          = `,"missingAcl":{"operation":"DESCRIBE"}}]`
		count        = `"notChecked":[{"kind":"PARTITION_COUNT"` + acl
		deniedTopics = `"notChecked":[{"kind":"TOPICS","fact":"topics that a DENY ACL may hide"` + acl
		zooKeeper    = `"notChecked":[{"kind":"TOPIC_SETTINGS","fact":"whether ZooKeeper is up"` + acl
		safe         = `"verdict":"SAFE",`
		whole        = `"whole":true,`
	)

	simulate(t, func(t *testing.T, n network) {
		for _, c := range []struct {
			command, fields string
			code            int
		}{
			{"ok-to-stop 2", safe + count, exitUsage},
			{"ok-to-stop 2 --ignore-quorum", safe + count, exitUsage},
			{"ok-to-stop 2 --no-strict", safe + count, exitOK},
			{"ok-to-stop 2", `"verdict":"NOT_SAFE",` + count, exitFailed},
			{"ok-to-stop 2", safe + `"notChecked":[{"kind":"PARTITION_COUNT"}]`, exitOK},
			{"ok-to-stop 2", safe + deniedTopics, exitUsage},
			{"ok-to-stop 2 --ignore-quorum", safe + deniedTopics, exitUsage},
			{"ok-to-stop 2", safe + `"notChecked":[{"kind":"KEYS"` + acl, exitOK},
			{"is-whole", whole + deniedTopics, exitUsage},
			{"is-whole", whole + `"notChecked":[{"kind":"MIN_IN_SYNC"` + acl, exitUsage},
			{"is-whole", whole + count, exitUsage},
			{"is-whole --no-strict", whole + count, exitOK},
			{"is-whole", count, exitFailed},
			{"is-whole", whole + zooKeeper, exitUsage},
		} {
			server := n.serverRespondingWith(t, http.StatusOK, "{"+c.fields+"}")
			for _, flags := range []string{"", "-o json", "--wait=1h --stable-for=0s"} {
				got := commandLine{network: n, args: strings.Fields(c.command + " --server=" + server + " " + flags)}.run(t)
				require.Equal(t, c.code, got.code, "%s %s with %s: %v", c.command, flags, c.fields, got)
				if c.code == exitUsage {
					require.Contains(t, got.err, "is too old for a strict check")
					require.Empty(t, got.out, "a script must not read SAFE")
				}
			}

			if c.code == exitUsage { // a service that is strict in all checks has decided that the gap doesn't matter
				current := n.fakeServer(t, func(w http.ResponseWriter, _ *http.Request) {
					w.Header().Set("Coordsvc-Strict", "all")
					fmt.Fprint(w, "{"+c.fields+"}")
				})
				got := commandLine{network: n, args: strings.Fields(c.command + " --server=" + current)}.run(t)
				require.Equal(t, exitOK, got.code, "%s with %s: %v", c.command, c.fields, got)
			}
		}
	})
}
