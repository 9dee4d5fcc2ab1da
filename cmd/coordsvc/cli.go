package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/alecthomas/kong"

	"github.com/coordsvc/coordsvc/internal/app"
	"github.com/coordsvc/coordsvc/internal/config"
	"github.com/coordsvc/coordsvc/internal/text/spelling"
)

// streams has the standard streams of the process.
type streams struct {
	in       io.Reader
	out, err io.Writer
}

// invocation has the arguments and the environment of a command.
type invocation struct {
	streams
	ctx     context.Context // has the lifetime of the command
	program string
	environ []string
	network app.Network       // for the questions and for serve
	app     *kong.Application // the commands and their flags
}

// cli declares the command line for kong.
type cli struct {
	ShowVersion versionFlag `name:"version" help:"Print the version."`

	Serve       serveCmd       `cmd:"" help:"Run the service: gRPC, REST and health checks."`
	Demo        demoCmd        `cmd:"" help:"Run the service with a built-in Kafka cluster, and print commands to try."`
	Lookup      lookupCmd      `cmd:"" help:"Look up the coordinators of groups, transactional ids or share partitions."`
	Explain     explainCmd     `cmd:"" help:"Explain why a group or transaction has no working coordinator, and what to do."`
	Watch       watchCmd       `cmd:"" help:"Watch the coordinators of keys, and print every change."`
	Brokers     brokersCmd     `cmd:"" help:"List the brokers of a cluster with their state, versions and last error."`
	Clusters    clustersCmd    `cmd:"" help:"List the Kafka clusters, and whether they can be reached."`
	Partitions  partitionsCmd  `cmd:"" help:"List the coordinator partitions, their leaders, and which broker would take over."`
	Keys        keysCmd        `cmd:"" help:"List the groups or transactional ids that exist, with their coordinators. Alias: groups."`
	OkToStop    okToStopCmd    `cmd:"" help:"Check whether it is safe to stop brokers, and show what would be affected."`
	IsWhole     isWholeCmd     `cmd:"" help:"Check that all brokers are up and all replicas are in sync. Alias: health."`
	Healthcheck healthcheckCmd `cmd:"" help:"Check whether a running service is live or ready."`
	Config      configCmd      `cmd:"" help:"Check the settings, and print each one with its source."`
	Version     versionCmd     `cmd:"" help:"Print the version of coordsvc and the Kafka API versions that it supports."`
	Completion  completionCmd  `cmd:"" help:"Print a script that completes commands and flags in your shell."`
	Man         manCmd         `cmd:"" help:"Print the manual page."`
}

const description = `coordsvc tells you which Kafka broker coordinates a consumer group (lookup), why a group has no coordinator (explain), and whether it is safe to stop a broker (ok-to-stop).`

const generalHelp = `Examples:

    coordsvc demo
    coordsvc lookup --kafka-brokers kafka-1.example:9092 orders payments
    coordsvc explain --server https://coordsvc.example orders
    coordsvc ok-to-stop --server https://coordsvc.example 2
    coordsvc serve --kafka-brokers kafka-1.example:9092,kafka-2.example:9092
    coordsvc help settings

Exit codes: 0 success; 1 a check failed or the result is incomplete; 2 wrong usage or settings; 3 no broker or no service can be reached; 130 Ctrl-C.`

// Help returns the text that kong shows under the description.
func (cli) Help() string { return generalHelp }

// command is a subcommand.
type command interface {
	Run(inv *invocation) error
}

