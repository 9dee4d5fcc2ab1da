package main

import (
	"fmt"
	"html"
	"net/http"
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

// A proxy may pass on only the response headers that it knows, so the result must depend on the body alone.
func TestChecksNeedNoResponseHeader(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, n network) {
		for _, c := range []struct {
			command, body string
			code          int
		}{
			{"ok-to-stop 2", `{"verdict":"SAFE"}`, exitOK},
			{"ok-to-stop 2", `{"verdict":"NOT_SAFE"}`, exitFailed},
			{"is-whole", `{"whole":true}`, exitOK},
			{"is-whole", `{"whole":false}`, exitFailed},
		} {
			server := n.serverRespondingWith(t, http.StatusOK, c.body)
			got := n.coordsvc(t, strings.Fields(c.command+" --server="+server)...)
			require.Equal(t, c.code, got.code, "%s with %s: %v", c.command, c.body, got)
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
