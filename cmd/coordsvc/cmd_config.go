package main

import (
	"cmp"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"

	"github.com/coordsvc/coordsvc/internal/app"
	"github.com/coordsvc/coordsvc/internal/config"
	"github.com/coordsvc/coordsvc/internal/text/keytext"
)

type configCmd struct {
	settingsFlags
	targetFlags

	Terminal bool   `help:"Show the settings that lookup and the other commands use instead of those of serve, including your personal settings file, the service URL and the selected cluster."`
	Output   string `short:"o" enum:"table,json,yaml" default:"table" placeholder:"FORMAT" help:"Output format: table, json or yaml. You can save the YAML as a settings file. Default: table."`
}

// Help returns the text that kong shows under the usage.
func (configCmd) Help() string {
	return `The command reads the same flags, environment and file as coordsvc serve. It never prints secrets. If serve cannot start with the settings, it prints the reason and exits with 2. It warns if this machine doesn't have one of the listen addresses. It does not connect to Kafka.

Examples:

    coordsvc config --config coordsvc.yaml
    coordsvc config --terminal
    coordsvc config --kafka-brokers kafka-1.example:9092 -o yaml > coordsvc.yaml
    COORDSVC_KAFKA_BROKERS=kafka-1.example:9092 coordsvc config`
}

// Run prints the settings of "coordsvc serve", even if some are invalid, because seeing them helps the user to find the
// mistake. With --terminal, or a flag such as --server, it prints the settings of the client commands instead.
func (c *configCmd) Run(inv *invocation) error {
	hasClientFlag := c.targetFlags != targetFlags{plainTokenFlag: c.plainTokenFlag}
	if c.Terminal || hasClientFlag {
		return c.showTerminal(inv)
	}

	loaded, mistakes := c.load(inv, &c.targetFlags, requiredToServe...)
	if mistakes == nil { // after an error, c.load has already printed the warnings
		printWarnings(inv, loaded)
	}
	if err := printSettings(inv, c.Output, loaded.Entries()); err != nil {
		return err
	}

	if mistakes != nil {
		if terminal, _ := loaded.Terminal(); terminal.Server.Value != "" {
			fmt.Fprintln(inv.err, "hint: these settings apply to serve; for the other commands, run coordsvc config --terminal")
			inv.hint.noteCommand()
		}
		return mistakes
	}

	warnings, err := app.Check(loaded, thisBuild().Build)
	if err != nil {
		return err
	}
	for _, warning := range warnings {
		fmt.Fprintln(inv.err, "warning: "+displayText(warning))
	}
	warnListen(inv, loaded)
	return nil
}

// showTerminal implements "coordsvc config --terminal". It prints the settings for client commands, such as "coordsvc
// lookup", instead of those for the service.
func (c *configCmd) showTerminal(inv *invocation) error {
	c.terminal, c.listens = true, false
	t, err := loadTarget(inv, &c.settingsFlags, &c.targetFlags)
	if err != nil {
		return err
	}
	t, mistakes := t.chooseCluster()

	entries := t.terminal.Entries()

	// Also show the settings that the user has given in the section "lookup". Show those in the section "kafka" only if the
	// commands connect to Kafka directly, instead of through a coordsvc server.
	for _, e := range t.Entries() {
		used := e.Section() == "lookup" || e.Section() == "kafka" && !t.isService() && e.Cluster == t.Cluster
		if used && e.Origin.Source != config.SourceDefault {
			if e.Section() != "kafka" {
				e.Cluster = ""
			}
			entries = append(entries, e)
		}
	}
	if err := cmp.Or(printSettings(inv, c.Output, entries), mistakes); err != nil {
		return err
	}

	if t.isService() {
		api, err := t.connect(inv) // only validates the URL and the files; it opens no connection yet
		if err != nil {
			return err
		}
		api.Close()
	}
	fmt.Fprintf(inv.err, "Commands connect to %s.\n", displayText(t.String()))
	return nil
}

