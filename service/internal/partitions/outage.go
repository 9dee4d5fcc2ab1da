package partitions

import (
	"fmt"
	"slices"
	"strings"

	"github.com/coordsvc/coordsvc/internal/text/english"
	"github.com/coordsvc/coordsvc/internal/text/suggest"
)

// A Remedy is what the operator should do about a broker that is down or not responding. Different failures can look the
// same to coordsvc, so a remedy must be safe to follow for every failure that fits the symptoms.
type Remedy int

// These are the remedies. For what each one tells the operator, see remedyTexts. The remedy Start has no entry there,
// because it only says to start the broker.
const (
	// These remedies are for a broker in the state BrokerDown.
	Start Remedy = iota + 1
	StartOrAwait
	StartOrRestart
	StartAwaitOrRestart
	AwaitStart

	// These remedies are for a broker in the state BrokerSilent.
	TryLonger
	CheckProcess
	CheckHandlers
)

// remedyTexts holds the advice for each remedy, in a singular and a plural form. For stopped brokers, [Outage.repairs]
// puts a sentence such as "Start broker 2." before this advice.
var remedyTexts = []struct {
	remedy       Remedy
	one, several string
	suggests     suggest.Set
}{
	{StartOrAwait,
		"If %s is already running, check its log, and wait if it is still starting.",
		"If %s are already running, check their logs, and wait if they are still starting.", nil},
	{StartOrRestart,
		"If %s is still running, its process is hung, so restart it.",
		"If %s are still running, their processes are hung, so restart them.", nil},
	{StartAwaitOrRestart,
		"If %s is already running, check its log: wait if it is still starting, or restart it if it is hung.",
		"If %s are already running, check their logs: wait if they are still starting, or restart them if they are hung.", nil},
	{AwaitStart,
		"Wait until %s has finished starting or shutting down, and watch its log. If it makes no progress, check its listeners too.",
		"Wait until %s have finished starting or shutting down, and watch their logs. If they make no progress, check their listeners too.", nil},
	{TryLonger,
		"Try again with " + suggest.Timeout.Phrase + ", because %s answers other requests and may only be overloaded. If that fails too, it is probably hung and needs a restart.",
		"Try again with " + suggest.Timeout.Phrase + ", because %s answer other requests and may only be overloaded. If that fails too, they are probably hung and need a restart, one at a time.", suggest.Set{suggest.Timeout}},
	{CheckProcess,
		"Check %s: start it if it has stopped, or restart it if it is hung.",
		"Check %s: start them if they have stopped, or restart them one at a time if they are hung.", nil},
	{CheckHandlers,
		"Check %s: if its other clients time out too, it is hung, so restart it. Otherwise check any proxy or tunnel in front of it.",
		"Check %s: if their other clients time out too, they are hung, so restart them one at a time. Otherwise check any proxy or tunnel in front of them.", nil},
}

// An Outage lists the nodes that need the operator's attention.
type Outage struct {
	// Down are the brokers that are down (BrokerDown). Silent are those that Kafka lists, but that don't respond
	// (BrokerSilent).
	Down, Silent Nodes

	cutOff      Nodes
	controllers Nodes // dedicated controllers that are voters, and are down or lagging
	evidence    *Evidence
}

// Outage returns the nodes that the operator should bring back. A node in "ignored" doesn't count as down or as cut off
// from the controllers. Such nodes come from --ignore-broker.
func (e *Evidence) Outage(ignored []int32) Outage {
	isLostController := func(node int32) bool { return e.Behind.Has(node) && e.Broker(node).State == BrokerUp }

	// Report a silent broker even if --ignore-broker names it. Kafka still lists such a broker although it doesn't respond,
	// so its partitions may be stuck waiting for it.
	return Outage{
		Down:        e.In(BrokerDown).Without(ignored),
		Silent:      e.In(BrokerSilent),
		cutOff:      e.In(BrokerCutOff).Without(ignored),
		controllers: e.Voters.Where(isLostController).Without(ignored),
		evidence:    e,
	}
}

// Advice returns the steps that end the outage, in the order in which to take them. It is empty if there is no outage:
// o.Down and o.Silent are empty, and [Evidence.MayBeFrozen] is false. All commands use this text, so
// that their advice agrees.
//
// Restoring the quorum or ZooKeeper comes first, because a broker can't start without it. Restarting an unresponsive
// broker comes last: it may still be doing some work, which the cluster may depend on while other nodes are down.
func (o Outage) Advice() suggest.Advice {
	switch {
	case o.evidence.ZooKeeperInDoubt && o.evidence.Frozen:
		return sequence(suggest.Say("Check ZooKeeper, and don't stop any broker until it is back."), "Then", o.repairs(NodesOf(o.Down, o.Silent)))
	case o.evidence.ZooKeeperInDoubt:
		return sequence(suggest.Say("Check that ZooKeeper is up before you stop any broker."), "Then", o.repairs(NodesOf(o.Down, o.Silent)))
	case o.evidence.Frozen:
		return o.adviceWithoutQuorum()
	case o.Silent == nil:
		return o.repairs(o.Down)
	}
	first := []suggest.Advice{o.repairs(o.Down)}
	if n := len(o.controllers); n > 0 {
		first = append(first, suggest.Say("Start ", english.Nodes(o.controllers, o.controllers), english.Form(n, " if it is down.", " if they are down.")))
	}
	if o.cutOff != nil {
		first = append(first, suggest.Say(o.evidence.CutOffAdvice(o.cutOff)))
	}
	return sequence(suggest.Join(first...), "Once every other node is up,", o.repairs(o.Silent))
}

