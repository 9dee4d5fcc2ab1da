package verdict

import (
	"fmt"
	"slices"
	"strings"

	"github.com/coordsvc/coordsvc/internal/text/english"
	"github.com/coordsvc/coordsvc/internal/text/suggest"
	"github.com/coordsvc/coordsvc/service/internal/inspect"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

func (s *Stop) warnings(verdict Verdict) (list []suggest.Advice) {
	warn := func(texts ...string) {
		for _, text := range texts {
			list = append(list, suggest.Say(text))
		}
	}

	active, known := s.facts.ActiveController()
	needsRepair := slices.Contains(s.facts.Hosts.FailedDisks, active)
	// Suggest restarting the active controller last, but only if the stop is safe and the node's disks work. Otherwise this
	// tip would distract from more urgent advice.
	if known && s.stops(active) && !needsRepair && verdict == Safe {
		name := english.Nodes([]int32{active}, filter(s.Controllers, func(node int32) bool { return node == active }))
		warn(english.Capitalized(name) + " is the active controller. Restart it last, so that the controller fails over only once.")
	}

	warn(s.ignoreWarnings()...)
	if nodes := s.withoutListener(); nodes != nil && s.whole {
		warn(english.Capitalized(english.Brokers(nodes)) + english.Form(len(nodes), " has in-sync replicas, but doesn't", " have in-sync replicas, but don't") +
			" advertise the listener that coordsvc uses. " + partitions.ListenerAdvice(nodes))
	}
	if others := s.remaining(s.facts.Controllers()); s.ByRack && others != nil {
		warn("Kafka doesn't report racks for controllers. If controller " + english.Or(others) + " is in the rack that you want to stop, add that controller's id to the command and run it again.")
	}
	if nodes := s.down.Without(s.facts.Brokers).Where(s.facts.Hosts.Working.Has); nodes != nil && s.facts.Quorum.ZooKeeper {
		warn("If " + english.Brokers(nodes) + english.Form(len(nodes), " is running, it doesn't advertise", " are running, they don't advertise") + " the listener that coordsvc uses, and waiting will not help.")
	}

	list = append(list, s.assumedControllers(verdict)...)
	if disks := filter(s.facts.Hosts.FailedDisks, s.stops); disks != nil {
		warn(english.Capitalized(partitions.DiskProblem(disks)) + ". " + partitions.DiskAdvice(disks))
	}

	if s.whole {
		warn(s.oneReplicaWarnings()...)
	} else {
		warn(s.failuresElsewhere()...)
	}
	if s.readsTopics() {
		warn(s.ExceptionWarnings()...)
	}
	return list
}

// ExceptionWarnings warns about the exceptions that seem to be a mistake. Without the list of topics, it can't tell.
func (j *Judge) ExceptionWarnings() []string {
	if j.facts.TopicsNotSeen != (inspect.Cause{}) || j.facts.Redpanda {
		return nil
	}
	return slices.Concat(j.unusedPatterns(), j.ignoredBrokerWarnings())
}

// withoutListener returns the brokers that have in-sync replicas, but are missing from Metadata's broker list because
// they don't advertise the listener that coordsvc uses.
func (s *Stop) withoutListener() partitions.Nodes {
	return s.brokersInState(partitions.BrokerNotChecked).Without(s.facts.Brokers)
}

// mayBeNewBrokers returns the nodes that are either new brokers or non-voting controllers. Until a broker has registered,
// the two look the same: both fetch the quorum's metadata log, and neither is listed as a broker.
func (s *Stop) mayBeNewBrokers(nodes []int32) partitions.Nodes {
	return partitions.NodesOf(s.facts.Controllers()).Where(s.facts.OnlyObserves).Where(partitions.NodesOf(nodes).Has)
}

// assumedControllers warns that coordsvc may have mistaken a stopping broker for a controller.
func (s *Stop) assumedControllers(verdict Verdict) (list []suggest.Advice) {
	if verdict != Safe { // a wrong guess about a stopping node is dangerous only if the verdict is Safe
		return nil
	}

	for _, node := range s.mayBeNewBrokers(s.Controllers) {
		list = append(list, suggest.Say("coordsvc took node ", node, " for a controller without a vote, because it follows the controller quorum and Kafka doesn't list it as a broker. ",
			"If it is a new broker, it isn't serving yet, so wait until ", suggest.BrokerOverview, " lists it."))
	}
	return list
}

// failuresElsewhere warns about internal topic partitions that are already failing, but have no replica on a stopping
// broker. The stop doesn't affect those partitions.
func (s *Stop) failuresElsewhere() (list []string) {
	for t := range s.facts.Topics {
		topic := &s.facts.Topics[t]
		failing := map[partitions.Health][]int32{}
		for n := range topic.Partitions {
			if p := &topic.Partitions[n]; !s.concerns(p) && !s.ignored[topic.Name] {
				health := topic.Health(p)
				failing[health] = append(failing[health], p.Index)
			}
		}
		for _, f := range failureWords {
			if indexes := failing[f.health]; indexes != nil {
				list = append(list, "The ids that hash to "+topic.Names(indexes)+" already "+f.predicate+". Stopping the broker doesn't change that.")
			}
		}
	}
	return list
}

// failureWords lists the partition failures that failuresElsewhere warns about, each with the words that describe it.
var failureWords = []struct {
	health    partitions.Health
	predicate string
}{
	{partitions.NoLeader, "have no coordinator"},
	{partitions.LeaderSilent, "have a coordinator that does not respond"},
	{partitions.NotServed, "have a coordinator that does not serve them"},
	{partitions.CannotCommit, "cannot commit"},
}

// oneReplicaWarnings returns a single warning about the internal partitions that have only one replica, or nil if there
// are none. It skips ignored topics, and doesn't warn if the cluster has only one broker.
func (s *Stop) oneReplicaWarnings() []string {
	var t tally
	for i := range s.Partitions {
		if p := &s.Partitions[i]; p.Topic.LacksReplicas(&p.Partition) && !s.ignored[p.Topic.Name] {
			s.addTo(&t, p.Topic.Name)
		}
	}
	if t.partitions == 0 {
		return nil
	}
	return []string{t.String() + english.Form(t.partitions, " has", " have") + " only one replica, so some clients lose their coordinator whenever a broker stops. " +
		partitions.OneReplicaAdvice}
}

func (j *Judge) unusedPatterns() (list []string) {
	for _, pattern := range filter(distinct(j.IgnoreTopics), func(pattern string) bool { return !j.used[pattern] }) {
		warning := "The pattern " + pattern + " matches no topic."
		if j.MaySee != nil {
			warning = "The pattern " + pattern + " matches no topic whose name coordsvc's policy lets you see."
		}
		if strings.Contains(pattern, ".*") {
			warning += " Patterns are globs, not regular expressions, so a dot matches only a dot."
		}
		list = append(list, warning)
	}
	return list
}

func (j *Judge) ignoredBrokerWarnings() (list []string) {
	for _, node := range distinct(j.IgnoreBrokers) {
		known := j.facts.IsBroker(node) || slices.Contains(j.facts.Quorum.Voters, node)
		switch {
		case j.broker(node).Stale:
			list = append(list, fmt.Sprintf("Ignoring a broker doesn't cover the stale metadata of broker %d, because Kafka can elect that broker as long as it is running.", node))
		case j.runs(node) && j.broker(node).Responds(): // Kafka lists a crashed or hung broker for a while
			list = append(list, fmt.Sprintf("Broker %d is running, but an exception excludes it from the check.", node))
		case !known:
			list = append(list, fmt.Sprintf("The ignored broker %d has no replica that coordsvc can see.", node))
		}
	}
	return list
}
