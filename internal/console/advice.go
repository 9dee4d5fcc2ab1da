package console

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/coordsvc/coordsvc/internal/text/english"
)

// The API words its advice for the commands, as in "add --ignore-broker 14". A page has no flags, so it says "add an
// exception for broker 14", and offers a link that does so.

// rewordings replaces the phrases about flags other than the exceptions. It drops --no-strict, because the console is
// always strict.
var rewordings = strings.NewReplacer(
	" To proceed anyway, add --no-strict.", "",
	"To proceed anyway, add --no-strict.", "",
	" or --no-strict", "",
	"To accept only this risk, add --ignore-quorum instead", "To accept this risk, add --ignore-quorum",
	"To accept only this risk, add --ignore-partition-count instead", "To accept this risk, add --ignore-partition-count",
	"instead list them in --ignore-topic", `list them under "Ignore topics"`,
	"add --ignore-topic PATTERN", `list them under "Ignore topics"`,
	"the --ignore flags", "exceptions",
	"just add the flag", "just add the exception",
	"pass their ids instead of --rack", "choose these nodes instead of the rack",
	"Add -t transaction to explain the transactional id.", "",
	"Use -t group to explain the group.", "",
	"longer --timeout", "longer timeout",
	"longer timeout (--timeout)", "longer timeout",
	"reached its --timeout", "reached its timeout",
)

// exceptionFlag matches an --ignore flag with its value. It doesn't match inside a quoted name or another word.
var exceptionFlag = regexp.MustCompile(`(?:^| )--ignore-(?:quorum\b|partition-count\b|broker\b(?: \d+(?:,\d+)*)?|topic[ =][\w.,-]+)`)

// parseException returns the parameter and the values that correspond to a match of exceptionFlag.
func parseException(match string) (name string, values []string) {
	flag, value, _ := strings.Cut(strings.Replace(strings.TrimSpace(match), "=", " ", 1), " ")
	switch flag {
	case "--ignore-topic":
		return "ignoreTopics", splitWords([]string{value})
	case "--ignore-broker":
		return "ignoreBrokers", splitWords([]string{value})
	case "--ignore-quorum":
		return "ignoreQuorum", []string{"true"}
	default:
		return "ignorePartitionCount", []string{"true"}
	}
}

// withoutFlags rewords a message from the API for a page.
func withoutFlags(message string) string {
	message = rewordings.Replace(message)

	var out strings.Builder
	end := 0
	for _, match := range exceptionFlag.FindAllStringIndex(message, -1) {
		before := message[end:match[0]]
		lead := " an exception for "
		switch {
		case match[0] == 0:
			lead = "An exception for "
		case before == "": // this flag follows another one
			lead = " and for "
		}
		out.WriteString(before + lead + exceptionSubject(parseException(message[match[0]:match[1]])))
		end = match[1]
	}
	return out.String() + message[end:]
}

// adviceText returns the parts of an answer that can suggest an exception, as the API has worded them.
func (a *answer) adviceText() string {
	parts := []string{a.Action}
	if a.Fix != nil {
		parts = append(parts, a.Fix.Title, a.Fix.Text)
	}
	return rewordings.Replace(strings.Join(parts, " "))
}

// exceptionLink returns a link to this page that adds the exceptions from the answer's advice, or nil if the advice
// suggests none.
func (p *page) exceptionLink(a *answer) *link {
	params := maps.Clone(p.params)
	var added []string
	for _, match := range exceptionFlag.FindAllString(a.adviceText(), -1) {
		name, values := parseException(match)
		if len(values) == 0 {
			continue
		}

		added = appendNew(added, exceptionSubject(name, values))
		if requestField(name).IsList() {
			values = slices.Concat(params[name], values)
		}
		params[name] = slices.Compact(slices.Sorted(slices.Values(values)))
	}
	if added == nil {
		return nil
	}
	return &link{"Check again, ignoring " + english.And(added), p.link(p.Screen, params)}
}
