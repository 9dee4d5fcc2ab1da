package main

import (
	"cmp"
	"strings"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/text/shell"
)

// commandWords has the words that the commands print for a suggestion, by its RPC, field or setting. Words that end in a
// space are a flag, and get the suggestion's values.
var commandWords = map[string]string{
	"timeout":                "a longer --timeout",
	"strict":                 "To proceed anyway, add --no-strict.",
	"ignore_quorum":          "--ignore-quorum",
	"ignore_partition_count": "--ignore-partition-count",
	"ignore_topics":          "--ignore-topic ",
	"ignore_brokers":         "--ignore-broker ",
	"key_type=TRANSACTION":   "Add -t transaction to explain the transactional id.",
	"key_type=GROUP":         "Use -t group to explain the group.",
	"cluster":                "--cluster=",
	"explain=false":          "coordsvc lookup",
	"explain=true":           "coordsvc explain",
	"read_only":              "run coordsvc lookup without --read-only",
	"kafka.brokers":          "run coordsvc explain with the client's bootstrap address in --kafka-brokers",
	"kafka.address-map":      "--kafka-address-map ",
	"IsWhole":                "coordsvc is-whole",
	"ListBrokers":            "coordsvc brokers",
	"ListPartitions":         "run: coordsvc partitions --broker ",
	// A call with more than 20 keys would name only one topic per transaction.
	"ListKeys": `coordsvc keys -t transaction --state Ongoing -o name | tr '\n' '\0' | xargs -0r -n 20 coordsvc explain -t transaction --`,
}

// wordsFor returns a suggestion as a flag or a command. It returns the phrase of one that only a newer service knows.
func wordsFor(s *coordsvcv1.Suggestion) string {
	name := cmp.Or(s.GetRpc(), s.GetField(), s.GetSetting())
	values := strings.Join(s.GetValues(), ",")
	words := cmp.Or(commandWords[name], commandWords[name+"="+values], s.GetPhrase())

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
