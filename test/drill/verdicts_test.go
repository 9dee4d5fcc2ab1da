package drill

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

// failingCommits matches a sentence in which coordsvc says that commits are failing now.
var failingCommits = regexp.MustCompile(`ommits fail(\.|$| in | for )`)

// alreadyDown matches an error message that says that a broker is down.
var alreadyDown = regexp.MustCompile(`is (already )?down|Start it`)

// A verdict is the answer of ok-to-stop or is-whole.
type verdict struct {
	Verdict string
	Whole   bool
	Message string
	Summary struct {
		Headline, Cause, Action string
		Effects                 []string
		LastResort              struct{ Condition string }
	}
	BrokerHealth []brokerHealth
	Partitions   []keyPartition
	Reasons      []struct{ Name string }
	Topics       struct {
		Worst []struct {
			Topic, Effect    string
			ExamplePartition int32
		}
	}
}

func (v verdict) String() string {
	return fmt.Sprintf("%s %v %q %q", v.Verdict, v.Reasons, v.Message, v.sentences())
}

func (v verdict) sentences() []string {
	return slices.Concat([]string{v.Summary.Headline}, v.Summary.Effects, []string{v.Summary.Action})
}

func (v verdict) diagnosis(question string, by caller) diagnosis {
	return diagnosis{
		question: question, by: by, cause: v.Summary.Headline + " " + v.Summary.Cause, action: v.Summary.Action,
		details: strings.Join(v.Summary.Effects, " "), lastResort: v.Summary.LastResort.Condition,
	}
}

func (r *run) askOkToStop(b *kafkatest.Broker, parameters string) (answer verdict, err error) {
	path := fmt.Sprintf("/v1/brokers:okToStop?nodeIds=%d&strict=true&timeout=%s%s", b.ID, r.timeout(service), parameters)
	err = r.program.call(path, nil, &answer)
	return answer, err
}

func (r *round) okToStop(question string, b *kafkatest.Broker) error {
	answer, err := r.askOkToStop(b, "")
	if err != nil {
		r.compareRefusal(question, b, err)
		return err
	}
	if r.quorumIsLost() && !r.usesZooKeeper() {
		r.compareFatesWithoutQuorum(question, b, answer)
	}
	return r.noteVerdict(b, answer, answer.diagnosis(question, service))
}

// okToStopIgnoring asks whether b may be stopped, and tells coordsvc to disregard the brokers in ignored (the parameter
// ignoreBrokers). An operator sets that parameter for brokers that are not expected to come back. Even with the parameter,
// a SAFE answer must mean that stopping b does no harm.
func (r *round) okToStopIgnoring(question string, b *kafkatest.Broker, ignored []int32) error {
	var parameters strings.Builder
	for _, id := range ignored {
		fmt.Fprintf(&parameters, "&ignoreBrokers=%d", id)
	}
	answer, err := r.askOkToStop(b, parameters.String())
	if err != nil {
		return err
	}
	diagnosis := answer.diagnosis(question, service)
	diagnosis.partial = true
	return r.noteVerdict(b, answer, diagnosis)
}

func (r *round) okToStopAtTerminal(question string, b *kafkatest.Broker) error {
	var answer verdict
	args := slices.Concat([]string{"ok-to-stop", fmt.Sprint(b.ID), "--strict"}, r.terminalFlags())
	if err := r.program.run(r.ctx, &answer, args...); err != nil {
		r.compareRefusal(question, b, err)
		return err
	}
	return r.noteVerdict(b, answer, answer.diagnosis(question, terminal))
}

// compareRefusal checks an error that "ok-to-stop" returned instead of a verdict. The error is wrong if it says that a
// starting broker is down. This rule applies only with KRaft, because coordsvc can't detect a starting broker in a
// ZooKeeper cluster.
func (r *round) compareRefusal(question string, b *kafkatest.Broker, err error) {
	if r.isKnownToBeStarting(b.ID) && alreadyDown.MatchString(err.Error()) {
		r.disagree(question, "%v, but the broker is running, and is loading its logs", err)
	}
}

