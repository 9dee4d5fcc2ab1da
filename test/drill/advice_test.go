package drill

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

// This file checks the first step of coordsvc's advice, because that step is where an operator starts.

// A remedy is the kind of action that a step of coordsvc's advice asks for.
type remedy int

const (
	otherRemedy remedy = iota // any step that matches none of remedyPatterns, such as changing a topic config
	startBrokers
	awaitStart
	restartBrokers
	startControllers
	checkControllers
	checkZooKeeper
	askLonger
	checkDisks // wait for a broker to apply metadata, and check its disks if it doesn't
)

var remedyPatterns = map[remedy]*regexp.Regexp{
	startBrokers:     regexp.MustCompile(`^Start ` + brokerList),
	awaitStart:       regexp.MustCompile(`^Wait until ` + brokerList + ` (?:has|have) finished starting`),
	restartBrokers:   regexp.MustCompile(`^(?:Check ` + brokerList + `:.*restart|Restart )`),
	startControllers: regexp.MustCompile(`^Start controllers? `),
	checkControllers: regexp.MustCompile(`^Check that a majority of the controllers`),
	checkZooKeeper:   regexp.MustCompile(`^Check ZooKeeper`),
	askLonger:        regexp.MustCompile(`^Try again with a longer (?:--)?timeout`),
}

var (
	namedBrokers = regexp.MustCompile(brokerList)
	// diskAdvice matches the only step that takes two sentences.
	diskAdvice = regexp.MustCompile(`^Wait a minute, because [^.]*\. If this persists, check the server logs? and the disks of ` + brokerList)
)

// A step is one sentence of coordsvc's advice, such as "Start broker 2", parsed into an action and broker ids.
type step struct {
	text    string
	remedy  remedy
	brokers []int32
}

func firstStepOf(advice string) step {
	if text := diskAdvice.FindString(advice); text != "" {
		return step{text: text, remedy: checkDisks, brokers: brokersIn(diskAdvice, text)}
	}
	text, _, _ := strings.Cut(advice, ". ")
	s := step{text: strings.TrimSuffix(text, "."), brokers: brokersIn(namedBrokers, text)}
	for remedy, pattern := range remedyPatterns {
		if pattern.MatchString(text) {
			s.remedy = remedy
		}
	}
	return s
}

// compareFirstStep checks the first step that coordsvc advises the operator to take. The step must be harmless, and must
// be plausible given what coordsvc can observe.
func (r *round) compareFirstStep(b diagnosis) {
	if r.kafkaIsHealthy() {
		return // if Kafka is healthy, isJustified checks the answer instead
	}
	if objection := r.objectionTo(firstStepOf(b.action), b); objection != "" {
		r.disagree(b.question+" gives bad advice", "%q, but %s", b.action, objection)
	}
}

// objectionTo returns why s is a bad first step for an operator, or "" if the step is fine.
func (r *round) objectionTo(s step, b diagnosis) string {
	switch s.remedy {
	case startBrokers:
		return r.objectionToStart(b) // compareDiagnosis checks that the brokers are really down
	case restartBrokers:
		return r.objectionToRestart(s.brokers, b)
	case awaitStart:
		if i := slices.IndexFunc(s.brokers, func(id int32) bool { return !r.isStarting(id) }); i >= 0 {
			return fmt.Sprintf("broker %d is not starting", s.brokers[i])
		}
	case checkDisks:
		if i := slices.IndexFunc(s.brokers, func(id int32) bool { return !r.isStalled(id) }); i >= 0 {
			return fmt.Sprintf("broker %d is not hung on a disk", s.brokers[i])
		}
	case checkControllers:
		// coordsvc learns about the quorum through a broker. Even a working quorum can look lost if that broker is cut off
		// from the controllers, or is waiting for one controller that is frozen. So accept the advice to check the controllers
		// in those cases too.
		looksLost := r.quorumIsLost() || len(r.cutOff())+len(r.frozen) > 0
		if r.usesZooKeeper() || !looksLost {
			return "no controller quorum is down"
		}
	case checkZooKeeper:
		looksDown := r.quorumIsLost() || r.zooKeeperLooksDown()
		if !r.usesZooKeeper() || !looksDown {
			return "no ZooKeeper is down"
		}
	}
	return ""
}

