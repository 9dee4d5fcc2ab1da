package main

import (
	"bytes"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/alecthomas/kong"
)

// sameFlagsHint leaves out the values of the flags, because they can be secret.
const sameFlagsHint = "hint: run each suggested coordsvc command with the same flags for the cluster and the login as this one"

// withSameFlagsHint returns streams that add sameFlagsHint to standard error when the output first suggests a coordsvc
// command. Without the flags, that command would silently ask the cluster of a variable or of the personal settings file.
// If no flag chose the cluster or the login, withSameFlagsHint returns std.
//
// Commands are suggested in tables, warnings, errors and progress lines, so the streams are the one place that sees them
// all, and that sees only those that were printed.
func withSameFlagsHint(std streams, parsed *kong.Context) streams {
	needsFlags := takesTarget(parsed.Selected()) && slices.ContainsFunc(parsed.Path, choosesTarget)
	if !needsFlags {
		return std
	}

	hint := &flagsHint{w: std.err, commands: commandPattern(parsed.Model)}
	return streams{
		in:  std.in,
		out: &hintingWriter{stream: std.out, hint: hint},
		err: &hintingWriter{stream: std.err, hint: hint},
	}
}

// takesTarget reports whether a command has the [targetFlags].
func takesTarget(command *kong.Node) bool {
	return slices.ContainsFunc(command.Flags, func(f *kong.Flag) bool { return f.Name == "server" })
}

// choosesTarget reports whether a part of the command line is --config, one of the [targetFlags], or the flag of a setting
// in the section "kafka".
func choosesTarget(given *kong.Path) bool {
	flag := given.Flag
	if flag == nil {
		return false
	}
	return flag.Tag.Has("shared") || strings.HasPrefix(flag.Name, "kafka-")
}

// commandPattern returns a pattern for the start of each command that takes a target. Its group matches a --help after
// the command's name.
func commandPattern(app *kong.Application) *regexp.Regexp {
	var names []string
	for _, command := range app.Children {
		if takesTarget(command) {
			names = append(names, command.Name)
		}
	}
	return regexp.MustCompile(`coordsvc (?:` + strings.Join(names, "|") + `)\b( --help)?`)
}

// A flagsHint prints sameFlagsHint at most once. Standard output and standard error share it.
type flagsHint struct {
	w        io.Writer
	commands *regexp.Regexp
	once     sync.Once
}

// isNeededFor reports whether text suggests a command that needs the flags. Showing a command's help doesn't.
func (h *flagsHint) isNeededFor(text []byte) bool {
	connects := func(match [][]byte) bool { return match[1] == nil }
	return slices.ContainsFunc(h.commands.FindAllSubmatch(text, -1), connects)
}

func (h *flagsHint) show() {
	h.once.Do(func() { fmt.Fprintln(h.w, sameFlagsHint) })
}

// A hintingWriter passes all output on unchanged, and prints the hint after a suggested command. It doesn't wait for the
// program to exit, because watch can run for hours.
type hintingWriter struct {
	stream io.Writer
	hint   *flagsHint

	mu         sync.Mutex // the logger writes from several goroutines
	tail       []byte     // the end of the output so far, because a buffer can split a command between two writes
	hasCommand bool
}

// tailBytes is longer than "coordsvc" together with the name of any command.
const tailBytes = 32

// Write implements io.Writer.
func (w *hintingWriter) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()

	n, err := w.stream.Write(p)
	text := slices.Concat(w.tail, p[:n])
	w.tail = text[max(0, len(text)-tailBytes):]
	w.hasCommand = w.hasCommand || w.hint.isNeededFor(text)

	endsLine := bytes.HasSuffix(text, []byte("\n")) // on a terminal, the hint must not land inside a line
	if w.hasCommand && endsLine {
		w.hint.show()
	}
	return n, err
}
