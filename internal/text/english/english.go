// Package english writes numbers and lists as they appear in sentences.
package english

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Number formats n with thousands separators, as in "1,012". n must not be negative.
func Number(n int) string {
	digits := strconv.Itoa(n)
	for i := len(digits) - 3; i > 0; i -= 3 {
		digits = digits[:i] + "," + digits[i:]
	}
	return digits
}

// Count returns n with the noun in the singular or plural, as in "1 group" or "1,012 groups".
func Count(n int, noun string) string { return Number(n) + " " + Form(n, noun, noun+"s") }

// Form returns singular if n is 1, and plural otherwise. Use it for words such as "is" and "are".
func Form(n int, singular, plural string) string {
	if n == 1 {
		return singular
	}
	return plural
}

// And joins the items as in "1, 2 and 3".
func And[T any](items []T) string { return list(items, " and ") }

// Or joins the items as in "1, 2 or 3".
func Or[T any](items []T) string { return list(items, " or ") }

// Some joins the first items, up to the limit, and counts the rest, as in "a, b and 3 more". total is the length of the
// full list. It may exceed len(items) if the caller has only the first items.
func Some[T any](items []T, limit, total int) string {
	items = items[:min(limit, len(items))]
	if more := total - len(items); more > 0 {
		return list(items, ", ") + " and " + Number(more) + " more"
	}
	return And(items)
}

func list[T any](items []T, beforeLast string) string {
	var text strings.Builder
	for i, item := range items {
		switch i {
		case 0:
		case len(items) - 1:
			text.WriteString(beforeLast)
		default:
			text.WriteString(", ")
		}
		fmt.Fprint(&text, item)
	}
	return text.String()
}

// Brokers returns "broker 2", or "brokers 1, 2 and 3".
func Brokers(nodes []int32) string { return Form(len(nodes), "broker ", "brokers ") + And(nodes) }

// AnyBroker returns "broker 2", or "one of brokers 2 and 3".
func AnyBroker(nodes []int32) string {
	if len(nodes) > 1 {
		return "one of " + Brokers(nodes)
	}
	return Brokers(nodes)
}

// Nodes names the nodes by their role, as in "brokers 1 and 2" or "broker 1 and controller 9". controllers must be a
// subset of nodes.
func Nodes(nodes, controllers []int32) string {
	brokers := slices.DeleteFunc(slices.Clone(nodes), func(node int32) bool { return slices.Contains(controllers, node) })
	var parts []string
	if len(brokers) > 0 {
		parts = append(parts, Brokers(brokers))
	}
	if len(controllers) > 0 {
		parts = append(parts, Form(len(controllers), "controller ", "controllers ")+And(controllers))
	}
	return And(parts)
}

// Capitalized returns text with an upper-case first letter, unless it begins with the name of this program, of a setting or
// of a config.
func Capitalized(text string) string {
	first, size := utf8.DecodeRuneInString(text)
	beginsWith := func(name string) bool { return strings.HasPrefix(text, name) }
	if !unicode.IsLower(first) || slices.ContainsFunc([]string{"coordsvc", "kafka.", "clusters.", "min."}, beginsWith) {
		return text
	}
	return string(unicode.ToUpper(first)) + text[size:]
}

// Wrap breaks a paragraph at spaces into lines of at most width bytes. A longer word gets a line of its own.
func Wrap(paragraph string, width int) string {
	var lines []string
	for word := range strings.FieldsSeq(paragraph) {
		if last := len(lines) - 1; last >= 0 && len(lines[last])+1+len(word) <= width {
			lines[last] += " " + word
		} else {
			lines = append(lines, word)
		}
	}
	return strings.Join(lines, "\n")
}
