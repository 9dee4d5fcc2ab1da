package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/suggestions"
	"github.com/coordsvc/coordsvc/internal/text/english"
	"github.com/coordsvc/coordsvc/internal/text/keytext"
	"github.com/coordsvc/coordsvc/internal/text/shell"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// A printer prints the results of a lookup as they arrive. Its methods return no errors, because it writes to a
// bufio.Writer, whose Flush reports the first write error.
type printer interface {
	results(results []*coordsvcv1.CoordinatorResult)
	warning(text string)
	end(failed int)
	suggestedCommand() bool // reports whether end has told the user to run a coordsvc command
}

// A jsonPrinter writes the results for all keys as one FindCoordinators response, in the JSON format of the REST API, but
// without the field "hint". It streams the results instead of keeping them in memory.
type jsonPrinter struct {
	w       io.Writer
	started bool
	warned  *string
}

func (p *jsonPrinter) results(results []*coordsvcv1.CoordinatorResult) {
	for _, result := range results {
		separator := ","
		if !p.started {
			separator = `{"results":[`
			p.started = true
		}
		fmt.Fprintf(p.w, "%s%s", separator, mustJSON(result))
	}
}

func (p *jsonPrinter) warning(text string) { p.warned = &text }

func (p *jsonPrinter) end(failed int) {
	fmt.Fprintf(p.w, `],"failed":%d`, failed)
	if p.warned != nil {
		text, _ := json.Marshal(*p.warned) // marshaling a string can't fail
		fmt.Fprintf(p.w, `,"warning":%s`, keytext.EscapeJSON(text))
	}
	fmt.Fprintln(p.w, "}")
}

func (*jsonPrinter) suggestedCommand() bool { return false }

// tablePrinter writes one line per key, the number of keys per broker, and what to do about failed keys.
type tablePrinter struct {
	w       io.Writer
	style   style
	keyType coordsvcv1.KeyType

	keyWidth int // the width of the key column so far; 0 until the header is printed
	keys     int
	perNode  map[broker]int
	failures []*coordsvcv1.CoordinatorResult // the first failed result for each error reason
	warnings []*coordsvcv1.CoordinatorResult // the first result with a warning for each coordinator

	hasCommand bool // the output suggests a coordsvc command
}

type broker struct {
	id      int32
	address string
}

func (b broker) String() string { return fmt.Sprintf("%s (%d)", displayText(b.address), b.id) }

// maxKeyWidth limits the width of the key column, so that one long key doesn't push every coordinator off the screen.
const maxKeyWidth = 60

func (p *tablePrinter) results(results []*coordsvcv1.CoordinatorResult) {
	first := p.keyWidth == 0
	p.keys += len(results)
	p.keyWidth = max(p.keyWidth, len("KEY"))
	for _, result := range results {
		p.keyWidth = max(p.keyWidth, min(utf8.RuneCountInString(displayKey(result.GetKey())), maxKeyWidth))
	}
	if first {
		fmt.Fprintln(p.w, p.style.faint(fmt.Sprintf("%-*s  COORDINATOR", p.keyWidth, "KEY")))
		p.perNode = make(map[broker]int)
	}
	for _, result := range results {
		fmt.Fprintf(p.w, "%-*s  %s\n", p.keyWidth, displayKey(result.GetKey()), p.outcome(result))
	}
}

// warning does nothing, because the warning has already been printed to standard error.
func (*tablePrinter) warning(string) {}

func (p *tablePrinter) outcome(result *coordsvcv1.CoordinatorResult) string {
	if failure := result.GetError(); failure != nil {
		sameReason := func(r *coordsvcv1.CoordinatorResult) bool { return r.GetError().GetReason() == failure.GetReason() }
		if !slices.ContainsFunc(p.failures, sameReason) {
			p.failures = append(p.failures, result)
		}
		return p.style.red(displayText(failure.GetReason()))
	}
	coordinator := result.GetCoordinator()
	b := broker{coordinator.GetNodeId(), net.JoinHostPort(coordinator.GetHost(), strconv.Itoa(int(coordinator.GetPort())))}
	p.perNode[b]++
	if result.GetWarning() == "" {
		return b.String()
	}
	sameBroker := func(r *coordsvcv1.CoordinatorResult) bool { return r.GetCoordinator().GetNodeId() == b.id }
	if !slices.ContainsFunc(p.warnings, sameBroker) {
		p.warnings = append(p.warnings, result)
	}
	return b.String() + "  " + p.style.red("unreachable")
}