// CoversAll reports whether [Outage.Advice] already mentions the stopped controllers, and the brokers that are cut off
// from the controllers. If so, callers need not mention them again.
func (o Outage) CoversAll() bool { return !o.evidence.MayBeFrozen() && o.Silent != nil }

// adviceWithoutQuorum returns the advice for a cluster whose controller quorum is down. No broker can start without the
// quorum, so the first step is to start the controllers. In combined mode, one process is both a broker and a controller.
// If coordsvc knows that a failed broker is such a process, the advice begins with that broker.
func (o Outage) adviceWithoutQuorum() suggest.Advice {
	failing := NodesOf(o.Down, o.Silent)
	voters := failing.Where(o.evidence.Voters.Has)
	first := suggest.Say("Check that a majority of the controllers are running, and start those that are down, because no broker can start without them.")
	switch {
	case failing == nil:
		return suggest.Say("Check that a majority of the controllers are running.")
	case o.evidence.Voters == nil:
		role := english.Form(len(failing), " is a controller too (combined mode), begin with it.", " are controllers too (combined mode), begin with them.")
		return suggest.Say(sequence(first, "Then", o.repairs(failing)), " If ", english.Brokers(failing), role)
	case voters != nil:
		first = suggest.Say(o.repairs(voters), " If that doesn't bring the quorum back, check the other controllers.")
	}
	return sequence(first, "Once the quorum is back,", o.repairs(failing.Without(voters)))
}

// repairs returns the sentences that tell the operator what to do about the given brokers. "Start broker 2" must come
// first, because a sentence such as "If broker 2 is already running, check its log" makes sense only after it.
func (o Outage) repairs(brokers Nodes) suggest.Advice {
	var steps []suggest.Advice
	if stopped := o.evidence.Stopped(brokers.Where(o.Down.Has)); stopped != nil {
		steps = append(steps, suggest.Say("Start ", english.Brokers(stopped), "."))
	}
	for _, text := range remedyTexts {
		nodes := brokers.Where(func(node int32) bool { return o.evidence.Broker(node).Remedy == text.remedy })
		if nodes != nil {
			step := fmt.Sprintf(english.Form(len(nodes), text.one, text.several), english.Brokers(nodes))
			steps = append(steps, suggest.Advice{Text: step, Suggests: text.suggests})
		}
	}
	return suggest.Join(steps...)
}

// Before prefixes the given advice with the steps that end the outage. Use it for any advice that may lead to a broker
// restart, because a restart is safe only after the outage has ended.
func (o Outage) Before(advice suggest.Advice) suggest.Advice {
	return sequence(o.Advice(), "After that,", advice)
}

// sequence joins two pieces of advice, of which either may be empty. The linking words, such as "Then", go between them.
func sequence(first suggest.Advice, link string, second suggest.Advice) suggest.Advice {
	if first.Text != "" && second.Text != "" {
		second.Text = link + " " + strings.ToLower(second.Text[:1]) + second.Text[1:]
	}
	return suggest.Join(first, second)
}

// Stopped returns those of the given brokers that an operator may need to start. It leaves out a broker that is in the
// middle of starting or shutting down (see [Broker.IsStarting]).
func (e *Evidence) Stopped(down []int32) Nodes {
	return NodesOf(down).Where(func(node int32) bool { return !e.Broker(node).IsStarting() })
}

// DownClause returns "brokers 2 and 3 are down", or "broker 3 is running, but not serving", or both.
func (e *Evidence) DownClause(down []int32) string {
	var clauses []string
	stopped := e.Stopped(down)
	if stopped != nil {
		clauses = append(clauses, english.Brokers(stopped)+english.Form(len(stopped), " is", " are")+" down")
	}
	if starting := NodesOf(down).Without(stopped); starting != nil {
		clauses = append(clauses, english.Brokers(starting)+english.Form(len(starting), " is", " are")+" running, but not serving")
	}
	return strings.Join(clauses, ", and ")
}

// HasStarting reports whether one of the brokers is starting or shutting down. See [Broker.IsStarting].
func (e *Evidence) HasStarting(nodes []int32) bool {
	return slices.ContainsFunc(nodes, func(node int32) bool { return e.Broker(node).IsStarting() })
}

// MayBeFrozen reports whether e.Frozen is set, or might be if coordsvc had checked ZooKeeper.
func (e *Evidence) MayBeFrozen() bool { return e.Frozen || e.ZooKeeperInDoubt }

// FrozenClause returns a clause that names what is down, either ZooKeeper or the controller quorum. Use it only if
// e.Frozen is set.
func (e *Evidence) FrozenClause() string {
	if e.ZooKeeperInDoubt {
		return "ZooKeeper is probably down"
	}
	return "the controller quorum is not responding"
}
