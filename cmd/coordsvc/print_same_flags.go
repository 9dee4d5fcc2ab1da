package main

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
)

// sameFlagsHint leaves out the values of the flags, because they can be secret.
const sameFlagsHint = "hint: run each suggested coordsvc command with the same flags for the cluster and the login as this one"

// A flagsHint reminds the user to repeat the flags that chose the cluster or the login. Without them, a suggested command
// would silently ask the cluster of a variable or of the personal settings file.
//
// Code that suggests a coordsvc command notes that here, and [run] shows the hint at the end. A nil flagsHint does nothing.
type flagsHint struct {
	w          io.Writer
	hasCommand bool
	shown      bool
}

// newFlagsHint returns a hint that prints to w. It returns nil if no flag chose the cluster or the login.
func newFlagsHint(w io.Writer, parsed *kong.Context) *flagsHint {
	needsFlags := takesTarget(parsed.Selected()) && slices.ContainsFunc(parsed.Path, choosesTarget)
	if !needsFlags {
		return nil
	}
	return &flagsHint{w: w}
}

// noteCommand records that the output suggests a coordsvc command.
func (h *flagsHint) noteCommand() {
	if h != nil {
		h.hasCommand = true
	}
}

// noteSuggestions calls noteCommand if any of the suggestions is printed as a coordsvc command.
func (h *flagsHint) noteSuggestions(list []*coordsvcv1.Suggestion) {
	if slices.ContainsFunc(list, isCommand) {
		h.noteCommand()
	}
}

// show prints the hint if a command has been noted. It prints the hint only once.
func (h *flagsHint) show() {
	if h == nil || !h.hasCommand || h.shown {
		return
	}

	fmt.Fprintln(h.w, sameFlagsHint)
	h.shown = true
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
