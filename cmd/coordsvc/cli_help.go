package main

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/alecthomas/kong"

	"github.com/coordsvc/coordsvc/internal/text/english"
)

// Commands that query Kafka or a service, such as lookup, share many flags. Those are listed on a separate page, "coordsvc
// help settings", so that each command's own help fits on one screen.

const helpWidth = 80

const waysToConnect = `Connect in one of three ways (more in "coordsvc help settings"):
  --server=URL             Query a coordsvc service, using COORDSVC_TOKEN.
  --kafka-brokers=LIST     Connect to Kafka at host:port,host:port.
  --command-config=FILE    Connect to Kafka with a client properties file.
Add --cluster=NAME if the service or your settings have several clusters.
`

const settingsHelp = `These flags work with every command that connects to Kafka or to a service. A flag overrides the environment, and the environment overrides the settings file, but if they name two clusters, choose with --kafka-brokers or --server. The file is --config, COORDSVC_CONFIG or ~/.config/coordsvc/config.yaml. In it, --server is "server:", and --kafka-brokers is "brokers:" under "kafka:". "coordsvc config --terminal" shows the effective settings.`

// printHelp prints the output of --help. Client commands, such as lookup, get a short page that omits their shared
// flags. The other commands use kong's default format.
func printHelp(options kong.HelpOptions, ctx *kong.Context) error {
	command := ctx.Selected()
	if command != nil && command.Name == "demo" {
		for _, flag := range command.Flags {
			flag.Hidden = flag.Hidden || isShared(flag) // hide the settings; demoCmd.Help names the few that matter
		}
	}
	if command == nil || !isClientCommand(command) {
		return kong.DefaultHelpPrinter(options, ctx)
	}

	var page strings.Builder
	fmt.Fprintf(&page, "Usage: coordsvc %s %s\n\n%s\n", command.Name, synopsis(command), english.Wrap(command.Help, helpWidth))
	detail, exitCodes, _ := strings.Cut(command.Detail, "\n\nExit codes")
	for paragraph := range strings.SplitSeq(detail, "\n\n") {
		if !strings.HasPrefix(paragraph, "    ") { // indented examples are not wrapped
			paragraph = english.Wrap(paragraph, helpWidth)
		}
		page.WriteString("\n" + paragraph + "\n")
	}

	var rows [][2]string
	for _, argument := range command.Positional {
		rows = append(rows, [2]string{argument.Summary(), argument.Help})
	}
	for _, flag := range command.Flags {
		if !flag.Hidden && !isShared(flag) {
			rows = append(rows, [2]string{flagUsage(flag), flag.Help})
		}
	}

	page.WriteString("\n" + helpTable(rows) + "\n" + waysToConnect + "\n" + english.Wrap("Exit codes"+exitCodes, helpWidth) + "\n")
	_, err := io.WriteString(ctx.Stdout, page.String())
	return err
}

// isClientCommand reports whether the command asks about a Kafka cluster, as lookup and explain do. These commands embed
// clientFlags, which gives them the method loadCurrentTarget.
func isClientCommand(command *kong.Node) bool {
	_, ok := command.Target.Addr().Interface().(interface {
		loadCurrentTarget(*invocation) (target, error)
	})
	return ok
}

func isShared(flag *kong.Flag) bool { return flag.Group != nil || flag.Tag.Has("shared") }

// printSettingsHelp prints the page "coordsvc help settings". It lists the flags that are shared by all client commands,
// such as lookup and explain. The exception is --timeout, which appears in each command's own help.
func printSettingsHelp(w io.Writer, app *kong.Application) {
	fmt.Fprintln(w, english.Wrap(settingsHelp, helpWidth))

	titles, rows := []string{"Connection:"}, map[string][][2]string{}
	for _, flag := range app.Children[slices.IndexFunc(app.Children, isClientCommand)].Flags {
		if flag.Hidden || !isShared(flag) {
			continue
		}
		title := titles[0]
		if flag.Group != nil {
			title = flag.Group.Title
		}
		if !slices.Contains(titles, title) {
			titles = append(titles, title)
		}
		rows[title] = append(rows[title], [2]string{flagUsage(flag), flag.Help})
	}

	for _, title := range titles {
		fmt.Fprintf(w, "\n%s\n", title)
		for _, row := range rows[title] {
			fmt.Fprintf(w, "  %s\n      %s\n", row[0], strings.ReplaceAll(english.Wrap(row[1], helpWidth-6), "\n", "\n      "))
		}
	}
}

// helpTable formats rows as two columns: a flag or an argument, and its wrapped help text.
func helpTable(rows [][2]string) string {
	const indent, gap = "  ", 2
	width := 0
	for _, row := range rows {
		width = max(width, len(indent+row[0])+gap)
	}
	var text strings.Builder
	table := tabwriter.NewWriter(&text, 0, 0, gap, ' ', 0)
	for _, row := range rows {
		fmt.Fprintf(table, "%s%s\t%s\n", indent, row[0], strings.ReplaceAll(english.Wrap(row[1], helpWidth-width), "\n", "\n\t"))
	}
	_ = table.Flush() // a strings.Builder does not fail
	return text.String()
}
