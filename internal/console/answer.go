package console

import (
	"time"

	"google.golang.org/grpc/status"
)

// A tone names an icon and its color in the stylesheet.
type tone string

const (
	good   tone = "good"
	warn   tone = "warn"
	bad    tone = "bad"
	locked tone = "locked" // a permission is missing
	up     tone = "up"
	// These are gray.
	fine    tone = "fine"
	info    tone = "info"
	unknown tone = "unknown"
	moves   tone = "moves"
)

// An answer is the right side of a page: one sentence, then what helps, then the evidence.
type answer struct {
	Tone     tone
	Verdict  string // the colored words before the headline
	Headline headline
	Cause    string
	Effects  []string  // one line each, below the cause
	Action   string    // stands between the headline and the effects
	Alarm    bool      // tint the head, although it has no verdict
	Checked  time.Time // zero if the page did not ask Kafka
	Millis   int
	Copies   *copies

	Fix       *fix
	SignIn    bool // show the token field
	Notices   []notice
	Unchecked *unchecked

	// At most one kind of evidence is set.
	Overview  *overview
	Found     *foundKeys
	Explained *explainedKey
	Brokers   *brokerTable
	Stop      *stopEffects
	Keys      *keyList
	Refused   []refusedKey
	Addresses *addressList

	LinksLabel string
	Links      []link

	invitation bool           // the user has not asked anything yet
	status     *status.Status // nil: 200
}

// A headline is a sentence that may contain a name.
type headline struct {
	Before string
	Name   *name
	After  string
}

func say(text string) headline { return headline{Before: text} }

func sayWith(before, text, after string) headline { return headline{before, shortName(text), after} }

// Title returns the headline as plain text.
func (a *answer) Title() string {
	h := a.Headline
	if h.Name == nil {
		return a.Verdict + h.Before
	}
	return h.Before + h.Name.String() + h.After
}

// A fix is a box that says what to do.
type fix struct {
	Title, Text, Command string
	AboutCommand         string // stands between the advice of the API and a command that the console adds
	LastResort           *fix
}

// A notice is one line about a problem.
type notice struct {
	Tone          tone
	Lead, Text    string
	Command, More string
	Link          *link
}

type link struct{ Text, URL string }

// A mark is a state as an icon and a word, because color alone is not enough.
type mark struct {
	Tone tone
	Text string
}