// run runs the program and returns its exit code. args begins with the program's name.
func run(ctx context.Context, args []string, std streams, environ []string, network app.Network) int {
	inv := &invocation{streams: std, ctx: ctx, program: args[0], environ: environ, network: network}
	printed := false // by --help or --version
	c := newCLI(args[1:]...)
	parser, err := kong.New(c,
		kong.Name("coordsvc"),
		kong.Description(description),
		kong.Writers(std.out, std.err),
		kong.Exit(func(int) { printed = true }),
		kong.KindMapper(reflect.String, kong.MapperFunc(text)),
		kong.KindMapper(reflect.Int32, kong.MapperFunc(decimalNumber)),
		kong.TypeMapper(reflect.TypeFor[time.Duration](), kong.MapperFunc(duration)),
		kong.Help(printHelp),
		kong.ConfigureHelp(kong.HelpOptions{Compact: true, WrapUpperBound: 100}),
	)
	if err != nil {
		panic("coordsvc: the command line is malformed: " + err.Error())
	}
	inv.app = parser.Model
	for i, arg := range args {
		if !utf8.ValidString(arg) {
			return inv.fail(failf(exitUsage, "argument %d, %q, is not UTF-8: Kafka's ids are UTF-8 text", i, arg))
		}
	}
	words := args[1:]
	if slices.Equal(words, []string{"help", "settings"}) {
		printSettingsHelp(std.out, parser.Model)
		return exitOK
	}
	if len(words) > 0 && words[0] == "help" {
		words = append(slices.Clone(words[1:]), "--help")
	}
	words, err = joinBooleans(parser.Model, translate(parser.Model, words))
	if err != nil {
		return inv.fail(err)
	}
	if len(words) == 0 {
		return inv.fail(failf(exitUsage, "a command is missing; try coordsvc demo, or see coordsvc --help"))
	}
	parsed, err := parser.Parse(argumentsLast(parser.Model, words))
	if printed {
		return exitOK
	}
	if err != nil {
		return inv.fail(usageError(err, words))
	}
	chosen, ok := parsed.Selected().Target.Addr().Interface().(command)
	if !ok {
		panic("coordsvc: " + parsed.Command() + " is no command")
	}
	if err := chosen.Run(inv); err != nil {
		return inv.fail(err)
	}
	return exitOK
}

// newCLI returns the commands. kong reads the flags of all commands at each start, and the settings are most of that
// work. So if the first word is a command with settings, the other commands do not get theirs.
func newCLI(words ...string) *cli {
	c := new(cli)
	addSettings := map[string]func(){
		"serve": func() { c.Serve.settingsFlags = newSettingsFlags() },
		"demo": func() {
			c.Demo.settingsFlags = newSettingsFlags("pool", "lookup", "grpc", "http", "admin", "limits", "log", "shutdown")
			c.Demo.ignore = []string{"kafka"} // the settings of a real cluster do not fit the built-in one
		},
		"lookup":      func() { c.Lookup.lookupSettings = newLookupSettings() },
		"explain":     func() { c.Explain.lookupSettings = newLookupSettings() },
		"watch":       func() { c.Watch.lookupSettings = newLookupSettings() },
		"brokers":     func() { c.Brokers.lookupSettings = newLookupSettings() },
		"clusters":    func() { c.Clusters.lookupSettings = newLookupSettings() },
		"partitions":  func() { c.Partitions.lookupSettings = newLookupSettings() },
		"keys":        func() { c.Keys.lookupSettings = newLookupSettings() },
		"ok-to-stop":  func() { c.OkToStop.lookupSettings = newLookupSettings() },
		"is-whole":    func() { c.IsWhole.lookupSettings = newLookupSettings() },
		"healthcheck": func() { c.Healthcheck.settingsFlags = newSettingsFlags("admin") },
		"config":      func() { c.Config.settingsFlags = newSettingsFlags() },
	}
	if len(words) > 0 && addSettings[words[0]] != nil {
		addSettings[words[0]]()
		return c
	}
	for _, add := range addSettings {
		add()
	}
	return c
}

// usageError translates an error of kong, and adds the command for help.
func usageError(err error, words []string) error {
	help, message := "coordsvc --help", err.Error()
	var parse *kong.ParseError
	if errors.As(err, &parse) && parse.Context != nil {
		if command := parse.Context.Selected(); command != nil {
			help = command.FullPath() + " --help"
		} else {
			message = withoutCommand(parse.Context.Model, message)
		}
	}
	if word, ok := strings.CutPrefix(message, "unknown flag "); ok && guesses[word] != "" {
		message += ": " + guesses[word]
	}
	for i := 1; i < len(words); i++ {
		if emptyFlag.MatchString(words[i-1]) && strings.HasPrefix(message, "unexpected argument "+words[i]) {
			message = words[i-1] + " has a space before its value; remove the space" // the value may be a secret
		}
	}
	if m := noValue.FindStringSubmatch(message); m != nil {
		message = m[1] + " needs a value"
		if next := m[2]; next != "EOL" && next != "--" { // the user did not type these
			message += ", and " + next + " comes next"
		}
	}
	return failf(exitUsage, "%s (see %s)", message, help)
}

