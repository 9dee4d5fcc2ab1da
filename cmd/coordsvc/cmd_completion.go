package main

import (
	"embed"
	"io"
	"strings"
	"text/template"

	"github.com/alecthomas/kong"

	"github.com/coordsvc/coordsvc/internal/config"
)

type completionCmd struct {
	Shell string `arg:"" enum:"bash,zsh,fish" help:"One of bash, zsh, fish."`
}

// Help returns the text that kong shows under the usage.
func (completionCmd) Help() string {
	return `The deb and rpm packages install these scripts. Otherwise, create your shell's completion directory and save the script there. The last example affects only the current bash session.

Examples:

    coordsvc completion bash > ~/.local/share/bash-completion/completions/coordsvc
    coordsvc completion zsh > "${fpath[1]}/_coordsvc"
    coordsvc completion fish > ~/.config/fish/completions/coordsvc.fish
    eval "$(coordsvc completion bash)"`
}

// Run prints the completion script for the chosen shell.
func (c *completionCmd) Run(inv *invocation) error {
	return printCompletion(inv.out, c.Shell, inv.app)
}

//go:embed completion
var completionFiles embed.FS

var completions = template.Must(template.New("").Funcs(template.FuncMap{
	"quote": quoteForShell,
	"join":  func(words []string) string { return strings.Join(words, " ") },
	// Brackets and colons are special characters in a zsh description, so they must be escaped.
	"zsh": func(text string) string { return strings.NewReplacer(`[`, `\[`, `]`, `\]`, `:`, `\:`).Replace(text) },
}).ParseFS(completionFiles, "completion/*"))

func printCompletion(w io.Writer, shell string, app *kong.Application) error {
	commands := []completedCommand{}
	for _, node := range app.Children {
		commands = append(commands, completedCommand{node.Name, node.Help, completedFlags(node), completedArguments(node)})
	}
	return completions.ExecuteTemplate(w, shell, commands)
}

// A completedCommand describes one command for the templates of the completion scripts.
type completedCommand struct {
	Name, Help string
	Flags      []completedFlag
	Arguments  []string // the allowed values of the positional arguments
}

type completedFlag struct {
	Name, Short string // without dashes; Short can be empty
	Help        string
	Takes       string   // the placeholder for the flag's value, or "" if it takes none
	Values      []string // allowed values
	File        bool     // the value names a file
	Cluster     bool     // the value names a cluster
}

// Words returns the flag as the user types it: "--name", and also "-n" if it has a short form.
func (f completedFlag) Words() []string {
	if f.Short == "" {
		return []string{"--" + f.Name}
	}
	return []string{"--" + f.Name, "-" + f.Short}
}

func completedFlags(command *kong.Node) []completedFlag {
	var flags []completedFlag
	for _, group := range command.AllFlags(true) {
		for _, flag := range group {
			flags = append(flags, completed(flag))
		}
	}
	return flags
}

func completed(flag *kong.Flag) completedFlag {
	f := completedFlag{Name: flag.Name, Help: firstSentence(flag.Help), Values: choices(flag.Value)}
	if flag.Short != 0 {
		f.Short = string(flag.Short)
	}
	if !flag.IsBool() {
		f.Takes = flag.PlaceHolder
	}
	f.File = f.Takes != "" && (flag.Name == "config" || strings.HasSuffix(flag.Name, "-file"))
	f.Cluster = flag.Name == "cluster"
	return f
}

func completedArguments(command *kong.Node) []string {
	var words []string
	for _, argument := range command.Positional {
		words = append(words, choices(argument)...)
	}
	return words
}

// choices returns the allowed values of a flag or an argument, or nil if there is no list.
func choices(value *kong.Value) []string {
	if value.Enum != "" {
		return value.EnumSlice()
	}
	if listed := value.Tag.Get("choices"); listed != "" {
		return strings.Split(listed, ",")
	}
	for s := range config.All() {
		if s.Flag() == value.Name {
			return s.Limit.OneOf
		}
	}
	return nil
}

func firstSentence(text string) string {
	if i := strings.Index(text, ". "); i >= 0 {
		text = text[:i]
	}
	return strings.TrimSuffix(text, ".")
}

// quoteForShell quotes text as one word for bash and zsh.
func quoteForShell(text string) string {
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}