// warnListen warns about each configured listen address that this machine can't bind. That is not an error, because people
// also check settings that are meant for other machines. warnListen tries a free port on the configured host, because a
// running service may be using the configured port.
func warnListen(inv *invocation, loaded *config.Loaded) {
	for _, listener := range []struct{ path, address string }{
		{"grpc.address", loaded.GRPC.Address}, {"http.address", loaded.HTTP.Address}, {"admin.address", loaded.Admin.Address},
	} {
		host, _, err := net.SplitHostPort(listener.address)
		if err != nil || host == "localhost" {
			continue // config.Load has already validated the address, and the server doesn't look up localhost
		}
		opened, err := net.Listen("tcp", net.JoinHostPort(host, "0"))
		if err != nil {
			fmt.Fprintf(inv.err, "warning: %s (%s): serve cannot start on this machine: %s\n",
				listener.path, loaded.Origin(listener.path), displayText(err.Error()))
			continue
		}
		_ = opened.Close()
	}
}

func printSettings(inv *invocation, format string, entries []config.Entry) error {
	switch format {
	case "json":
		_, err := inv.out.Write(keytext.EscapeJSON(app.SettingsJSON(entries)))
		return err
	case "yaml":
		return settingsYAML(inv.out, entries)
	default:
		return settingsTable(inv.out, styleFor(inv.out, inv.environ), entries)
	}
}

// settingsTable prints the settings as a table. Rows with default values are dimmed, so that the changed settings stand
// out.
func settingsTable(w io.Writer, s style, entries []config.Entry) error {
	var text strings.Builder
	table := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "SETTING\tVALUE\tSET BY")
	for _, e := range entries {
		value := displayText(e.Value)
		if value == "" {
			value = "(not set)"
		}
		fmt.Fprintf(table, "%s\t%s\t%s\n", e.Name(), value, displayText(e.Origin.String()))
	}
	if err := table.Flush(); err != nil {
		return err
	}

	for i, line := range strings.Split(strings.TrimSuffix(text.String(), "\n"), "\n") {
		if i == 0 || entries[i-1].Origin.Source == config.SourceDefault {
			line = s.faint(line)
		}
		if _, err := fmt.Fprintln(w, line); err != nil {
			return err
		}
	}
	return nil
}

// settingsYAML writes the entries as a settings file. Secrets and settings without a value are commented out, and so is
// the default that would accept a risk if a file repeated it.
func settingsYAML(w io.Writer, entries []config.Entry) error {
	var b strings.Builder
	var groups []string // the YAML keys under which the previous setting was nested
	for _, e := range entries {
		path := e.Keys()
		groups = config.OpenGroups(&b, groups, path[:len(path)-1])
		comment, origin := "", displayText(e.Origin.String())
		if e.Value == "" || strings.Contains(e.Value, config.Redacted) {
			comment = "# "
		}
		if e.Path == "kafka.tls.enabled" && e.Origin.Source == config.SourceDefault {
			comment, origin = "# ", "default; writing false here allows unencrypted logins"
		}
		fmt.Fprintf(&b, "%s%s%s: %s # %s\n", strings.Repeat("  ", len(groups)), comment, path[len(path)-1], yamlValue(e), origin)
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// yamlValue returns an entry's value in YAML. Strings are quoted with strconv.Quote, whose output is valid YAML and has no
// raw control characters or bidirectional marks.
func yamlValue(e config.Entry) string {
	if slices.Contains([]string{"boolean", "integer", "number", "duration"}, e.Type()) {
		return e.Value
	}

	// As one string, these entries would be split or lose their quotes when the file is loaded, or be refused.
	needsList := slices.ContainsFunc(e.List, func(item string) bool { return item == "*" || strings.ContainsAny(item, `,"'`) })
	if !needsList {
		return strconv.Quote(e.Saved())
	}
	var items []string
	for _, item := range e.List {
		items = append(items, strconv.Quote(item))
	}
	return "[" + strings.Join(items, ", ") + "]"
}
