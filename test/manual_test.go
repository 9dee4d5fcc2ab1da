package test

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/text/shell"
)

const repairsPage = "../docs/repairs.md"

// A step is one numbered step of a procedure in docs/repairs.md.
type step struct {
	// text is the step's first line, and commands is its shell block, if it has one.
	text, commands string
}

var (
	stepNumber = regexp.MustCompile(`(?m)^\d+\. `)
	toolError  = regexp.MustCompile(`Error\b|Exception`)
	// sharedSteps matches a step that starts with a link to another heading, in order to reuse the steps listed there.
	sharedSteps = regexp.MustCompile(`^\[[^\]]+\]\(#([a-z-]+)\)`)
)

// sectionUnder returns a document's text from the heading with the given anchor to the next heading.
func sectionUnder(t *testing.T, document, anchor string) string {
	t.Helper()
	content, err := os.ReadFile(document)
	require.NoError(t, err)
	index := slices.Index(anchorsOf(t, document), anchor)
	require.GreaterOrEqual(t, index, 0, "%s has no heading #%s", document, anchor)
	return heading.Split(string(content), -1)[index+1]
}

// chapterFrom is like sectionUnder, but includes all text up to the next "##" heading.
func chapterFrom(t *testing.T, document, anchor string) string {
	t.Helper()

	content, err := os.ReadFile(document)
	require.NoError(t, err)

	start := strings.Index(string(content), sectionUnder(t, document, anchor))
	chapter, _, _ := strings.Cut(string(content[start:]), "\n## ")
	return chapter
}

// stepsIn returns the numbered steps in a part of the manual.
func stepsIn(t *testing.T, text string) []step {
	t.Helper()
	var steps []step
	for _, item := range stepNumber.Split(text, -1)[1:] {
		var s step
		s.text, _, _ = strings.Cut(item, "\n")
		if block := shellBlocks.FindStringSubmatch(item); block != nil {
			s.commands = block[1]
		}
		steps = append(steps, s)
	}
	require.NotEmpty(t, steps, "there are no numbered steps in: %s", text)
	return steps
}

// A terminal runs shell commands from the manual in a temporary directory. Its PATH has coordsvc, and the Kafka tools of
// the cluster's version.
type terminal struct {
	t   *testing.T
	sh  string // the shell
	dir string
	env []string
}

func newTerminal(o operator, sh string) *terminal {
	o.t.Helper()
	tools, err := o.cluster.Tools(o.t.Context())
	require.NoError(o.t, err)
	tools["coordsvc"] = []string{program}
	tools["ssh"] = []string{"sh", "-c", `cd "$0" && eval "$1"`} // this fake ssh takes a broker's directory as the host
	bin := o.t.TempDir()
	for name, words := range tools {
		script := "#!/bin/sh\nexec " + shell.Line(words...) + ` "$@"`
		require.NoError(o.t, os.WriteFile(filepath.Join(bin, name), []byte(script), 0o700))
	}
	term := &terminal{t: o.t, sh: sh, dir: o.t.TempDir(), env: command().Env}
	term.set("PATH", bin+":"+os.Getenv("PATH"))
	term.set("COORDSVC_KAFKA_BROKERS", strings.Join(o.cluster.Bootstrap(), ","))
	term.set("BROKER", o.cluster.Bootstrap()[0])
	return term
}

func (term *terminal) set(variable, value string) { term.env = append(term.env, variable+"="+value) }

// try runs the commands and returns their output. It returns an error if a command fails.
func (term *terminal) try(commands string) (string, error) {
	term.t.Helper()
	shorter := strings.ReplaceAll(commands, "--wait 10m", "--wait 3m --stable-for 0s")
	cmd := shellCommand(term.t.Context(), term.sh, "-ec", blockWith(term.t, repairsPage, "elect()")+shorter)
	cmd.Dir = term.dir
	cmd.Env = term.env
	out, err := cmd.CombinedOutput()
	term.t.Logf("%s\n%s", commands, out)
	return string(out), err
}

// run is like try, but fails the test if a command fails. It also searches the output for errors, because Kafka's tools
// often exit with code 0 after an error.
func (term *terminal) run(commands string) string {
	term.t.Helper()
	out, err := term.try(commands)
	require.NoError(term.t, err, out)
	require.NotRegexp(term.t, toolError, out)
	return out
}

// runUntil repeats the commands until they succeed and their output passes the given check.
func (term *terminal) runUntil(o operator, commands string, accept func(out string) bool) {
	term.t.Helper()
	var done bool
	o.await(func() bool {
		out, err := term.try(commands)
		done = err == nil && accept(out)
		return done
	})
	require.True(term.t, done, commands)
}

func (term *terminal) read(file string) string {
	term.t.Helper()
	content, err := os.ReadFile(filepath.Join(term.dir, file))
	require.NoError(term.t, err)
	return string(content)
}

func (term *terminal) write(file, content string) {
	term.t.Helper()
	require.NoError(term.t, os.WriteFile(filepath.Join(term.dir, file), []byte(content), 0o600))
}