// withoutCommand returns a message for a first word that is not a command.
func withoutCommand(app *kong.Application, message string) string {
	if word, ok := strings.CutPrefix(message, "unexpected argument "); ok {
		name, _, _ := strings.Cut(word, ",")
		if guesses[name] != "" {
			word = name + ": " + guesses[name]
		}
		return "there is no command " + word
	}
	word, _ := strings.CutPrefix(message, "unknown flag ")
	for _, command := range app.Children {
		if slices.ContainsFunc(command.Flags, func(f *kong.Flag) bool { return "--"+f.Name == word }) {
			return message + " here: it goes after a command, as in coordsvc " + command.Name + " " + word
		}
	}
	return message
}

// noValue matches kong's message for a flag without a value, which names kong's own tokens.
var noValue = regexp.MustCompile(`^(--\S+): expected \S+ value but got "([^"]*)" \(`)

var emptyFlag = regexp.MustCompile(`^--[a-z-]+=$`)

// guesses explains flags of Kafka's tools that have no exact counterpart.
var guesses = map[string]string{
	"--group":            "the keys are arguments, as in lookup orders",
	"--transactional-id": "the keys are arguments, as in lookup --type transaction ledger-1",
}

// text reads a flag or an argument, and accepts the words of its enum in any case.
func text(ctx *kong.DecodeContext, target reflect.Value) error {
	var given string
	if err := ctx.Scan.PopValueInto("string", &given); err != nil {
		return err
	}
	if ctx.Value.Enum != "" {
		given = spelling.Choose(given, ctx.Value.EnumSlice())
	}
	target.SetString(given)
	return nil
}

// decimalNumber reads a node id or a partition number. kong itself would read 010 as octal.
func decimalNumber(ctx *kong.DecodeContext, target reflect.Value) error {
	var given string
	if err := ctx.Scan.PopValueInto("number", &given); err != nil {
		return err
	}

	n, err := strconv.ParseInt(strings.TrimSpace(given), 10, 32)
	if err != nil {
		return fmt.Errorf("expected a decimal number up to %d, but got %q", math.MaxInt32, given)
	}

	target.SetInt(n)
	return nil
}

// duration reads a flag in the same way as the settings.
func duration(ctx *kong.DecodeContext, target reflect.Value) error {
	var text string
	if err := ctx.Scan.PopValueInto("duration", &text); err != nil {
		return err
	}
	d, err := spelling.Duration(text)
	target.SetInt(int64(d))
	return err
}

// settingsFlags has the flags of a command that reads settings.
type settingsFlags struct {
	File settingsFile `name:"config" shared:"" placeholder:"FILE" help:"YAML file with settings. You can also set each one in the environment: --log-level is COORDSVC_LOG_LEVEL."`

	Flags any `embed:""` // kong fills it, and flags reads it

	flags    *config.Flags
	listens  bool     // true if the command opens the ports
	ignore   []string // sections without effect on the command
	terminal bool     // true if the command has the user's own settings file, and one cluster
}

// settingsFile is the flag --config.
type settingsFile string

// UnmarshalText refuses an empty name. A script passes one if its variable is not set, and
// coordsvc would silently run without the file.
func (f *settingsFile) UnmarshalText(text []byte) error {
	if len(text) == 0 {
		return errors.New("names no file")
	}
	*f = settingsFile(text)
	return nil
}

// newSettingsFlags returns the flags of the sections, or of all sections without an argument.
func newSettingsFlags(sections ...string) settingsFlags {
	flags := config.NewFlags(sections...)
	return settingsFlags{Flags: flags.Fields(), flags: flags, listens: len(sections) == 0 || slices.Contains(sections, "http")}
}

// load reads the settings. The error lists all mistakes.
func (f *settingsFlags) load(inv *invocation, require ...string) (*config.Loaded, error) {
	loaded, err := config.Load(config.Sources{File: string(f.File), Personal: f.terminal, OneCluster: f.terminal,
		Environ: inv.environ, Flags: f.flags, Listens: f.listens, Require: require, Ignore: f.ignore})
	if err != nil {
		printWarnings(inv, loaded) // they often name the cause
	}
	return loaded, wrongSettings(err)
}

// wrongSettings returns the failure for an error of the package config.
func wrongSettings(err error) error {
	if err == nil {
		return nil
	}
	mistakes := strings.Split(err.Error(), "\n")
	if len(mistakes) == 1 {
		return failf(exitUsage, "%s", mistakes[0])
	}
	return failf(exitUsage, "%d settings are wrong:\n  %s", len(mistakes), strings.Join(mistakes, "\n  "))
}

// printWarnings prints the warnings of the settings, for commands without a log.
func printWarnings(inv *invocation, loaded *config.Loaded) {
	for _, warning := range loaded.Warnings {
		printWarning(inv.err, warning)
	}
}
