package partitions

import (
	"regexp"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// A condition is a test case for one situation of broker 2, such as a crash or a firewall that blocks it. It holds what
// coordsvc may observe in that situation, and the expected diagnosis.
type condition struct {
	name    string
	replies []Reply
	listed  bool
	quorum  Hearing
	// replicates is true if broker 2 is in the ISR of a partition that has a leader. answersOthers is true if broker 2 has
	// responded to at least one other request during the same API call.
	replicates, answersOthers bool

	state BrokerState
	says  string // a regular expression that the cause and the advice must match
	// harmfulAdvice matches advice that would do damage in this condition. It is nil if any advice is acceptable.
	harmfulAdvice *regexp.Regexp
}

var (
	// unconditionalRestart matches advice to restart a broker right away, with no check or retry first.
	unconditionalRestart = regexp.MustCompile(`its process is hung|^[Rr]estart|\. Restart`)
	anyRestart           = regexp.MustCompile(`(?i)restart`)
)

var conditions = []condition{
	{name: "running", replies: []Reply{ReplyAnswered}, listed: true, quorum: QuorumHears, state: BrokerUp, harmfulAdvice: anyRestart},
	{name: "behind a slow link", replies: []Reply{ReplyOutOfTime}, listed: true, quorum: QuorumHears, state: BrokerNotChecked, says: "ran out of time", harmfulAdvice: anyRestart},
	{name: "behind a slow link, after one answer", replies: []Reply{ReplyOutOfTime}, listed: true, quorum: QuorumHears, answersOthers: true, state: BrokerNotChecked, says: "probably too short"},
	{
		name: "short of CPU", replies: []Reply{ReplyProbesLate}, listed: true, quorum: QuorumHears, answersOthers: true,
		state: BrokerSilent, says: `Try again with a longer timeout`, harmfulAdvice: unconditionalRestart,
	},
	{
		name: "short of CPU for the rest of the call", replies: []Reply{ReplyUnanswered}, listed: true, quorum: QuorumHears, answersOthers: true,
		state: BrokerNotChecked, says: `overloaded, or a proxy lost the response Try again with a longer timeout.*is hung`, harmfulAdvice: unconditionalRestart,
	},
	{
		name: "too short of CPU to keep up with the quorum", replies: []Reply{ReplyUnanswered}, listed: true, quorum: QuorumCatchingUp, answersOthers: true,
		state: BrokerSilent, says: `Try again with a longer timeout`, harmfulAdvice: unconditionalRestart,
	},
	{name: "starting", replies: []Reply{ReplyUnreachable, ReplyUnanswered}, quorum: QuorumHears, state: BrokerDown, says: `running, but not serving.*Wait until.*listeners`, harmfulAdvice: unconditionalRestart},
	{name: "starting, and reading the metadata log", replies: []Reply{ReplyUnreachable, ReplyUnanswered}, quorum: QuorumCatchingUp, state: BrokerDown, says: `Wait until`, harmfulAdvice: unconditionalRestart},
	{name: "without the listener", replies: []Reply{ReplyUnreachable}, quorum: QuorumHears, replicates: true, state: BrokerNotChecked, says: "listener", harmfulAdvice: anyRestart},
	{name: "rejecting the login", replies: []Reply{ReplyOwnTrouble}, listed: true, state: BrokerNotChecked, harmfulAdvice: anyRestart},
	{name: "behind a slow link, with ZooKeeper", replies: []Reply{ReplyOutOfTime}, listed: true, state: BrokerNotChecked, says: `probably too short, unless a broker is hung`},
	{name: "crashed seconds ago", replies: []Reply{ReplyRefused}, listed: true, quorum: QuorumHears, state: BrokerNotChecked, says: `just crashed.*firewall`},
	{name: "crashed during the call", replies: []Reply{ReplyRefused, ReplyUnreachable}, listed: true, quorum: QuorumHears, answersOthers: true, state: BrokerNotChecked, says: `just crashed`},
	{name: "crashed during the call, with ZooKeeper", replies: []Reply{ReplyUnreachable}, listed: true, answersOthers: true, state: BrokerSilent, says: `start it if it has stopped`},
	{name: "crashed, and still in an ISR", replies: []Reply{ReplyUnreachable}, quorum: QuorumLost, replicates: true, state: BrokerDown, says: `Start broker 2\.$`},
	{name: "crashed, and still listed", replies: []Reply{ReplyRefused}, listed: true, quorum: QuorumLost, state: BrokerDown, says: `Start broker 2\.$`},
	{name: "crashed", replies: []Reply{ReplyUnreachable}, quorum: QuorumLost, state: BrokerDown, says: `Start broker 2\.$`},
	{name: "crashed long ago", replies: []Reply{ReplyUnreachable}, quorum: QuorumOmits, state: BrokerDown, says: `Start broker 2\.$`},
	{name: "frozen, and still listed", replies: []Reply{ReplyUnanswered, ReplyStalled}, listed: true, quorum: QuorumLost, state: BrokerSilent, says: `if it has stopped, or restart it`},
	{name: "frozen", replies: []Reply{ReplyUnanswered}, quorum: QuorumLost, state: BrokerDown, says: `restart it`},
	{name: "stuck handlers, at first", replies: []Reply{ReplyUnanswered, ReplyOutOfTime}, listed: true, quorum: QuorumHears, state: BrokerNotChecked, says: `is hung`},
	{name: "stuck handlers", replies: []Reply{ReplyStalled}, listed: true, quorum: QuorumHears, state: BrokerSilent, says: `probably hung.*proxy.*restart it`},
	{name: "stuck handlers, and still in an ISR", replies: []Reply{ReplyStalled}, listed: true, quorum: QuorumHears, replicates: true, state: BrokerSilent, says: `probably hung`},
	{name: "lagging behind the quorum", replies: []Reply{ReplyAnswered}, listed: true, quorum: QuorumCatchingUp, state: BrokerCutOff, harmfulAdvice: anyRestart},
	{name: "cut off", replies: []Reply{ReplyAnswered}, quorum: QuorumLost, state: BrokerCutOff, says: "cut off", harmfulAdvice: anyRestart},
	{
		name: "behind a firewall", replies: []Reply{ReplyRefused, ReplyUnanswered}, listed: true, quorum: QuorumHears,
		state: BrokerNotChecked, says: `crashed.*firewall`, harmfulAdvice: unconditionalRestart,
	},
	{name: "behind a tunnel whose far end is gone", replies: []Reply{ReplyUnreachable}, listed: true, quorum: QuorumHears, state: BrokerNotChecked, says: "tunnel", harmfulAdvice: unconditionalRestart},
	{name: "behind a proxy that loses some responses", replies: []Reply{ReplyAnswered}, listed: true, quorum: QuorumHears, state: BrokerUp, harmfulAdvice: anyRestart},
	{name: "behind a proxy that swallows all requests", replies: []Reply{ReplyStalled}, listed: true, quorum: QuorumHears, state: BrokerSilent, says: "proxy", harmfulAdvice: unconditionalRestart},
}

// diagnose returns coordsvc's diagnosis of a broker in condition c. It also returns the advice for that broker, followed
// by the advice for the whole cluster.
func (c condition) diagnose(reply Reply, quorum Hearing) (b Broker, advice string) {
	o := Observation{Node: 2, Reply: reply, Listed: c.listed, Quorum: quorum, Replicates: c.replicates, AnswersOthers: c.answersOthers, HasWorked: true}
	if reply == ReplyOutOfTime {
		o.Cause = "the call ran out of time"
		o.UnexplainedDelay = true
	}
	b = o.Broker()
	e := new(Evidence)
	e.Set(2, b)
	return b, b.Advice.Text + e.Outage(nil).Advice().Text
}

func TestEachBrokerFailureGetsTheRightDiagnosis(t *testing.T) {
	for _, c := range conditions {
		for _, reply := range c.replies {
			b, advice := c.diagnose(reply, c.quorum)
			assert.Equal(t, c.state, b.State, c.name)
			assert.Regexp(t, c.says, b.Cause+" "+advice, c.name)
		}
	}
}

// coordsvc must not advise a harmful restart, even when it gets no information from the controller quorum. Without that
// information, a broker behind a firewall can look like one that has crashed.
func TestUnknownQuorumStateDoesNotLeadToHarmfulRestartAdvice(t *testing.T) {
	for _, c := range conditions {
		for _, reply := range c.replies {
			for _, quorum := range []Hearing{c.quorum, QuorumUnknown, QuorumSilent} {
				if _, advice := c.diagnose(reply, quorum); c.harmfulAdvice != nil {
					assert.NotRegexp(t, c.harmfulAdvice, advice, "%s, quorum state %d", c.name, quorum)
				}
			}
		}
	}
}

// A call that is short of time may fail to read the controller quorum too, and a ZooKeeper cluster has no such quorum.
func TestTimeoutMayMeanAHangWhateverTheQuorumShows(t *testing.T) {
	for _, quorum := range []Hearing{QuorumUnknown, QuorumSilent, QuorumHears, QuorumCatchingUp, QuorumLost, QuorumOmits} {
		o := Observation{Reply: ReplyOutOfTime, Listed: true, Quorum: quorum, UnexplainedDelay: true}
		assert.Contains(t, o.Broker().Cause, "is hung", quorum)
	}
}

// A hung broker can tie up all connections to it, so even a wait for a free connection may mean a hang.
func TestAnyTimeoutMayMeanAHangIfTheQuorumHearsTheBroker(t *testing.T) {
	o := Observation{Reply: ReplyOutOfTime, Listed: true, Quorum: QuorumHears, AnswersOthers: true}
	require.Contains(t, o.Broker().Cause, "is hung")
}

func TestTimeoutDoesNotHideThatThePoolDroppedTheBroker(t *testing.T) {
	o := Observation{Reply: ReplyOutOfTime, Listed: true, Quorum: QuorumSilent, UnexplainedDelay: true, Dropped: true}
	require.True(t, o.Broker().Dropped)
}

func TestStartingBrokerIsDistinguishedFromADeadOne(t *testing.T) {
	for quorum, want := range map[Hearing]bool{QuorumHears: true, QuorumCatchingUp: true, QuorumLost: false, QuorumOmits: false, QuorumUnknown: false, QuorumSilent: false} {
		require.Equal(t, want, Observation{Reply: ReplyUnreachable, Quorum: quorum}.Broker().IsStarting(), quorum)
	}
}

// An address that has never worked may be wrong, so a refused connection doesn't prove that the broker has stopped.
func TestRefusedConnectionDoesNotMarkABrokerDownIfItsAddressNeverWorked(t *testing.T) {
	require.Equal(t, BrokerSilent, Observation{Reply: ReplyRefused, Listed: true}.Broker().State)
}

func TestRefusedConnectionMarksABrokerDownIfThereIsASecondSign(t *testing.T) {
	for sign, o := range map[string]Observation{
		"its address has worked": {HasWorked: true},
		"the quorum has lost it": {Quorum: QuorumLost},
		"the quorum is down too": {Quorum: QuorumSilent},
	} {
		o.Reply = ReplyRefused
		o.Listed = true
		require.Equal(t, BrokerDown, o.Broker().State, sign)
	}
}

func TestBrokerWithASetbackDuringTheCallIsNotChecked(t *testing.T) {
	for _, setback := range []Setback{NoLongerListed, FellBehind, StoppedAnswering} {
		require.Equal(t, BrokerNotChecked, Observation{Listed: true, Setback: setback}.Broker().State, setback)
	}
}