// objectionToStart returns why coordsvc's advice to start a broker is wrong, or "" if the advice is acceptable. For
// example, no broker can start while the dedicated controller is down.
func (r *round) objectionToStart(b diagnosis) string {
	// A broker can't start while ZooKeeper is down, but coordsvc can't always detect that outage. So the advice counts as a
	// mistake only if coordsvc's own diagnosis mentions ZooKeeper.
	suspectsZooKeeper := strings.Contains(b.cause+b.details+b.action, "ZooKeeper")
	switch {
	case r.controllerIsDown:
		return "a broker can't start while the dedicated controller is down"
	case r.usesZooKeeper() && r.quorumIsLost() && suspectsZooKeeper:
		return "a broker can't start while ZooKeeper is down"
	default:
		return ""
	}
}

func (r *round) objectionToRestart(ids []int32, b diagnosis) string {
	if objection := r.objectionToStart(b); objection != "" {
		return objection
	}
	for _, id := range ids {
		switch {
		case r.isStarting(id):
			return fmt.Sprintf("broker %d would have to load its logs again", id)
		case !r.down[id] && !r.frozen[id] && !r.isStuck(id):
			return fmt.Sprintf("broker %d is serving its clients", id)
		case r.isStuck(id) && len(r.down) > 0 && !b.partial:
			return fmt.Sprintf("brokers %v are down, and the cluster needs broker %d until they are back", slices.Sorted(maps.Keys(r.down)), id)
		}
	}
	return ""
}

// hasOneRemedy reports whether the injected faults leave no doubt about what an operator should do first. For example, if
// the dedicated controller is dead, the operator must start it.
func (s state) hasOneRemedy() bool {
	return s.has(killController, startSlowly, suspendHandlers, stallMetadata, slowBroker)
}

// requireRemedy checks the first step in the advice of is-whole. The step must be the right one for the injected fault,
// not just a harmless one. Only faults with a single right first step are checked.
func (r *round) requireRemedy(b diagnosis) {
	if !r.faulty || !r.hasOneRemedy() {
		return
	}

	first := firstStepOf(b.action).remedy
	var helps bool
	var need string
	switch {
	case first == checkZooKeeper && r.zooKeeperLooksDown():
		return
	case r.controllerIsDown:
		helps = first == checkControllers || first == startControllers
		need = "start the controller"
	case len(r.down) > 0:
		helps = first == startBrokers
		need = "start the broker that is down"
	case len(r.starting) > 0:
		helps = first == awaitStart || first == startBrokers && r.usesZooKeeper()
		need = "wait for the broker that is starting"
	case len(r.stalled) > 0:
		helps = first == checkDisks
		need = "check the disks of the broker that has stopped applying metadata"
	case len(r.stuck) > 0:
		helps = first == restartBrokers || !r.knowsHang(b.by)
		need = "restart the broker that is hung"
	default:
		helps = first == askLonger
		need = "try again with a longer timeout"
	}

	if !helps {
		r.disagree(b.question+" gives advice that doesn't help", "%q, but the first step is to %s", b.action, need)
	}
}

func TestAdviceTextIsParsedIntoAnActionAndBrokerIDs(t *testing.T) {
	for _, test := range []struct {
		advice  string
		remedy  remedy
		brokers []int32
	}{
		{"Start broker 3. Once every other node is up, check broker 2: restart it if it is hung.", startBrokers, []int32{3}},
		{"Start controller 9 if it is down.", startControllers, nil},
		{"Wait until brokers 1 and 3 have finished starting or shutting down.", awaitStart, []int32{1, 3}},
		{"Check that a majority of the controllers are running. Then start brokers 1 and 3.", checkControllers, nil},
		{"Check ZooKeeper, and don't stop any broker until it is back. Then start broker 3.", checkZooKeeper, nil},
		{"Check broker 2: start it if it has stopped, or restart it if it is hung.", restartBrokers, []int32{2}},
		{"Check broker 2: if its other clients time out too, it is hung, so restart it.", restartBrokers, []int32{2}},
		{"Try again with a longer --timeout. If that fails too, restart broker 2.", askLonger, nil},
		{"Check the network between broker 1 and the controllers.", otherRemedy, []int32{1}},
		{"Wait a minute, because it may be busy. If this persists, check the server log and the disks of broker 3.", checkDisks, []int32{3}},
		{"", otherRemedy, nil},
	} {
		got := firstStepOf(test.advice)
		assert.Equal(t, test.remedy, got.remedy, test.advice)
		assert.Equal(t, test.brokers, got.brokers, test.advice)
	}
}
