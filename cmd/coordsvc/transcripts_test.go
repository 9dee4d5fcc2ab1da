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

// TestTranscripts keeps what an operator reads in each scene, in testdata/scenes. TestScenes says which decisions are
// right. These files have the words around them, so that a review sees what a change does to the whole output.
//
// After a change, run "go test ./cmd/coordsvc -run 'Transcripts|Scenes' -update", and read the diff.
func TestTranscripts(t *testing.T) {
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

// commandsOf returns the first commands and then those of the rows, each once.
func commandsOf(rows []sceneRow, first ...string) []string {
	commands := first
	for _, row := range rows {
		if !slices.Contains(commands, row.command) {
			commands = append(commands, row.command)
		}
	}

	return commands
}

// requireTranscript runs the commands, and opens the page of the console that answers the same question.
func (s *stage) requireTranscript(t *testing.T, name string, commands []string) {
	time.Sleep(time.Second) // the service connects

	var entries []string
	for _, command := range commands {
		words := wordsOf(command)
		got := s.run(t, words...)
		entry := fmt.Sprintf("$ coordsvc %s\n%s%s[exit %d]\n", command, firstRows(got.out), got.err, got.code)

		if words[0] != "partitions" { // it shares its page with brokers
			q := questions[words[0]]
			query := q.query(words[1:])
			if words[0] == "explain" {
				query.Del("strict")
			}
			entry += s.headline(t, q.screen+query.Encode())
		}

		entries = append(entries, entry)
	}

	requireFile(t, filepath.Join("scenes", name+".txt"), withoutNoise(strings.Join(entries, "\n")))
}

var (
	pageHead   = regexp.MustCompile(`(?s)<div class="head[ "](.*?)(<h1 .*?</h1>)`)
	toneOfHead = regexp.MustCompile(`\b(good|warn|bad)\b`)
	toneColors = map[string]string{"good": "green", "warn": "amber", "bad": "red", "": "plain"}
)

// headline returns a line with the color and the headline of a page of the console.
func (s *stage) headline(t *testing.T, path string) string {
	_, page := s.network.get(t, s.url+"/console/"+path)
	head := pageHead.FindStringSubmatch(page)
	require.NotNil(t, head, page)

	return fmt.Sprintf("[console, %s: %s]\n", toneColors[toneOfHead.FindString(head[1])], wordsOfPage(head[2]))
}

var longTable = regexp.MustCompile(`(?m)^((?:PARTITION|KEY)  .*\n(?:.+\n){4})((?:.+\n){2,})`)

// firstRows shortens the tables of partitions and keys.
func firstRows(output string) string {
	return longTable.ReplaceAllStringFunc(output, func(table string) string {
		parts := longTable.FindStringSubmatch(table)
		return fmt.Sprintf("%s[%d more rows]\n", parts[1], strings.Count(parts[2], "\n"))
	})
}

// noise has the parts of an output that differ between runs: a command may name any broker that has responded, the times
// depend on the time zone and on jitter, and the pool opens connections as it needs them.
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
