package partitions

import (
	"regexp"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// A condition is something that can really happen to broker 2, with the ways in which coordsvc may observe it.
type condition struct {
	name    string
	replies []Reply
	listed  bool
	quorum  Hearing
	// replicates and answersOthers are those of the Observation.
	replicates, answersOthers bool

	state BrokerState
	says  string // a regular expression for the cause and the advice
	// harms matches the advice that would hurt in this condition. Nil means that nothing can hurt.
	harms *regexp.Regexp
}

var (
	// A restart is advised outright unless the sentence first asks whether the broker is hung, or to try again.
	outrightRestart = regexp.MustCompile(`its process is hung|^[Rr]estart|\. Restart`)
	anyRestart      = regexp.MustCompile(`(?i)restart`)
)

var conditions = []condition{
	{name: "running", replies: []Reply{ReplyAnswered}, listed: true, quorum: QuorumHears, state: BrokerUp, harms: anyRestart},
	{name: "behind a slow link", replies: []Reply{ReplyOutOfTime}, listed: true, quorum: QuorumHears, state: BrokerNotChecked, says: "ran out of time", harms: anyRestart},
	{
		name: "short of CPU", replies: []Reply{ReplyProbesLate}, listed: true, quorum: QuorumHears, answersOthers: true,
		state: BrokerSilent, says: `Try again with a longer --timeout`, harms: outrightRestart,
	},
	{
		name: "short of CPU for the rest of the call", replies: []Reply{ReplyUnanswered}, listed: true, quorum: QuorumHears, answersOthers: true,
		state: BrokerNotChecked, says: `overloaded, or a proxy lost the response Try again with a longer --timeout.*is hung`, harms: outrightRestart,
	},
	{
		name: "too short of CPU to keep up with the quorum", replies: []Reply{ReplyUnanswered}, listed: true, quorum: QuorumCatchingUp, answersOthers: true,
		state: BrokerSilent, says: `Try again with a longer --timeout`, harms: outrightRestart,
	},
	{name: "starting", replies: []Reply{ReplyUnreachable, ReplyUnanswered}, quorum: QuorumHears, state: BrokerDown, says: `running, but not serving.*Wait until.*listeners`, harms: outrightRestart},
	{name: "starting, and reading the metadata log", replies: []Reply{ReplyUnreachable, ReplyUnanswered}, quorum: QuorumCatchingUp, state: BrokerDown, says: `Wait until`, harms: outrightRestart},
	{name: "without the listener", replies: []Reply{ReplyUnreachable}, quorum: QuorumHears, replicates: true, state: BrokerNotChecked, says: "listener", harms: anyRestart},
	{name: "crashed seconds ago", replies: []Reply{ReplyRefused}, listed: true, quorum: QuorumHears, state: BrokerNotChecked, says: `just crashed.*firewall`},
	{name: "crashed, and still listed", replies: []Reply{ReplyRefused}, listed: true, quorum: QuorumLost, state: BrokerDown, says: `Start broker 2\.$`},
	{name: "crashed", replies: []Reply{ReplyUnreachable}, quorum: QuorumLost, state: BrokerDown, says: `Start broker 2\.$`},
	{name: "crashed long ago", replies: []Reply{ReplyUnreachable}, quorum: QuorumOmits, state: BrokerDown, says: `Start broker 2\.$`},
	{name: "frozen, and still listed", replies: []Reply{ReplyUnanswered, ReplyStalled}, listed: true, quorum: QuorumLost, state: BrokerSilent, says: `restart it`},
	{name: "frozen", replies: []Reply{ReplyUnanswered}, quorum: QuorumLost, state: BrokerDown, says: `restart it`},
	{name: "stuck handlers, at first", replies: []Reply{ReplyUnanswered, ReplyOutOfTime}, listed: true, quorum: QuorumHears, state: BrokerNotChecked, says: `is hung`},
	{name: "stuck handlers", replies: []Reply{ReplyStalled}, listed: true, quorum: QuorumHears, state: BrokerSilent, says: `probably hung.*proxy.*restart it`},
	{name: "cut off", replies: []Reply{ReplyAnswered}, quorum: QuorumLost, state: BrokerCutOff, says: "cut off", harms: anyRestart},
	{
		name: "behind a firewall", replies: []Reply{ReplyRefused, ReplyUnanswered}, listed: true, quorum: QuorumHears,
		state: BrokerNotChecked, says: `crashed.*firewall`, harms: outrightRestart,
	},
	{name: "behind a tunnel whose far end is gone", replies: []Reply{ReplyUnreachable}, listed: true, quorum: QuorumHears, state: BrokerNotChecked, says: "tunnel", harms: outrightRestart},
	{name: "behind a proxy that loses some responses", replies: []Reply{ReplyAnswered}, listed: true, quorum: QuorumHears, state: BrokerUp, harms: anyRestart},
	{name: "behind a proxy that swallows all requests", replies: []Reply{ReplyStalled}, listed: true, quorum: QuorumHears, state: BrokerSilent, says: "proxy", harms: outrightRestart},
}

// judge returns the state of the broker in a condition, and all advice about it.
func (c condition) judge(reply Reply, quorum Hearing) (b Broker, advice string) {
	o := Observation{Node: 2, Reply: reply, Listed: c.listed, Quorum: quorum, Replicates: c.replicates, AnswersOthers: c.answersOthers, HasWorked: true}
	if reply == ReplyOutOfTime {
		o.Cause = "the call ran out of time"
	}
	b = o.Broker()
	e := new(Evidence)
	e.Set(2, b)
	return b, b.Advice + e.Outage(nil).Advice()
}

func TestEveryConditionOfABroker(t *testing.T) {
	for _, c := range conditions {
		for _, reply := range c.replies {
			b, advice := c.judge(reply, c.quorum)
			assert.Equal(t, c.state, b.State, c.name)
			assert.Regexp(t, c.says, b.Cause+" "+advice, c.name)
		}
	}
}

// Without the quorum's word, several conditions look the same. Each of them must survive the advice that they share.
func TestAdviceIsHarmlessWhateverTheQuorumShows(t *testing.T) {
	for _, c := range conditions {
		for _, reply := range c.replies {
			for _, quorum := range []Hearing{c.quorum, QuorumUnknown, QuorumSilent} {
				if _, advice := c.judge(reply, quorum); c.harms != nil {
					assert.NotRegexp(t, c.harms, advice, "%s, hearing %d", c.name, quorum)
				}
			}
		}
	}
}

func TestOnlyTheQuorumShowsThatABrokerIsStarting(t *testing.T) {
	for quorum, want := range map[Hearing]bool{QuorumHears: true, QuorumCatchingUp: true, QuorumLost: false, QuorumOmits: false, QuorumUnknown: false, QuorumSilent: false} {
		require.Equal(t, want, Observation{Reply: ReplyUnreachable, Quorum: quorum}.Broker().IsStarting(), quorum)
	}
}

// An address that has never worked may be wrong, so its refusal alone doesn't show that the broker has stopped.
func TestRefusalAtAnUnprovenAddressIsNotDown(t *testing.T) {
	require.Equal(t, BrokerSilent, Observation{Reply: ReplyRefused, Listed: true}.Broker().State)
}
