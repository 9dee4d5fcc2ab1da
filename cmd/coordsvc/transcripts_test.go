package main

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// This test compares the commands' output in each simulated cluster state with the files in testdata/scenes. The verdicts
// themselves are checked in scenes_test.go. The files record the wording, so that a reviewer sees how a change affects it.
//
// After a change, run "go test ./cmd/coordsvc -run 'Transcripts|Scenes' -update", and read the diff.
func TestCommandOutputMatchesTheGoldenTranscripts(t *testing.T) {
	t.Parallel()

	for name, rows := range scenes {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			simulate(t, func(t *testing.T, n network) {
				s := n.startStage(t, name)
				s.serve(t)
				s.requireTranscript(t, name, commandsOf(rows, "is-whole", "brokers", "partitions --problems"))
			})
		})
	}
}

// commandsOf returns the commands in first, followed by every other command in rows, once each.
func commandsOf(rows []sceneRow, first ...string) []string {
	commands := first
	for _, row := range rows {
		if !slices.Contains(commands, row.command) {
			commands = append(commands, row.command)
		}
	}

	return commands
}

// requireTranscript runs the commands, and compares their output with testdata/scenes/<name>.txt. The transcript also has
// the headline of the console page that corresponds to each command, except for the partitions command.
func (s *stage) requireTranscript(t *testing.T, name string, commands []string) {
	time.Sleep(time.Second) // let the service connect to the brokers

	var entries []string
	for _, command := range commands {
		words := splitArgs(command)
		got := s.run(t, words...)
		entry := fmt.Sprintf("$ coordsvc %s\n%s%s[exit %d]\n", command, truncateTables(got.out), got.err, got.code)

		if words[0] != "partitions" { // the partitions command has the same console page as the brokers command
			q := questions[words[0]]
			query := q.query(words[1:])
			if words[0] == "explain" {
				query.Del("strict")
			}
			entry += s.headline(t, q.screen+query.Encode())
		}

		entries = append(entries, entry)
	}

	requireGoldenFile(t, filepath.Join("scenes", name+".txt"), withoutNoise(strings.Join(entries, "\n")))
}

var (
	pageHead   = regexp.MustCompile(`(?s)<div class="head[ "](.*?)(<h1 .*?</h1>)`)
	toneOfHead = regexp.MustCompile(`\b(good|warn|bad)\b`)
	toneColors = map[string]string{"good": "green", "warn": "amber", "bad": "red", "": "plain"}
)

// headline fetches a console page, and returns a transcript line with the color and the text of the page's headline.
func (s *stage) headline(t *testing.T, path string) string {
	_, page := s.network.get(t, s.url+"/console/"+path)
	head := pageHead.FindStringSubmatch(page)
	require.NotNil(t, head, page)

	return fmt.Sprintf("[console, %s: %s]\n", toneColors[toneOfHead.FindString(head[1])], textOfPage(head[2]))
}

var longTable = regexp.MustCompile(`(?m)^((?:PARTITION|KEY)  .*\n(?:.+\n){4})((?:.+\n){2,})`)

// truncateTables shortens each long table of partitions or keys to its first four rows.
func truncateTables(output string) string {
	return longTable.ReplaceAllStringFunc(output, func(table string) string {
		parts := longTable.FindStringSubmatch(table)
		return fmt.Sprintf("%s[%d more rows]\n", parts[1], strings.Count(parts[2], "\n"))
	})
}

// noise lists patterns for the output that varies between runs, and their replacements. Addresses vary because any broker
// may respond, times depend on the time zone and on jitter, and connection counts depend on what the pool needed.
var noise = []struct {
	pattern *regexp.Regexp
	instead string
}{
	{regexp.MustCompile(`127\.0\.0\.1:\d+`), "127.0.0.1:PORT_"},
	{regexp.MustCompile(`(\d{4}-\d\d-\d\d[ T])?\d\d:\d\d:\d\d(\.\d+)?`), "TIME"},
	{regexp.MustCompile(`(?m)^(\d+ +127\S+ +up .*  )[1-4]( +-)?$`), "${1}N${2}"},
	{regexp.MustCompile(`(?m) +$`), ""},
}

func withoutNoise(text string) string {
	for _, n := range noise {
		text = n.pattern.ReplaceAllString(text, n.instead)
	}

	return text
}
