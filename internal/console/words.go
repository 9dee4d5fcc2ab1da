package console

import (
	"fmt"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/text/english"
)

// A keyKind holds the wording for one key type.
type keyKind struct {
	Type       coordsvcv1.KeyType
	Noun, Hint string
	aclOption  string // the kafka-acls.sh option for this key type; empty if ACLs can't name such keys
}

var (
	groups       = &keyKind{coordsvcv1.KeyType_GROUP, "group", "Consumer, share or streams groups", "--group"}
	transactions = &keyKind{coordsvcv1.KeyType_TRANSACTION, "transactional id", "A producer's transactional.id", "--transactional-id"}
	shares       = &keyKind{coordsvcv1.KeyType_SHARE, "share partition", "Written as group:topic-id:partition", ""}

	allKinds    = []*keyKind{groups, transactions, shares}
	listedKinds = allKinds[:2] // Kafka does not list share partitions
)

func kindOf(t coordsvcv1.KeyType) *keyKind {
	return allKinds[max(0, slices.IndexFunc(allKinds, func(k *keyKind) bool { return k.Type == t }))]
}

func (k *keyKind) count(n int) string { return english.Count(n, k.Noun) }

// capitalized begins a message with a capital letter, unless its first word looks like a name, such as coordsvc or a host.
func capitalized(message string) string {
	first, _, _ := strings.Cut(message, " ")
	if first != "coordsvc" && strings.Trim(first, "abcdefghijklmnopqrstuvwxyz") == "" {
		return english.Capitalized(message)
	}
	return message
}

// joinClauses joins one or more clauses, as in "2 brokers are up, and broker 3 is down".
func joinClauses(clauses []string) string {
	last := len(clauses) - 1
	if last == 0 {
		return clauses[0]
	}
	return strings.Join(clauses[:last], ", ") + ", and " + clauses[last]
}

// sentence turns a message from the API into a sentence, with a capital letter (see capitalized) and final punctuation.
func sentence(message string) string {
	message = capitalized(message)
	if message == "" || strings.ContainsAny(message[len(message)-1:], ".?:") {
		return message
	}
	return message + "."
}

// adviceBox returns a "what to do" box for the advice. The advice's first sentence becomes the title, and the rest is the
// text.
func adviceBox(advice string) *fix {
	title, text, more := strings.Cut(advice, ". ")
	if more {
		title += "."
	}
	return &fix{Title: title, Text: text}
}

// manualAddress matches the URLs of coordsvc's manual. Other URLs must not become links, because a message can quote text
// from a broker or a caller.
var manualAddress = regexp.MustCompile(`https://github\.com/coordsvc/coordsvc/blob/main/docs/[a-z-]+\.md(#[\w-]+)?`)

// prose makes the manual's URLs in a message from the API clickable. It splits the message into
// parts, and a part with an empty URL is plain text.
func prose(message string) (parts []link) {
	end := 0
	for _, match := range manualAddress.FindAllStringIndex(message, -1) {
		url := message[match[0]:match[1]]
		parts = append(parts, link{Text: message[end:match[0]]}, link{url, url})
		end = match[1]
	}
	return append(parts, link{Text: message[end:]})
}

// maxNamedBrokers limits how many brokers nameBrokers lists by id. For more brokers, it gives only their count.
const maxNamedBrokers = 4

func nameBrokers(nodes []int32) string {
	if len(nodes) > maxNamedBrokers {
		return english.Count(len(nodes), "broker")
	}
	return english.Brokers(nodes)
}

// brokersAre returns a sentence such as "Broker 2 is down." or "Brokers 1 and 3 are down.", or "" if nodes is empty.
func brokersAre(nodes []int32, state string) string {
	if len(nodes) == 0 {
		return ""
	}
	return sentence(english.Brokers(nodes) + english.Form(len(nodes), " is ", " are ") + state)
}

func formatDuration(d time.Duration) string {
	switch {
	case d < time.Second:
		return fmt.Sprintf("%d ms", d.Milliseconds())
	case d < 2*time.Minute:
		return english.Count(int(d.Round(time.Second).Seconds()), "second")
	default:
		return english.Count(int(d.Minutes()), "minute")
	}
}

// formatTime formats t as a time of day in UTC, and adds the date if t is more than 12 hours ago.
func formatTime(t time.Time) string {
	if time.Since(t) > 12*time.Hour {
		return t.UTC().Format("15:04:05 UTC on 2 January")
	}
	return t.UTC().Format("15:04:05 UTC")
}

// address returns the host:port of a broker or coordinator, or "" if b is nil or has no host.
func address(b interface {
	GetHost() string
	GetPort() int32
}) string {
	if b.GetHost() == "" {
		return ""
	}
	return net.JoinHostPort(b.GetHost(), decimal(b.GetPort()))
}

func decimal(n int32) string { return strconv.Itoa(int(n)) }

func decimals(numbers []int32) []string {
	texts := make([]string, len(numbers))
	for i, n := range numbers {
		texts[i] = decimal(n)
	}
	return texts
}

// atLeast formats a count. If the count is incomplete, the result is "≥ n", or "unknown" if n is 0.
func atLeast(n int, incomplete bool) string {
	switch {
	case !incomplete:
		return english.Number(n)
	case n == 0:
		return "unknown"
	default:
		return "≥ " + english.Number(n)
	}
}