// noteVerdict checks the answer of ok-to-stop for broker b, and saves it if it is SAFE. It returns an error unless a
// healthy cluster would get the same verdict. [run.askInState] then decides whether an injected fault explains the
// difference.
func (r *round) noteVerdict(b *kafkatest.Broker, answer verdict, diagnosis diagnosis) error {
	r.compareDiagnosis(diagnosis)
	r.compareEffects(diagnosis.question, answer)
	// Save a SAFE verdict, so that [run.tryStop] can test it later.
	if answer.Verdict == "SAFE" {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.safe[b.ID] = fmt.Sprintf("%s: SAFE %q", diagnosis.question, answer.Message)
	}

	// Even in a healthy cluster, a stop is unsafe if a topic needs all of its replicas to meet min.insync.replicas.
	want := "NOT_SAFE"
	if r.survivesStop() {
		want = "SAFE"
	}
	if answer.Verdict != want {
		return fmt.Errorf("%v, and not %s", answer, want)
	}
	return nil
}

// compareEffects records a disagreement if coordsvc's answer says that commits or writes are already failing, although the
// drill's own commits or writes have succeeded.
func (r *round) compareEffects(question string, answer verdict) {
	commitsWork := r.surelyWorking(r.found, offsetsTopic)+r.surelyWorking(r.found, transactionsTopic) == 2*partitions
	if commitsWork && slices.ContainsFunc(answer.sentences(), failingCommits.MatchString) {
		r.disagree(question+" on commits", "%v, but all commits work", answer)
	}
	alreadyFailing := slices.Contains(answer.Reasons, struct{ Name string }{"ALREADY_FAILING"})
	if alreadyFailing && commitsWork && r.found.failure(nil) == nil {
		r.disagree(question+" on writes", "%v, but all writes work", answer)
	}
	for _, t := range answer.Topics.Worst {
		p := topicPartition{t.Topic, t.ExamplePartition}
		found, surveyed := r.found[p]
		works := surveyed && found.err == nil
		if works && strings.HasSuffix(t.Effect, "ALREADY_FAILING") {
			r.disagree(question+" on "+t.Topic, "%s, but a write to %v %v", t.Effect, p, found)
		}
	}
}

func (r *round) isWhole(question string) error {
	var answer verdict
	if err := r.program.call("/v1/cluster:isWhole?strict=true&timeout="+r.timeout(service), nil, &answer); err != nil {
		return err
	}
	r.firstStep = firstStepOf(answer.Summary.Action)
	return r.noteHealth(question, service, answer)
}

func (r *round) isWholeAtTerminal(question string) error {
	var answer verdict
	if err := r.program.run(r.ctx, &answer, slices.Concat([]string{"is-whole", "--strict"}, r.terminalFlags())...); err != nil {
		return err
	}
	return r.noteHealth(question, terminal, answer)
}

// noteHealth compares the result of the is-whole command or REST call with what the drill knows about the cluster, and
// records any disagreement. It returns an error whenever answer.Whole is false, even if the cluster really is unhealthy.
func (r *round) noteHealth(question string, by caller, answer verdict) error {
	r.compareBrokerHealth(question, by, answer.BrokerHealth)
	if answer.Whole {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.whole = answer.Message
		return nil
	}
	diagnosis := answer.diagnosis(question, by)
	r.requireRemedy(diagnosis)
	r.compareDiagnosis(diagnosis)
	r.requireAllDown(question, diagnosis.cause)
	r.compareEffects(question, answer)
	return fmt.Errorf("%v", answer)
}

// compareWhole is called when is-whole has reported a healthy cluster. It checks that the cluster really is healthy.
func (r *round) compareWhole() {
	err := r.checkHealthy(r.found)
	if err == nil && r.faulty {
		// Creating a topic proves that the controller works. If ZooKeeper is down, the request blocks one of the controller's
		// threads, which could disturb any later check. So this check comes last.
		name := fmt.Sprintf("drill-%d-new-%d", r.seed, len(r.created))
		r.created = append(r.created, name)
		err = r.create(kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: 1, ReplicationFactor: brokers})
	}
	if err != nil {
		r.disagree("is-whole", "%q, but %v", r.whole, err)
	}
}
