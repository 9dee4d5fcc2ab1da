package main

import (
	"cmp"
	"strings"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/text/shell"
)

// flagWords has the words for the suggestions that change a flag, by the suggestion's field or setting. Words that end in
// a space get the suggestion's values.
var flagWords = map[string]string{
	"timeout":                "a longer --timeout",
	"strict":                 "To proceed anyway, add --no-strict.",
	"ignore_quorum":          "--ignore-quorum",
	"ignore_partition_count": "--ignore-partition-count",
	"ignore_topics":          "--ignore-topic ",
	"ignore_brokers":         "--ignore-broker ",
	"key_type=TRANSACTION":   "Add -t transaction to explain the transactional id.",
	"key_type=GROUP":         "Use -t group to explain the group.",
	"cluster":                "--cluster=",
	"kafka.address-map":      "--kafka-address-map ",
}

// commandWords has the words for the suggestions to run a coordsvc command, by the suggestion's RPC, field or setting.
var commandWords = map[string]string{
	"explain=false":  "coordsvc lookup",
	"explain=true":   "coordsvc explain",
	"read_only":      "run coordsvc lookup without --read-only",
	"kafka.brokers":  "run coordsvc explain with the client's bootstrap address in --kafka-brokers",
	"IsWhole":        "coordsvc is-whole",
	"ListBrokers":    "coordsvc brokers",
	"ListPartitions": "run: coordsvc partitions --broker ",
	// A call with more than 20 keys would name only one topic per transaction.
	"ListKeys": `coordsvc keys -t transaction --state Ongoing -o name | tr '\n' '\0' | xargs -0r -n 20 coordsvc explain -t transaction --`,
}

// findWords returns the entry of flagWords or commandWords for a suggestion, or "" if the table has none.
func findWords(table map[string]string, s *coordsvcv1.Suggestion) string {
	name := cmp.Or(s.GetRpc(), s.GetField(), s.GetSetting())
	values := strings.Join(s.GetValues(), ",")
	return cmp.Or(table[name], table[name+"="+values])
}

// isCommand reports whether [wordsFor] turns a suggestion into a coordsvc command.
func isCommand(s *coordsvcv1.Suggestion) bool {
	return findWords(commandWords, s) != ""
}

// wordsFor returns a suggestion as a flag or a command. It returns the phrase of one that only a newer service knows.
func wordsFor(s *coordsvcv1.Suggestion) string {
	values := strings.Join(s.GetValues(), ",")
	words := cmp.Or(findWords(flagWords, s), findWords(commandWords, s), s.GetPhrase())

	flag, takesValues := strings.CutSuffix(words, " ")
	switch {
	case !takesValues:
		return words
	case strings.HasPrefix(values, "-"): // it would look like another flag
		return flag + "=" + shell.Quote(values)
	default:
		return words + shell.Quote(cmp.Or(values, "PATTERN"))
	}
}
