package main

import (
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/coordsvc/coordsvc/internal/english"
	"github.com/coordsvc/coordsvc/internal/spelling"
)

// Kafka has a coordinator for every text, so a line of a table or a key with a blank too many
// gets a valid but useless result. This file finds such keys. The lookup does not change them,
// because Kafka allows them.

// headers are names of the column with the keys, as spelling.Choose compares them.
var headers = []string{"group", "groups", "group-id", "consumer-group", "transactional-id", "key", "keys"}

// keyWarning returns one warning about keys that are probably not what the user meant, or "".
func keyWarning(keys []askedKey) string {
	const table = "coordsvc looks up each line or argument as one key; keep only the keys"
	const asIs = "coordsvc looks up the keys as they are"
	for _, odd := range []struct {
		is         func(k askedKey) bool
		what, then string
	}{
		{func(k askedKey) bool { return strings.ContainsRune(k.key, 0) }, "has a zero byte, as in UTF-16", asIs + "; save the list as UTF-8"},
		{func(k askedKey) bool { return strings.Contains(k.key, "\r") }, "has a carriage return", asIs + "; end the lines with a line feed"},
		{isRow, "has several columns", table},
		{func(k askedKey) bool { return k.line > 0 && k == keys[0] && len(keys) > 1 && isHeader(k.key) }, "looks like a header", table},
		{func(k askedKey) bool { return strings.TrimSpace(k.key) != k.key }, "has a blank at its start or end", asIs + "; remove the blank if the key does not have it"},
		{func(k askedKey) bool { return len(k.key) > 1 && spelling.Plain(k.key) != k.key }, "has quotes", asIs + "; remove the quotes if the key does not have them"},
	} {
		first := slices.IndexFunc(keys, odd.is)
		if first < 0 {
			continue
		}
		more := ""
		if others := count(keys[first+1:], odd.is); others > 0 {
			more = fmt.Sprintf(" (and %s more)", english.Number(others))
		}
		return displayText(fmt.Sprintf("%s%q %s%s; %s", keys[first].place(), clipped(keys[first].key), odd.what, more, odd.then))
	}
	return ""
}

func count(keys []askedKey, is func(askedKey) bool) (n int) {
	for _, k := range keys {
		if is(k) {
			n++
		}
	}
	return n
}

// isRow finds tabs, commas and the columns of kafka-consumer-groups.sh --describe.
func isRow(k askedKey) bool {
	return strings.ContainsAny(k.key, "\t,;|") && strings.TrimSpace(k.key) != "" || strings.Contains(strings.TrimSpace(k.key), "  ")
}

// isHeader also finds GROUP TOPIC PARTITION, which has lost the width of its columns.
func isHeader(key string) bool {
	if first, _, more := strings.Cut(key, " "); more && key == strings.ToUpper(key) {
		key = first
	}
	return slices.Contains(headers, spelling.Choose(key, headers))
}

// clipped returns the start of a long key.
func clipped(key string) string {
	const most = 60
	runes := []rune(key)
	if len(runes) <= most {
		return key
	}
	return strings.TrimRightFunc(string(runes[:most]), unicode.IsSpace) + "…"
}
