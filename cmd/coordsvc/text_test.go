package main

import (
	"bytes"
	"context"
	"encoding/json"
	"html"
	"io"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/kong"
	"github.com/grpc-ecosystem/grpc-gateway/v2/runtime"
	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/status"

	"github.com/coordsvc/coordsvc/internal/app"
	"github.com/coordsvc/coordsvc/internal/console"
	gateway "github.com/coordsvc/coordsvc/internal/gateway/coordsvc/v1"
	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
)

// TestTextStaysText checks that the CLI and the console escape control characters, and that their JSON output keeps the
// original values. It fills the responses' string fields with such characters by reflection, so it also covers fields
// added later.
func TestTextStaysText(t *testing.T) {
	t.Parallel()
	t.Run("terminal", func(t *testing.T) {
		c := newTextCheck(t)
		mux := runtime.NewServeMux(runtime.WithErrorHandler(writeStatus))
		require.NoError(t, gateway.RegisterCoordinatorServiceHandlerServer(t.Context(), mux, c.api))
		service := httptest.NewServer(mux)
		defer service.Close()

		for _, words := range allClientCommands(t) {
			c.repeat(testenv.Size[uint64](8, 24), func() { c.checkCommand(words, service.URL) })
		}

		c.requireShown("Broker.release", "Broker.sasl_mechanism", "Cluster.cluster_id", "LookupError.message", "Member.host",
			"CoordinatedKey.state", "KeyPartition.topic", "AffectedTopic.topic", "IsWholeResponse.warnings", "Gap.cause", "Status.message")
	})

	t.Run("console", func(t *testing.T) {
		c := newTextCheck(t)
		pages := console.New(c.api, console.Config{MaxKeys: 10, DefaultTimeout: time.Minute, MaxTimeout: time.Minute, Logger: slog.Default()})

		for screen, queries := range consoleQueries {
			for _, query := range queries {
				c.repeat(80, func() { c.checkPage(pages, screen+"?"+query) })
			}
		}

		c.requireShown("Broker.rack", "Broker.release", "Broker.host", "BrokerError.advice", "Cluster.name", "Member.host", "Explanation.command",
			"CoordinatedKey.state", "AffectedTopic.topic", "Gap.cause", "Status.message", "FieldViolation.description", "caller")
	})
}

// writeStatus writes an error response. It replaces grpc-gateway's default handler, which would copy the message, including
// its control characters, into an HTTP header.
func writeStatus(_ context.Context, _ *runtime.ServeMux, m runtime.Marshaler, w http.ResponseWriter, _ *http.Request, err error) {
	w.WriteHeader(runtime.HTTPStatusFromCode(status.Code(err)))
	_ = m.NewEncoder(w).Encode(status.Convert(err).Proto())
}

// allClientCommands returns command lines for all commands that can query a coordsvc server with --server. Each command
// appears once per output format, and once more with --wait if it has that flag.
func allClientCommands(t *testing.T) (questions [][]string) {
	arguments := map[string][]string{"key": {"orders", "payments"}, "broker": {"1"}}
	for _, command := range kong.Must(newCLI()).Model.Children {
		flags := map[string]*kong.Flag{}
		for _, flag := range command.Flags {
			flags[flag.Name] = flag
		}
		if flags["server"] == nil || command.Name == "config" { // config makes no call
			continue
		}

		words := []string{command.Name}
		for _, positional := range command.Positional {
			require.Contains(t, arguments, positional.Name)
			words = append(words, arguments[positional.Name]...)
		}

		for _, format := range flags["output"].EnumSlice() {
			questions = append(questions, append(slices.Clone(words), "--output="+format))
		}
		if flags["wait"] != nil {
			questions = append(questions, append(words, "--wait=1h"))
		}
	}
	return questions
}

// consoleQueries lists the query strings to test for each console page. The test fails if a page links to a page that is
// missing here.
var consoleQueries = map[string][]string{
	"lookup":     {"", "keys=orders", "keys=orders&keys=payments"},
	"explain":    {"key=orders"},
	"brokers":    {""},
	"partitions": {""},
	"ok-to-stop": {"nodeIds=1"},
	"keys":       {""},
}

// A textCheck checks that outputs contain no unescaped control characters, and records which response fields they display.
type textCheck struct {
	t     *testing.T
	api   *unsafeTextAPI
	shown []string
	json  int // the number of generated strings found in JSON output
}

func newTextCheck(t *testing.T) *textCheck { return &textCheck{t: t, api: new(unsafeTextAPI)} }

// repeat calls the function several times, each time with different random responses from the fake API. The seeds are
// fixed, so failures are reproducible.
func (c *textCheck) repeat(times uint64, ask func()) {
	for seed := range times {
		c.api.random = rand.New(rand.NewPCG(seed, 0))
		c.api.odd = unsafeCharacters + strings.Repeat(lineBreak, int(seed%2))
		ask()
	}
}

