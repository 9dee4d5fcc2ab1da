package main

import (
	"bufio"
	"cmp"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/term"
	"google.golang.org/protobuf/proto"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/suggestions"
)

func isTerminal(stream any) bool {
	file, ok := stream.(*os.File)
	return ok && term.IsTerminal(int(file.Fd()))
}

// A style adds color to text for terminals, unless the user sets NO_COLOR (https://no-color.org) or TERM=dumb.
type style struct{ colors bool }

func styleFor(w io.Writer, environ []string) style {
	return style{isTerminal(w) && allowsColor(environ)}
}

func allowsColor(environ []string) bool {
	return !isSet(environ, "NO_COLOR") && !isSet(environ, "TERM=dumb")
}

// isSet reports whether the named environment variable has a non-empty value. If name has the form NAME=VALUE, it reports
// whether the variable has exactly that value.
func isSet(environ []string, name string) bool {
	return slices.ContainsFunc(environ, func(variable string) bool {
		return variable == name || strings.HasPrefix(variable, name+"=") && len(variable) > len(name)+1
	})
}

func (s style) faint(text string) string { return s.paint("2", text) }
func (s style) red(text string) string   { return s.paint("31", text) }

func (s style) paint(code, text string) string {
	if !s.colors {
		return text
	}
	return "\x1b[" + code + "m" + text + "\x1b[0m"
}

// printf is like fmt.Fprintf, but escapes each string argument with displayText, so that an argument can't inject a line
// break or a tab. Use it for all text that comes from Kafka, a service or the user.
func printf(w io.Writer, format string, args ...any) {
	for i, arg := range args {
		if text, ok := arg.(string); ok {
			args[i] = displayText(text)
		}
	}
	fmt.Fprintf(w, format, args...)
}

// displayText escapes unprintable characters, which could otherwise move the terminal's cursor or reverse the text
// direction. Text that displayText or displayKey has already escaped is returned unchanged.
func displayText(text string) string {
	unprintable := func(r rune) bool { return !unicode.IsPrint(r) }
	if utf8.ValidString(text) && !strings.ContainsFunc(text, unprintable) {
		return text
	}
	quoted := strconv.Quote(text)
	return strings.ReplaceAll(quoted[1:len(quoted)-1], `\"`, `"`)
}

// displayKey quotes a key if it is empty, begins or ends with white space, or contains unprintable characters.
func displayKey(key string) string {
	if key == "" || strings.TrimSpace(key) != key || strings.ContainsFunc(key, unsafeRune) {
		return strconv.Quote(key)
	}
	return key
}

func unsafeRune(r rune) bool { return r == unicode.ReplacementChar || !unicode.IsPrint(r) }

// printCommand prints a shell command for the user to copy. It prints nothing if the command contains unprintable
// characters, because escaping them would change what the command does.
func printCommand(w io.Writer, command string) {
	if command != "" && !strings.ContainsFunc(command, unsafeRune) {
		fmt.Fprintln(w, "\n    "+command)
	}
}

// once is the set of texts that a command has printed and shouldn't repeat.
type once map[string]bool

// first returns text if it has not seen that text before, and otherwise "".
func (printed once) first(text string) string {
	if printed[text] {
		return ""
	}

	printed[text] = true
	return text
}

// printParagraph prints a blank line, followed by the given lines. It prints nothing if lines is nil.
func printParagraph(w io.Writer, lines []string) {
	if lines != nil {
		fmt.Fprintln(w)
	}
	for _, line := range lines {
		printf(w, "%s\n", line)
	}
}

func printProblems(w io.Writer, prefix string, problems []*coordsvcv1.AddressProblem) {
	printed := once{}
	for _, problem := range problems {
		printf(w, "problem: %s\n", strings.TrimSpace(prefix+problem.GetMessage()+" "+printed.first(problem.GetAdvice())))
	}
}

func printWarning(w io.Writer, warning string) {
	if warning != "" {
		printf(w, "warning: %s\n", warning)
	}
}

// warnOnce returns a function that prints warnings to w, but skips a warning that is the same as the previous one.
func warnOnce(w io.Writer) func(string) {
	last := ""
	return func(warning string) {
		if warning != "" && warning != last {
			printWarning(w, warning)
			last = warning
		}
	}
}

// printList prints a response in the format that -o selects. The first callback returns the lines for "-o name", and the
// second prints the output for "-o table". For these two, it first turns the suggestions in resp's texts into flags.
// The table callback needn't check its writes, because the buffer keeps the first error and printList reports it.
func (inv *invocation) printList(format string, resp proto.Message, names func() []string, table func(io.Writer)) error {
	if format != "json" {
		suggestions.Reword(resp, wordsFor)
		inv.hint.noteSuggestions(suggestionsToPrint(resp))
	}

	out := bufio.NewWriterSize(inv.out, 64<<10) // so that many small writes are cheap
	var err error
	switch format {
	case "json":
		err = printJSON(out, resp)
	case "name":
		atTerminal := isTerminal(inv.out)
		for _, name := range names() {
			if atTerminal { // quote only for people; a program that reads the output needs the exact name
				name = displayKey(name)
			}
			fmt.Fprintln(out, name)
		}
	default:
		table(out)
	}
	if err := cmp.Or(err, out.Flush()); err != nil {
		return outputFailure(err)
	}
	return nil
}

// suggestionsToPrint returns the suggestions in a response, except for those in the errors of explained keys, because
// explain prints a key's explanation instead of its error.
func suggestionsToPrint(resp proto.Message) (list []*coordsvcv1.Suggestion) {
	explained, ok := resp.(*coordsvcv1.FindCoordinatorsResponse)
	if !ok {
		return suggestions.Of(resp)
	}

	for _, result := range explained.GetResults() {
		list = append(list, result.GetExplanation().GetSuggestions()...)
	}
	return list
}

// countText formats a count. If the count may be too low, it returns "15+" instead of "15", and "-" instead of "0".
func countText(n uint32, tooLow bool) string {
	switch {
	case !tooLow:
		return fmt.Sprint(n)
	case n == 0:
		return none
	default:
		return fmt.Sprintf("%d+", n)
	}
}
