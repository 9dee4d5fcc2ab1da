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

	gateway "github.com/coordsvc/coordsvc/api/gen/coordsvc/v1"
	"github.com/coordsvc/coordsvc/internal/app"
	"github.com/coordsvc/coordsvc/internal/console"
	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
)

// TestTextStaysText puts odd characters into every string of every response, also of fields that are
// added later. No command and no screen may write them as they are, and JSON must keep its values.
func TestTextStaysText(t *testing.T) {
	t.Parallel()
	t.Run("terminal", func(t *testing.T) {
		c := newTextCheck(t)
		mux := runtime.NewServeMux(runtime.WithErrorHandler(writeStatus))
		require.NoError(t, gateway.RegisterCoordinatorServiceHandlerServer(t.Context(), mux, c.api))
		service := httptest.NewServer(mux)
		defer service.Close()
		for _, words := range allQuestions(t) {
			c.repeat(testenv.Size[uint64](8, 24), func() { c.command(words, service.URL) })
		}
		c.requireShown("Broker.release", "Broker.sasl_mechanism", "Cluster.cluster_id", "LookupError.message", "Member.host",
			"CoordinatedKey.state", "KeyPartition.topic", "AffectedTopic.topic", "IsWholeResponse.warnings", "Gap.cause", "Status.message")
	})
	t.Run("console", func(t *testing.T) {
		c := newTextCheck(t)
		pages := console.New(c.api, console.Config{MaxKeys: 10, DefaultTimeout: time.Minute, MaxTimeout: time.Minute, Logger: slog.Default()})
		for screen, queries := range consoleQuestions {
			for _, query := range queries {
				c.repeat(60, func() { c.page(pages, screen+"?"+query) })
			}
		}
		c.requireShown("Broker.rack", "Broker.release", "Broker.host", "BrokerError.advice", "Cluster.name", "Member.host", "Explanation.command",
			"CoordinatedKey.state", "AffectedTopic.topic", "Gap.cause", "Status.message", "FieldViolation.description", "caller")
	})
}

// writeStatus replaces the handler of the gateway, which copies the message into a header.
func writeStatus(_ context.Context, _ *runtime.ServeMux, m runtime.Marshaler, w http.ResponseWriter, _ *http.Request, err error) {
	w.WriteHeader(runtime.HTTPStatusFromCode(status.Code(err)))
	_ = m.NewEncoder(w).Encode(status.Convert(err).Proto())
}

// allQuestions returns each command that asks a service, once for each of its formats.
func allQuestions(t *testing.T) (questions [][]string) {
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

// consoleQuestions has queries for each screen. The test fails if a page links to a screen that is missing here.
var consoleQuestions = map[string][]string{
	"lookup":     {"", "keys=orders", "keys=orders&keys=payments"},
	"explain":    {"key=orders"},
	"brokers":    {""},
	"ok-to-stop": {"nodeIds=1"},
	"keys":       {""},
}

// A textCheck checks outputs, and notes the fields that they show to people.
type textCheck struct {
	t     *testing.T
	api   *oddAPI
	shown []string
	json  int // number of odd strings in JSON
}

func newTextCheck(t *testing.T) *textCheck { return &textCheck{t: t, api: new(oddAPI)} }

// repeat calls ask with other responses each time. They are the same in each run of the test.
func (c *textCheck) repeat(times uint64, ask func()) {
	for seed := range times {
		c.api.random = rand.New(rand.NewPCG(seed, 0))
		c.api.odd = oddCharacters + strings.Repeat(lineBreak, int(seed%2))
		ask()
	}
}

// An endingBuffer ends a command at its first output, because watch and --wait would continue.
type endingBuffer struct {
	text bytes.Buffer
	end  context.CancelFunc
}

func (b *endingBuffer) Write(p []byte) (int, error) {
	b.end()
	return b.text.Write(p)
}

func (c *textCheck) command(words []string, server string) {
	ctx, end := context.WithCancel(c.t.Context())
	defer end()
	out := &endingBuffer{end: end}
	stderr := &endingBuffer{end: end}
	run(ctx, append([]string{"coordsvc"}, words...), streams{strings.NewReader(""), out, stderr}, []string{"COORDSVC_SERVER=" + server}, app.Network{})
	line := strings.Join(words, " ")
	c.forPeople(line, stderr.text.String())
	switch {
	case strings.HasSuffix(line, "--output=json"):
		c.asJSON(line, out.text.String())
	case line == "keys --output=name": // a pipe gets the keys themselves
		for key := range strings.Lines(out.text.String()) {
			require.Contains(c.t, key, c.api.odd)
		}
	default:
		c.forPeople(line, out.text.String())
	}
}

var (
	copiedJSON = regexp.MustCompile(`(?s)JSON</summary><pre[^>]*>(.*?)</pre>`)
	commandBox = regexp.MustCompile(`(?s)<div class="command">.*?</pre>`)
	screenLink = regexp.MustCompile(`<a href="([a-z-]+)[?"]`)
)

func (c *textCheck) page(pages http.Handler, path string) {
	path += "&cluster=" + url.QueryEscape(c.api.text("Cluster.name", 0))
	recorder := httptest.NewRecorder()
	pages.ServeHTTP(recorder, httptest.NewRequest(http.MethodGet, "/console/"+path, nil))
	page := recorder.Body.String()
	require.NotContains(c.t, page, "Internal error", path)
	for _, link := range screenLink.FindAllStringSubmatch(page, -1) {
		require.Contains(c.t, consoleQuestions, link[1])
	}
	for _, copied := range copiedJSON.FindAllStringSubmatch(page, -1) {
		c.asJSON(path, html.UnescapeString(copied[1]))
	}
	page = copiedJSON.ReplaceAllString(page, "")
	page = commandBox.ReplaceAllStringFunc(page, func(box string) string { return strings.ReplaceAll(box, "\n", "") }) // it may have several commands
	c.forPeople(path, html.UnescapeString(page))
}

var (
	// rawText matches an odd character in a line. Tables turn a tab into blanks.
	rawText   = regexp.MustCompile(`[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]|~\s+~`)
	fieldMark = regexp.MustCompile(`F(\d+)F[^%]`) // not in a URL
)

func (c *textCheck) requireNoRawText(where, output string) {
	for line := range strings.SplitSeq(strings.ReplaceAll(output, lineBreak, "~ ~"), "\n") {
		if strings.ContainsFunc(line, func(r rune) bool { return r < ' ' || r >= '~' }) { // the pattern is slow
			require.False(c.t, rawText.MatchString(line), "%s: %q", where, line)
		}
	}
}

func (c *textCheck) forPeople(where, output string) {
	c.requireNoRawText(where, output)
	for _, mark := range fieldMark.FindAllStringSubmatch(output, -1) {
		index, _ := strconv.Atoi(mark[1])
		c.shown = append(c.shown, c.api.fields[index])
	}
}

func (c *textCheck) asJSON(where, output string) {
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

// requireShown proves that the responses reach the outputs, with some fields of each one.
func (c *textCheck) requireShown(fields ...string) {
	slices.Sort(c.shown)
	require.Subset(c.t, slices.Compact(c.shown), fields)
	require.Positive(c.t, c.json)
}
