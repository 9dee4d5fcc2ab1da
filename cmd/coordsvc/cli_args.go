package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/coordsvc/coordsvc/internal/text/spelling"
)

// The functions in this file rewrite the command line before kong parses it.

// These are aliases. They map names that people know from other programs to coordsvc's own commands and flags.
var (
	familiarCommands = map[string]string{"run": "serve", "start": "serve", "groups": "keys", "health": "is-whole"}
	familiarFlags    = map[string]string{"--json": "--output=json"}
)

// replaceFamiliarWords returns the command line with aliases replaced, such as "groups" by "keys". If the command has the
// flag --output, --json becomes --output=json. If the command takes brokers as arguments, "--broker 2" becomes "2".
func replaceFamiliarWords(app *kong.Application, words []string) []string {
	words = slices.Clone(words)
	command, at := commandOf(app, words)
	if at >= 0 && familiarCommands[words[at]] != "" {
		words[at] = familiarCommands[words[at]]
		command, at = commandOf(app, words)
	}
	if command == nil || flagOf(command, "--output") == nil {
		return words
	}

	for i := at + 1; i < len(words) && words[i] != "--"; i++ {
		if takesNext(command, words[i]) {
			i++
		} else if ours, ok := familiarFlags[words[i]]; ok {
			words[i] = ours
		} else if name, node, joined := strings.Cut(words[i], "="); takesNodes(command) && (name == "--broker" || name == "-b") {
			words[i] = node
			if !joined {
				words = slices.Delete(words, i, i+1)
			}
		}
	}
	return words
}

// takesNodes reports whether the command takes brokers as positional arguments, as in "ok-to-stop 2", instead of with
// the flag --broker.
func takesNodes(command *kong.Node) bool {
	return command.Name == "ok-to-stop" || command.Name == "is-whole"
}

// argumentsLast reorders the command line so that the flags come before the positional arguments. kong requires those
// arguments to be adjacent, and would reject `lookup a --timeout 1s b`. If there is no command or no argument,
// argumentsLast returns the words unchanged.
func argumentsLast(app *kong.Application, words []string) []string {
	command, at := commandOf(app, words)
	if command == nil || len(command.Positional) == 0 {
		return words
	}
	flags, arguments := split(command, words[at+1:])
	if len(arguments) == 0 {
		return words
	}
	return slices.Concat(words[:at+1], flags, []string{"--"}, arguments)
}

// commandOf returns the command that the first non-flag word names, and the index of that word. The command is nil if the
// word names none. The index is -1 if all words are flags.
func commandOf(app *kong.Application, words []string) (command *kong.Node, at int) {
	at = slices.IndexFunc(words, func(word string) bool { return !strings.HasPrefix(word, "-") })
	if at < 0 {
		return nil, at
	}
	index := slices.IndexFunc(app.Children, func(n *kong.Node) bool { return n.Name == words[at] })
	if index < 0 {
		return nil, at
	}
	return app.Children[index], at
}

// split divides words into two lists: the flags with their values, and the positional arguments.
func split(command *kong.Node, words []string) ([]string, []string) {
	var flags, arguments []string
	for i := 0; i < len(words); i++ {
		word := words[i]
		switch {
		case word == "--":
			return flags, append(arguments, words[i+1:]...)
		case word == "-" || !strings.HasPrefix(word, "-"):
			arguments = append(arguments, word)
		case takesNext(command, word) && i+1 < len(words):
			flags = append(flags, word, words[i+1])
			i++
		default:
			flags = append(flags, word)
		}
	}
	return flags, arguments
}

// takesNext reports whether the word is a flag whose value is the next word. It returns false for an unknown flag, which
// kong rejects later.
func takesNext(command *kong.Node, word string) bool {
	flag := flagOf(command, word)
	return flag != nil && !flag.IsBool()
}

// flagOf returns the flag that the word names, or nil.
func flagOf(command *kong.Node, word string) *kong.Flag {
	for _, group := range command.AllFlags(false) {
		for _, flag := range group {
			name, long := strings.CutPrefix(word, "--")
			if long && (name == flag.Name || slices.Contains(flag.Aliases, name)) || flag.Short != 0 && word == "-"+string(flag.Short) {
				return flag
			}
		}
	}
	return nil
}

// joinBooleans rewrites `--http-docs false` to `--http-docs=false`, which is the form that kong expects. If the command
// takes positional arguments, a "true" or "false" after a boolean flag is ambiguous, so joinBooleans returns an error.
func joinBooleans(app *kong.Application, words []string) ([]string, error) {
	command, at := commandOf(app, words)
	if command == nil {
		return words, nil
	}

	joined := slices.Clone(words[:at+1])
	for i := at + 1; i < len(words); i++ {
		word := words[i]
		if word == "--" || i+1 == len(words) {
			return append(joined, words[i:]...), nil
		}

		next := words[i+1]
		value, boolean := spelling.Bool(next)
		switch flag := flagOf(command, word); {
		case flag == nil:
		case !flag.IsBool():
			joined = append(joined, word)
			i++
			word = next
		case !boolean || flag.Name == "help":
		case len(command.Positional) == 0:
			i++
			word = fmt.Sprintf("%s=%t", word, value)
		case strings.EqualFold(next, "true") || strings.EqualFold(next, "false"):
			return nil, failf(exitUsage, "%q after %s may be its value or an argument; write %s=%t, or -- before an argument (see %s --help)",
				next, word, word, value, command.FullPath())
		}
		joined = append(joined, word)
	}

	return joined, nil
}