// A cancelingBuffer collects a command's output, and cancels the command at the first write. Otherwise watch and --wait
// would keep running.
type cancelingBuffer struct {
	text bytes.Buffer
	end  context.CancelFunc
}

func (b *cancelingBuffer) Write(p []byte) (int, error) {
	b.end()
	return b.text.Write(p)
}

func (c *textCheck) checkCommand(words []string, server string) {
	ctx, end := context.WithCancel(c.t.Context())
	defer end()
	out := &cancelingBuffer{end: end}
	stderr := &cancelingBuffer{end: end}
	run(ctx, append([]string{"coordsvc"}, words...), streams{strings.NewReader(""), out, stderr}, []string{"COORDSVC_SERVER=" + server}, app.Network{})
	line := strings.Join(words, " ")
	c.checkPlainText(line, stderr.text.String())
	switch {
	case strings.HasSuffix(line, "--output=json"):
		c.checkJSON(line, out.text.String())
	case line == "keys --output=name": // this format prints the keys unescaped if the output is a pipe
		for key := range strings.Lines(out.text.String()) {
			require.Contains(c.t, key, c.api.odd)
		}
	default:
		c.checkPlainText(line, out.text.String())
	}
}

var (
	copiedJSON = regexp.MustCompile(`(?s)JSON</summary><pre[^>]*>(.*?)</pre>`)
	commandBox = regexp.MustCompile(`(?s)<div class="command">.*?</pre>`)
	screenLink = regexp.MustCompile(`<a href="([a-z-]+)[?"]`)
)

func (c *textCheck) checkPage(pages http.Handler, path string) {
	path += "&cluster=" + url.QueryEscape(c.api.text("Cluster.name", 0))
	recorder := httptest.NewRecorder()
	pages.ServeHTTP(recorder, httptest.NewRequest(http.MethodGet, "/console/"+path, nil))
	page := recorder.Body.String()
	require.NotContains(c.t, page, "Internal error", path)
	for _, link := range screenLink.FindAllStringSubmatch(page, -1) {
		require.Contains(c.t, consoleQueries, link[1])
	}
	for _, copied := range copiedJSON.FindAllStringSubmatch(page, -1) {
		c.checkJSON(path, html.UnescapeString(copied[1]))
	}
	page = copiedJSON.ReplaceAllString(page, "")
	page = commandBox.ReplaceAllStringFunc(page, func(box string) string { return strings.ReplaceAll(box, "\n", "") }) // line breaks are allowed here, between commands
	c.checkPlainText(path, html.UnescapeString(page))
}

var (
	// unescapedControlChar matches a control character that was printed without escaping. Tables turn an unescaped tab into
	// spaces, which would hide it. So the test data has a tilde on each side of the tab, and the pattern also matches two
	// tildes with only whitespace between them.
	unescapedControlChar = regexp.MustCompile(`[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]|~\s+~`)
	fieldMark            = regexp.MustCompile(`F(\d+)F[^%]`) // matches a field's marker, unless it is part of an escaped URL
)

func (c *textCheck) requireNoRawText(where, output string) {
	for line := range strings.SplitSeq(strings.ReplaceAll(output, lineBreak, "~ ~"), "\n") {
		if strings.ContainsFunc(line, func(r rune) bool { return r < ' ' || r >= '~' }) { // a quick check first, because the regular expression is slow
			require.False(c.t, unescapedControlChar.MatchString(line), "%s: %q", where, line)
		}
	}
}

func (c *textCheck) checkPlainText(where, output string) {
	c.requireNoRawText(where, output)
	for _, mark := range fieldMark.FindAllStringSubmatch(output, -1) {
		index, _ := strconv.Atoi(mark[1])
		c.shown = append(c.shown, c.api.fields[index])
	}
}

func (c *textCheck) checkJSON(where, output string) {
	c.requireNoRawText(where, output)
	decoder := json.NewDecoder(strings.NewReader(output))
	for {
		token, err := decoder.Token()
		if err == io.EOF {
			return
		}
		require.NoError(c.t, err, where)
		if text, _ := token.(string); fieldMark.MatchString(text) {
			require.Contains(c.t, text, c.api.odd, where)
			c.json++
		}
	}
}

// requireShown checks that the given fields appeared in the output, and that some JSON output was checked too. Otherwise
// the test could pass without printing anything.
func (c *textCheck) requireShown(fields ...string) {
	slices.Sort(c.shown)
	require.Subset(c.t, slices.Compact(c.shown), fields)
	require.Positive(c.t, c.json)
}
