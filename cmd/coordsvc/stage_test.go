package main

import (
	"encoding/json"
	"html"
	"net"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"github.com/coordsvc/coordsvc/internal/democluster"
)

// A stage is a simulated cluster from package democluster, and optionally a coordsvc service for it. Both run until the test
// ends.
type stage struct {
	network network
	cluster *democluster.Cluster
	brokers string // the --kafka-brokers flag with the cluster's addresses
	url     string // the URL of the REST port; set by serve
	admin   string // the URL of the admin port; set by serve
}

func (n network) startStage(t *testing.T, scene string) *stage {
	t.Helper()
	return n.startLayout(t, democluster.Scene(scene))
}

func (n network) startLayout(t *testing.T, layout democluster.Layout) *stage {
	t.Helper()
	var addrs []string // includes the brokers that are down
	for range layout.Brokers {
		addrs = append(addrs, n.freeAddress(t))
	}
	layout.Listen = func(node int32) (net.Listener, error) { return n.listenOn(addrs[node-1]) }
	layout.Reopen = n.Listen
	cluster, err := democluster.Start(layout)
	require.NoError(t, err)
	t.Cleanup(cluster.Close)
	return &stage{network: n, cluster: cluster, brokers: "--kafka-brokers=" + strings.Join(addrs, ",")}
}

func (s *stage) serve(t *testing.T, flags ...string) {
	t.Helper()
	args := []string{"serve", s.brokers, "--grpc-address=127.0.0.1:0", "--http-address=127.0.0.1:0", "--admin-address=127.0.0.1:0", "--shutdown-drain-delay=0s"}
	b := s.network.start(t, append(args, flags...)...)
	t.Cleanup(func() { require.Equal(t, exitOK, b.end(t), b.err.String()) })
	s.url = "http://" + b.waitFor(t, `protocol=REST address=(\S+)`)[1]
	s.admin = "http://" + b.waitFor(t, `protocol=admin address=(\S+)`)[1]
}

// splitArgs splits a command line at spaces. It doesn't support quoting, except that "" stands for an empty argument.
func splitArgs(command string) []string {
	return strings.Split(strings.ReplaceAll(command, `""`, ""), " ")
}

func (s *stage) run(t *testing.T, words ...string) outcome {
	t.Helper()
	return s.network.coordsvc(t, append([]string{words[0], s.brokers}, words[1:]...)...)
}

// runViaService runs a command that calls the stage's service, instead of connecting to Kafka directly.
func (s *stage) runViaService(t *testing.T, words ...string) outcome {
	t.Helper()
	return commandLine{network: s.network, args: words, env: []string{"COORDSVC_SERVER=" + s.url}}.run(t)
}

// callREST sends a GET request to the service. On success, it decodes the response into resp and returns "". Otherwise it
// returns the error's reason and cause.
func (s *stage) callREST(t *testing.T, path string, resp proto.Message) string {
	t.Helper()
	status, body := s.network.get(t, s.url+path)
	require.NotRegexp(t, ourWords(), body, "a response names a flag or a command of ours")
	if status == http.StatusOK {
		unmarshal(t, body, resp)
		return ""
	}
	var failed struct {
		Details []struct {
			Reason   string
			Metadata struct{ Cause string }
		}
	}
	require.NoError(t, json.Unmarshal([]byte(body), &failed), body)
	return strings.TrimSpace(failed.Details[0].Reason + " " + failed.Details[0].Metadata.Cause)
}

func unmarshal(t *testing.T, text string, m proto.Message) proto.Message {
	t.Helper()
	require.NoError(t, protojson.Unmarshal([]byte(text), m), text)
	return m
}

var (
	// copyAs matches the collapsed section of a console page that holds the raw API response. Tests remove that section,
	// because it could contain an expected text that the visible page lacks.
	copyAs    = regexp.MustCompile(`(?s)<details name="copy">.*?</details>`)
	inlineTag = regexp.MustCompile(`</?(span|bdi|b|a)\b[^>]*>`)
	anyTag    = regexp.MustCompile(`<[^>]*>`)
)

// page returns the text of a console page, without its HTML tags.
func (s *stage) page(t *testing.T, path string) string {
	t.Helper()
	_, page := s.network.get(t, s.url+"/console/"+path)
	return textOfPage(page)
}

func textOfPage(page string) string {
	page = anyTag.ReplaceAllString(inlineTag.ReplaceAllString(copyAs.ReplaceAllString(page, ""), ""), " ")
	return strings.Join(strings.Fields(html.UnescapeString(page)), " ")
}
