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
	// The tones below are shown in gray.
	fine    tone = "fine"
	info    tone = "info"
	unknown tone = "unknown"
	moves   tone = "moves"
)

// An answer is the part of a page that shows the result. It has a headline, followed by advice and details.
type answer struct {
	Tone     tone
	Verdict  string // colored words before the headline, such as "NOT SAFE"
	Headline headline
	Cause    string
	Effects  []string  // one line each, below the cause
	Accepted []string  // the harm that the user accepts with the exceptions, one line each, above the effects
	Action   string    // what to do, shown between the headline and the effects
	Alarm    bool      // color the headline's background even though Verdict is empty
	Checked  time.Time // when the check began; if it is zero, the page has no "Checked at" line
	Millis   int
	Copies   *copies

	// WaitLonger is set if a longer timeout might give a better answer.
	WaitLonger *control
	// Exception repeats the check with the exceptions that the advice suggests.
	Exception *control
	// Resend makes console.js submit the form that it has kept in the tab's history (resend.go).
	Resend bool

	// Mistake is set if the question has a mistake in a field of the form.
	Mistake *mistake

	// Suggestions link to the keys that the user may have meant, or to other questions, and are shown right below the cause.
	Suggestions []link

	Fix       *fix
	SignIn    bool // show the token field
	Notices   []notice
	Unchecked *unchecked

	// These fields hold the details, such as a table. At most one of them is set.
	Overview   *overview
	Found      *foundKeys
	Explained  *explainedKey
	Brokers    *brokerTable
	Partitions *partitionList
	Stop       *stopEffects
	Keys       *keyList
	Refused    []refusedKey
	Addresses  *addressList

	LinksLabel string
	Links      []link
	Controls   []*control // follow the links

	isEmptyForm bool           // the user has not asked anything yet
	status      *status.Status // decides the HTTP status; nil means 200
}

// A headline is the main sentence of a page. It may contain a key or another untrusted name, which the template formats
// differently from the text before and after it.
type headline struct {
	Before string
	Name   *name
	After  string
}

func plainHeadline(text string) headline { return headline{Before: text} }

func headlineWithName(before, text, after string) headline {
	return headline{before, shortName(text), after}
}

// Title returns the headline as plain text.
func (a *answer) Title() string {
	h := a.Headline
	if h.Name == nil {
		return a.Verdict + h.Before
	}
	return h.Before + h.Name.String() + h.After
}

// Failed reports whether the answer is an error.
func (a *answer) Failed() bool { return a.status != nil }

// A mistake is an error message that console.js shows at the field with the given name.
type mistake struct{ Field, Text string }

// A fix is a box that says what to do.
type fix struct {
	Title, Text, Command string
	AboutCommand         string // optional text above Command that says what the command does
	LastResort           *fix
}

// A notice is one line about a problem.
type notice struct {
	Tone          tone
	Lead, Text    string
	Command, More string
	Link          *link
	Control       *control
}

type link struct{ Text, URL string }

// A mark shows a state as an icon and a short text, because color alone is not enough.
type mark struct {
	Tone tone
	Text string
}