func (p *tablePrinter) end(failed int) {
	if p.keys > 1 {
		p.printCounts(failed)
	}
	for _, result := range p.failures {
		advice, hasCommand := p.advice(result)
		fmt.Fprintf(p.w, "\n%s: %s\n", p.style.red(displayText(result.GetError().GetReason())), advice)
		p.hasCommand = p.hasCommand || hasCommand
	}
	for _, result := range p.warnings {
		fmt.Fprintf(p.w, "\n%s %s\n%s\n", p.style.red("Warning:"), displayText(result.GetWarning()), pointToExplain(p.keyType, result.GetKey()))
		p.hasCommand = true
	}
}

func (p *tablePrinter) suggestedCommand() bool { return p.hasCommand }

// explainableErrors are the errors for which "coordsvc explain" can find the cause or the fix.
var explainableErrors = []kafkawire.ErrorCode{
	kafkawire.ErrCoordinatorNotAvailable, kafkawire.ErrCoordinatorLoadInProgress, kafkawire.ErrNotCoordinator,
	kafkawire.ErrGroupAuthorizationFailed, kafkawire.ErrTransactionalIDAuthorizationFailed,
}

// advice returns the text to print for a failed key: a pointer to "coordsvc explain" if that command can help, and
// otherwise the error's own message.
func (p *tablePrinter) advice(result *coordsvcv1.CoordinatorResult) (text string, hasCommand bool) {
	failure := result.GetError()
	if slices.ContainsFunc(explainableErrors, func(code kafkawire.ErrorCode) bool { return code.Name() == failure.GetReason() }) {
		return pointToExplain(p.keyType, result.GetKey()), true
	}
	withFlags := suggestions.Replacer(failure.GetSuggestions(), wordsFor)
	return displayText(withFlags(failure.GetMessage())), slices.ContainsFunc(failure.GetSuggestions(), isCommand)
}

// pointToExplain returns a sentence that tells the user to run "coordsvc explain" for the key.
func pointToExplain(t coordsvcv1.KeyType, key string) string {
	words := []string{"coordsvc", "explain"}
	if t == coordsvcv1.KeyType_TRANSACTION || t == coordsvcv1.KeyType_SHARE {
		words = append(words, "-t", strings.ToLower(t.String()))
	}
	switch {
	case len(key) > maxKeyWidth, key == "-", strings.ContainsFunc(key, unsafeRune):
		words = append(words, "KEY")
	case strings.HasPrefix(key, "-"):
		words = append(words, "--", key)
	default:
		words = append(words, key)
	}
	return "To find out why, run: " + shell.Line(words...)
}

func (p *tablePrinter) printCounts(failed int) {
	type row struct{ count, name string }
	rows := []row{{"KEYS", "BROKER"}}
	for _, b := range slices.SortedFunc(maps.Keys(p.perNode), func(a, b broker) int {
		return cmp.Or(cmp.Compare(a.id, b.id), strings.Compare(a.address, b.address))
	}) {
		rows = append(rows, row{english.Number(p.perNode[b]), b.String()})
	}
	if failed > 0 {
		rows = append(rows, row{english.Number(failed), p.style.red("failed")})
	}

	width := 0
	for _, r := range rows {
		width = max(width, len(r.count))
	}

	fmt.Fprintln(p.w)
	for i, r := range rows {
		line := fmt.Sprintf("%*s  %s", width, r.count, r.name)
		if i == 0 {
			line = p.style.faint(line)
		}
		fmt.Fprintln(p.w, line)
	}
}

func newPrinter(format string, t coordsvcv1.KeyType, w io.Writer, s style) printer {
	if format == "json" {
		return &jsonPrinter{w: w}
	}
	return &tablePrinter{w: w, style: s, keyType: t}
}
