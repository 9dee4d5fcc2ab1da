package verdict

import (
	"fmt"
	"slices"

	"github.com/coordsvc/coordsvc/internal/text/english"
	"github.com/coordsvc/coordsvc/internal/text/suggest"
	"github.com/coordsvc/coordsvc/service/internal/inspect"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// LaggingVoters returns the voters that are down or lag behind the quorum leader.
func (j *Judge) LaggingVoters() []int32 {
	q := j.facts.Quorum
	return filter(q.Voters, func(node int32) bool {
		brokerIsDown := !j.runs(node) && j.facts.HasReplica(node)
		onlyLooksCurrent := q.ByOffsets && node != q.Leader && brokerIsDown
		return slices.Contains(q.Lagging, node) || onlyLooksCurrent
	})
}

func (s *Stop) stopsVoter() bool {
	return !s.IgnoreQuorum && slices.ContainsFunc(s.facts.Quorum.Voters, s.stops)
}

// ReliesOnVoters reports whether a Safe verdict would be wrong if a dedicated controller had just stopped. That is the case
// if a voter will or may stop, or if the caller of is-whole has named a voter that is not a running broker.
func (s *Stop) ReliesOnVoters() bool {
	namesVoter := slices.ContainsFunc(s.facts.Quorum.Voters, partitions.NodesOf(s.expected).Without(s.facts.Brokers).Has)
	mayStopVoter := s.unplacedVoters() != nil || slices.ContainsFunc(s.MayShareHost, partitions.NodesOf(s.facts.Quorum.Voters).Has)
	return !s.IgnoreQuorum && (s.stopsVoter() || mayStopVoter || namesVoter)
}

// votersNotConfirmed returns a reason if the call ended before it could tell whether the other voters are still running.
func votersNotConfirmed(s *Stop) *Reason {
	nodes := s.remaining(s.facts.UnconfirmedVoters)
	if nodes == nil || !s.ReliesOnVoters() {
		return nil
	}

	names := english.Nodes(nodes, nodes)
	fact := "whether " + names + english.Form(len(nodes), " is", " are") + " still running"
	r := notChecked(fact, "the check ended before the quorum leader reported a new fetch from "+names, suggest.Say("Try again with ", suggest.Timeout, "."))
	r.Brokers = nodes
	return r
}

// BreaksQuorum reports whether a voter is among the stopping nodes, and the up-to-date voters that remain would not be a
// majority.
func (s *Stop) BreaksQuorum() bool {
	voters := s.facts.Quorum.Voters
	return slices.ContainsFunc(voters, s.stops) && s.votersLeft() <= len(voters)/2
}

func (s *Stop) votersLeft() int {
	return len(partitions.NodesOf(s.facts.Quorum.Voters).Without(s.Nodes).Without(s.LaggingVoters()))
}

// skipsQuorum reports whether --ignore-quorum is set and applies to this stop. The flag allows a stop even if it may break
// the controller quorum, or if coordsvc can't read the quorum.
func (s *Stop) skipsQuorum() bool { return s.IgnoreQuorum && s.maySkipQuorum() }

func (s *Stop) maySkipQuorum() bool {
	works, known := s.facts.Quorum.Works()
	isDown := known && !works

	// Don't honor --ignore-quorum if the quorum is already down, because Kafka then can't move partition leaders off a
	// stopping broker. The exception is when all stopping nodes are dedicated controllers. They host no partitions, so
	// readsTopics is false and no leader has to move.
	return !isDown || !s.readsTopics()
}

// lostMajority returns a reason to wait if the controller quorum still names a leader, but has lost its majority. Call it
// only if --ignore-quorum is set, in place of the usual majority checks. The flag can't waive this check, because Kafka
// can't move partition leaders without a majority.
func (s *Stop) lostMajority() *Reason {
	// Report nothing if --ignore-quorum still applies, because the quorum isn't known to be down or no partition leader has
	// to move. Also report nothing if we don't know the voters, and so can't count a majority.
	if s.skipsQuorum() || s.facts.Quorum.Voters == nil {
		return nil
	}
	r := &Reason{Message: "the controller quorum has lost its majority", outageFirst: true, Brokers: s.LaggingVoters(), WaitingHelps: true}
	s.blameDown(r, s.down)
	return r
}

// noMajority returns a reason if the controller quorum would lack a majority of up-to-date voters after the stop. Kafka
// needs that majority to move partition leaders, so the rule applies even if no voter stops.
func noMajority(s *Stop) *Reason {
	// With --ignore-quorum, the operator accepts that stopping the nodes could break the quorum. So check only whether the
	// majority is already lost.
	if s.IgnoreQuorum {
		return s.lostMajority()
	}
	voters, lagging := s.facts.Quorum.Voters, s.LaggingVoters()
	left := s.remaining(voters)
	current := filter(left, func(node int32) bool { return !slices.Contains(lagging, node) })
	majority := len(voters)/2 + 1
	if voters == nil || len(current) >= majority {
		return nil
	}
	message := fmt.Sprintf("only %d of %s would be left, and the controller quorum needs %d", len(current), english.Count(len(voters), "voter"), majority)
	usable := filter(voters, func(node int32) bool {
		return !slices.Contains(lagging, node) || !slices.Contains(s.IgnoreBrokers, node)
	})

	var exception *suggest.Suggestion
	if s.maySkipQuorum() {
		exception = &suggest.IgnoreQuorum
	}

	switch {
	case len(s.remaining(usable)) >= majority:
		return s.waitForVoters(message)
	case len(usable) > majority && s.Controllers == nil:
		return stopFewerBrokers.reason(message)
	case len(usable) > majority:
		return stopFewerVoters.reason(message)
	case len(voters) == majority && len(left) < majority:
		return choice{"the controller quorum can't lose any voter", s.addVoters(), exception}.reason(message)
	default:
		return choice{"the controller quorum depends on an ignored voter", "Replace the ignored voters", exception}.reason(message)
	}
}

// addVoters returns the remedy for a quorum that is too small. The missing controllers may be running already.
func (s *Stop) addVoters() string {
	remedy := "Give the quorum at least three voters"
	if idle := filter(s.facts.Controllers(), s.facts.OnlyObserves); idle != nil {
		remedy += " (" + english.Nodes(idle, idle) + " can't vote until you run kafka-metadata-quorum.sh add-controller)"
	}
	return remedy
}

// awaitedVoters returns the lagging voters that are worth waiting for, because they are neither stopping nor ignored.
func (s *Stop) awaitedVoters() []int32 {
	return filter(s.remaining(s.LaggingVoters()), func(node int32) bool { return !slices.Contains(s.IgnoreBrokers, node) })
}

// waitForVoters returns a [Reason] that tells the operator to wait until the lagging voters have caught up. A reformatted
// voter never catches up, so if there is one, the Reason says how to repair the quorum instead.
func (s *Stop) waitForVoters(message string) *Reason {
	nodes := s.awaitedVoters()
	replaced := filter(nodes, func(node int32) bool { return slices.Contains(s.facts.Quorum.Replaced, node) })
	if replaced != nil {
		names := english.Nodes(replaced, replaced)
		repair := "Use kafka-metadata-quorum.sh to remove " + names + " from the quorum and add " + english.Form(len(replaced), "it", "them") + " back. " +
			"Run it with \"describe --status\" to get the controller's old directory id, and pass that id to \"remove-controller\". Then run \"add-controller\" on the controller's own host."
		return &Reason{
			Message: message, Brokers: replaced, Advice: suggest.Say("The quorum no longer counts ", names, ", whose directory id has changed. ", repair),
			cause: names + english.Form(len(replaced), " was reformatted and can no longer vote", " were reformatted and can no longer vote"), action: suggest.Say(repair),
		}
	}

	names := english.Nodes(nodes, nodes)
	r := &Reason{
		Message: message, Advice: suggest.Say("Wait until ", names, english.Form(len(nodes), " is up and has", " are up and have"), " caught up."), Brokers: nodes, WaitingHelps: true,
		cause:  names + english.Form(len(nodes), " is", " are") + " down or lagging behind the quorum leader",
		action: suggest.Say("Start ", names, english.Form(len(nodes), " if it is down, and wait until it has", " if they are down, and wait until they have"), " caught up."),
	}

	if s.outageCoversAll {
		r.action = r.Advice
	}
	s.blameCutOff(r, s.brokersInState(partitions.BrokerCutOff).Where(partitions.NodesOf(nodes).Has))
	s.blameDown(r, s.downWith(nodes))
	return r
}

func votersLagging(s *Stop) *Reason {
	if s.IgnoreQuorum {
		return s.lostMajority()
	}
	nodes := s.awaitedVoters()
	if nodes == nil {
		return nil
	}
	r := s.waitForVoters(english.Nodes(nodes, nodes) + english.Form(len(nodes), " is", " are") + " down or lagging behind the quorum leader")
	voters, lagging := len(s.facts.Quorum.Voters), s.LaggingVoters()
	available := voters - len(lagging)
	r.effects = []string{fmt.Sprintf("only %d of the %d quorum voters %s available", available, voters, english.Form(available, "is", "are"))}
	if partitions.NodesOf(nodes).Without(s.down) != nil { // name the voters, because r.cause may omit those that merely lag
		r.effects[0] += english.Form(len(lagging), ". The unavailable voter is ", ". The unavailable voters are ") + english.Nodes(lagging, lagging)
	}
	return r
}

// unplacedVoters returns the up-to-date dedicated controllers that may go down with a named rack or host. Kafka doesn't
// report racks for controllers, and a controller may advertise another host name than a broker on the same machine. If the
// caller has named a controller too, coordsvc assumes that it has named all that will stop.
func (s *Stop) unplacedVoters() []int32 {
	// The brokers that may share a controller's host are judged one by one, without that controller in s.Controllers.
	namesController := s.Controllers != nil || s.MayShareHost != nil
	if s.IgnoreQuorum || namesController || !s.ByRack && !s.ByHost {
		return nil
	}
	return filter(partitions.NodesOf(s.facts.Quorum.Voters).Without(s.LaggingVoters()), func(node int32) bool { return !s.facts.IsBroker(node) })
}

// mayStopNeededVoter reports whether the quorum needs a voter that may be in a named rack or on a named host. If a healthy
// quorum merely loses its spare voters to the stop, those are taken to be all the voters in that place.
func (s *Stop) mayStopNeededVoter() bool {
	needsAll := s.votersLeft() == len(s.facts.Quorum.Voters)/2+1
	return s.unplacedVoters() != nil && needsAll && (s.LaggingVoters() != nil || !s.stopsVoter())
}

// rackMayHaveVoter returns a reason if stopping a rack could break the controller quorum.
func rackMayHaveVoter(s *Stop) *Reason {
	if !s.ByRack || !s.mayStopNeededVoter() {
		return nil
	}
	message := "Kafka doesn't report racks for controllers. If controller " + english.Or(s.unplacedVoters()) + " is in the rack that you named, taking that rack down would break the quorum"
	return s.askForIDs(message, "a controller may be in this rack", suggest.Say("If you know which nodes are in the rack, pass their ids instead of the rack."))
}

// hostMayHaveVoter returns a reason if stopping a host could break the controller quorum.
func hostMayHaveVoter(s *Stop) *Reason {
	if !s.ByHost || !s.mayStopNeededVoter() {
		return nil
	}
	message := "if controller " + english.Or(s.unplacedVoters()) + " runs on the host that you named, under another name, taking that host down would break the quorum"
	return s.askForIDs(message, "a controller may run on this host", idsInsteadOfHost)
}

var idsInsteadOfHost = suggest.Say("If you know which nodes will stop, pass their ids instead of the host.")

// hostMayHaveBroker returns a reason if a broker that can't stop may run on a controller's host.
func hostMayHaveBroker(s *Stop) *Reason {
	blocked := s.blockedOnHost
	if blocked == nil {
		return nil
	}
	message := english.Brokers(blocked.Brokers) + " may run on this host under another name"
	r := &Reason{Message: message, Brokers: blocked.Brokers, WaitingHelps: blocked.WaitingHelps}
	r.mayBeBrief = !blocked.WaitingHelps && blocked.mayPassSoon()
	if !blocked.knowsFault() {
		r.Verdict = Unknown
	}

	r.steps = append(slices.Clone(blocked.remedies), idsInsteadOfHost)
	r.Advice = suggest.Join(r.steps...)
	r.action = suggest.Join(blocked.Summary().Action, idsInsteadOfHost)
	r.effects = []string{blocked.answer("") + ", because " + blocked.Cause}
	return r
}

// askForIDs returns a reason whose advice is to name the nodes by their ids, or to wait for the lagging voters if there are
// any.
func (s *Stop) askForIDs(message, cause string, byID suggest.Advice) *Reason {
	if s.awaitedVoters() == nil {
		return &Reason{Message: message, Advice: byID, cause: cause}
	}
	r := s.waitForVoters(message)
	r.Advice = suggest.Join(r.Advice, byID)
	r.action = suggest.Join(r.action, byID)
	return r
}

func quorumSilent(s *Stop) *Reason {
	q := s.facts.Quorum
	if s.skipsQuorum() || !q.NotSeen.Failed {
		return nil
	}

	if !q.Silent {
		advice := q.NotSeen.Advice()
		if q.NotSeen.Closed {
			advice = suggest.Say(advice, " If it does, check the controllers manually, and then rerun with ", suggest.IgnoreQuorum, ".")
		}
		return notChecked("the controller quorum", q.NotSeen.Text, advice)
	}

	r := &Reason{
		Message:      "the controller quorum is not responding, so Kafka may be unable to elect leaders",
		outageFirst:  true,
		WaitingHelps: true,
		isFault:      true,
		cause:        s.facts.Evidence.FrozenClause(),
	}
	r.effects = slices.Concat([]string{r.cause}, s.damageClauses(), []string{"without a quorum, Kafka can't elect leaders or update the ISR"})
	s.blameDown(r, s.down)
	return r
}

func quorumNotSeen(s *Stop) *Reason {
	why := s.facts.Quorum.NotSeen
	if s.IgnoreQuorum || !s.Strict || why == (inspect.Cause{}) || why.Failed {
		return nil
	}
	r := &Reason{Message: "it could not check the controller quorum", covers: gapsOfKind(inspect.GapQuorum)}
	if why.MissingACL == (inspect.ACL{}) {
		r.Advice = suggest.Say("Check the controllers manually, and then rerun with ", suggest.IgnoreQuorum, ".")
		r.effects = []string{why.Text}
		return r
	}
	r.Advice = suggest.Say(english.Capitalized(why.For(s.IAM).Text), ", or accept the risk with ", suggest.IgnoreQuorum, ". ", suggest.NotStrict)
	return r
}

func (s *Stop) quorumDoubts() []doubt {
	q := s.facts.Quorum
	gap := inspect.Gap{Kind: inspect.GapQuorum, Fact: "the controller quorum", Cause: q.NotSeen.For(s.IAM), InSummary: q.NotSeen.Failed}
	unproven := filter(s.remaining(s.facts.Controllers()), func(node int32) bool { return node != q.Leader })
	switch {
	case s.skipsQuorum():
		return nil
	case q.NotSeen != inspect.Cause{}:
		return []doubt{{Gap: gap, makesUnknown: q.NotSeen.Failed || s.Strict}}
	case q.ByOffsets && unproven != nil:
		gap.Fact = "whether " + english.Nodes(unproven, unproven) + english.Form(len(unproven), " is running", " are running")
		gap.Cause.Text, gap.Brokers = "this Kafka version doesn't report when a voter last caught up", unproven
		return []doubt{{Gap: gap, makesUnknown: false}}
	default:
		return nil
	}
}
