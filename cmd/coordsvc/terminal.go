package main

import (
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"unicode"

	"golang.org/x/term"
	"google.golang.org/protobuf/proto"

	"github.com/coordsvc/coordsvc/internal/apicodec"
)

func isTerminal(stream any) bool {
	file, ok := stream.(*os.File)
	return ok && term.IsTerminal(int(file.Fd()))
}

// style colors text for terminals, unless the user sets NO_COLOR (https://no-color.org).
type style struct{ colors bool }

func styleFor(w io.Writer, environ []string) style {
	return style{isTerminal(w) && !isSet(environ, "NO_COLOR") && !isSet(environ, "TERM=dumb")}
}

// isSet reports whether a variable is not empty. For NAME=VALUE, it reports whether the variable
// has this value.
func isSet(environ []string, name string) bool {
	for _, variable := range environ {
		if variable == name || strings.HasPrefix(variable, name+"=") && len(variable) > len(name)+1 {
			return true
		}
	}
	return false
}

func (s style) faint(text string) string { return s.paint("2", text) }
func (s style) red(text string) string   { return s.paint("31", text) }

func (s style) paint(code, text string) string {
	if !s.colors {
		return text
	}
	return "\x1b[" + code + "m" + text + "\x1b[0m"
}

// displayText escapes the characters that could move the cursor or change the direction of
// writing. Use it for all text from outside.
func displayText(text string) string {
	if !strings.ContainsFunc(text, unsafeRune) {
		return text
	}
	quoted := strconv.Quote(text)
	return strings.ReplaceAll(quoted[1:len(quoted)-1], `\"`, `"`)
}

// displayKey quotes a key if its start or end would be invisible.
func displayKey(key string) string {
	if key == "" || strings.TrimSpace(key) != key || strings.ContainsFunc(key, unsafeRune) {
		return strconv.Quote(key)
	}
	return key
}

func unsafeRune(r rune) bool { return r == unicode.ReplacementChar || !unicode.IsPrint(r) }

func printNotSeen(w io.Writer, notSeen []string) {
	for _, what := range notSeen {
		fmt.Fprintln(w, "not seen: "+displayText(what))
	}
}

func printJSON(w io.Writer, m proto.Message) error {
	text, err := apicodec.MarshalJSON(m)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(w, "%s\n", text)
	return err
}
