package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"runtime"
	"runtime/debug"
	"text/tabwriter"

	"github.com/alecthomas/kong"

	"github.com/coordsvc/coordsvc/internal/app"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// build describes the source of this binary.
type build struct {
	app.Build      // Commit is "" if the source was not a Git checkout
	modified  bool // the checkout had uncommitted changes
}

func thisBuild() build {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return build{Build: app.Build{Version: "(unknown)"}}
	}
	b := build{Build: app.Build{Version: cmp.Or(info.Main.Version, "(devel)")}}
	for _, setting := range info.Settings {
		switch setting.Key {
		case "vcs.revision":
			b.Commit = setting.Value
		case "vcs.modified":
			b.modified = setting.Value == "true"
		}
	}
	return b
}

func (b build) String() string {
	commit := cmp.Or(b.Commit, "unknown")
	if b.modified {
		commit += " with changes"
	}
	return fmt.Sprintf("coordsvc %s (commit %s, %s, %s/%s)", b.Version, commit, runtime.Version(), runtime.GOOS, runtime.GOARCH)
}

type versionFlag bool

// BeforeReset is a kong hook that implements --version. It runs early, so that it prints the version before kong can
// complain that no command was given.
func (versionFlag) BeforeReset(parser *kong.Kong) error { //nolint:unparam // kong wants the error
	fmt.Fprintln(parser.Stdout, thisBuild())
	parser.Exit(exitOK)
	return nil
}

type versionCmd struct {
	Output string `short:"o" enum:"table,json" default:"table" placeholder:"FORMAT" help:"table (the default) or json."`
}

// Help returns the text that kong shows under the usage.
func (versionCmd) Help() string {
	return `Examples:

    coordsvc version
    coordsvc --version`
}

// Run prints the version of coordsvc, and the Kafka API versions that it supports.
func (c *versionCmd) Run(inv *invocation) error {
	if c.Output == "json" {
		return printVersionJSON(inv.out, thisBuild())
	}
	fmt.Fprintln(inv.out, thisBuild())
	return printProtocol(inv.out)
}

// printProtocol prints the range of versions that coordsvc supports for each Kafka API. The version in use is negotiated
// for each connection.
func printProtocol(w io.Writer) error {
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "\nKAFKA API\tKEY\tVERSIONS")
	for _, key := range usedAPIs() {
		fmt.Fprintf(table, "%s\t%d\t%s\n", key, int16(key), kafkawire.Supported(key))
	}
	return table.Flush()
}

func printVersionJSON(w io.Writer, b build) error {
	var apis []map[string]any
	for _, key := range usedAPIs() {
		versions := kafkawire.Supported(key)
		apis = append(apis, map[string]any{"name": key.String(), "key": int16(key), "min": int16(versions.Min), "max": int16(versions.Max)})
	}
	return json.NewEncoder(w).Encode(map[string]any{
		"version": b.Version, "commit": b.Commit, "modified": b.modified, "go": runtime.Version(), "platform": runtime.GOOS + "/" + runtime.GOARCH, "kafkaApis": apis,
	})
}

// usedAPIs returns the Kafka APIs that coordsvc supports, ordered by key.
func usedAPIs() (keys []kafkawire.APIKey) {
	for key := range kafkawire.APIKey(math.MaxInt16) {
		if versions := kafkawire.Supported(key); versions.Min <= versions.Max {
			keys = append(keys, key)
		}
	}
	return keys
}
