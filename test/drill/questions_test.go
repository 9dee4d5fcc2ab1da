package drill

import (
	"fmt"
	"slices"
	"sync"
)

var internalTopics = map[string]string{"GROUP": offsetsTopic, "TRANSACTION": transactionsTopic}

// A round asks all questions once, and compares the answers with a survey. The answers have
// their own types, with only the fields that the drill needs, so that it can read any build.
type round struct {
	*run
	found survey

	mu            sync.Mutex
	disagreements map[string]string // by question
	complaints    map[string]string // answers that are not good on a healthy cluster, by question
	safe          map[int32]string  // the answer, by broker
	blamed        map[string]string // an answer, by the list of brokers that it calls down
	whole         string            // the answer of is-whole, if it passed
	firstStep     step              // of the advice that the service gives for is-whole
	doomed        map[int32][]place // the partitions whose commits would fail after a stop without a quorum, by broker
}

func (r *round) disagree(question, format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.disagreements[question] = fmt.Sprintf(format, args...)
}

func (r *round) complain(question string, answer any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.complaints[question] = fmt.Sprint(answer)
}

func (r *run) newRound(found survey) *round {
	return &round{
		run: r, found: found,
		disagreements: map[string]string{}, complaints: map[string]string{}, safe: map[int32]string{}, blamed: map[string]string{},
		doomed: map[int32][]place{},
	}
}

// ask asks all questions concurrently.
func (r *run) ask(found survey) *round {
	round := r.newRound(found)
	var questions sync.WaitGroup
	ask := func(question string, check func(question string) error) {
		questions.Go(func() {
			if err := check(question); err != nil {
				round.complain(question, err)
			}
		})
	}
	for keyType := range internalTopics {
		ask("partitions "+keyType, func(string) error { return round.partitions(keyType) })
		ask("lookup "+keyType, func(q string) error { return round.lookup(q, keyType) })
		if keyType == "TRANSACTION" && r.usesZooKeeper() {
			continue // Kafka describes and lists transactional ids from 3.0 on
		}
		ask("explain "+keyType, func(q string) error { return round.explain(q, keyType) })
		ask("keys "+keyType, func(q string) error { return round.keys(q, keyType) })
	}
	for _, b := range r.Brokers() {
		ask(fmt.Sprint("ok-to-stop ", b.ID), func(q string) error { return round.okToStop(q, b) })
		if hit := r.hitBrokers(); len(hit) > 0 && !slices.Contains(hit, b.ID) {
			ask(fmt.Sprintf("ok-to-stop %d ignoring %v", b.ID, hit), func(q string) error { return round.okToStopIgnoring(q, b, hit) })
		}
	}
	ask("lookup at the terminal", round.lookupAtTerminal)
	// If a broker lacks ZooKeeper, each run of a command holds one of its threads.
	holdsThreads := r.usesZooKeeper() && r.has(stopZooKeeper, freezeZooKeeper, cut, cutFromControllers)
	if !holdsThreads {
		ask("explain at the terminal", round.explainAtTerminal)
		for _, b := range r.Brokers() {
			ask(fmt.Sprintf("ok-to-stop %d at the terminal", b.ID), func(q string) error { return round.okToStopAtTerminal(q, b) })
		}
	}
	if r.quorumIsLost() && !r.usesZooKeeper() {
		for _, b := range r.Brokers() {
			ask(fmt.Sprintf("ok-to-stop %d ignoring the quorum", b.ID), func(q string) error { return round.okToStopIgnoringQuorum(q, b) })
		}
		ask("ok-to-stop at the terminal, ignoring the quorum", round.okToStopIgnoringQuorumAtTerminal)
	}
	ask("is-whole", round.isWhole)
	questions.Wait()
	if r.faulty && r.hasOneRemedy() {
		// Alone, because a command that competes for the CPU may run out of time before it can suspect a hang.
		ask("is-whole at the terminal", round.isWholeAtTerminal)
		questions.Wait()
	}
	round.compareBlames()
	round.compareMetrics()
	if round.whole != "" {
		round.compareWhole() // last, because it creates a topic
	}
	return round
}

type explanations struct {
	Results []struct {
		Key         string
		Coordinator struct{ NodeID int32 }
		Explanation struct {
			Finding     string
			Message     string
			Cause       string
			Advice      string
			LastResort  struct{ Condition string }
			Description struct{ Problem string }
		}
	}
}

func (r *round) explain(question, keyType string) error {
	request := map[string]any{"keyType": keyType, "keys": keys, "explain": true, "timeout": r.timeout(service)}
	var answer explanations
	if err := r.program.call("/v1/coordinators:find", request, &answer); err != nil {
		return err
	}
	return r.compareExplanations(question, service, internalTopics[keyType], answer)
}

func (r *round) explainAtTerminal(question string) error {
	var answer explanations
	if err := r.program.run(r.ctx, &answer, slices.Concat([]string{"explain"}, keys[:], r.terminalFlags())...); err != nil {
		return err
	}
	return r.compareExplanations(question, terminal, offsetsTopic, answer)
}

func (r *round) compareExplanations(question string, by caller, topic string, answer explanations) error {
	if len(answer.Results) != len(keys) {
		return fmt.Errorf("%d results for %d keys", len(answer.Results), len(keys))
	}
	for i, result := range answer.Results {
		e := result.Explanation
		p := place{topic, int32(i)}
		found := r.found[p]
		about := question + ", " + result.Key
		serving := e.Finding == "SERVING" && e.Description.Problem == ""
		failing := !slices.Contains([]string{"", "SERVING", "NOT_CHECKED", "PARTITIONS_CHANGED"}, e.Finding)
		r.compareBlame(blame{question: about, by: by, action: e.Advice, details: e.Message, lastResort: e.LastResort.Condition})
		if e.Finding == "UNREACHABLE" && r.onlyTroublesCoordsvc() {
			failing = false // its text must name the trouble, like that of every other bad answer
		}
		worksThere := found.err == nil && found.leader == result.Coordinator.NodeID
		tooGood := serving && !worksThere
		tooBad := failing && r.surelyWorks(found)
		if tooGood || tooBad {
			r.disagree(about, "%s %q, but a commit in %v %v", e.Finding, e.Message, p, found)
		}
		if !serving {
			r.complain(about, fmt.Sprintf("%s %q %q %q", e.Finding, e.Message, e.Cause, e.Advice))
		}
	}
	return nil
}

func (r *round) keys(question, keyType string) error {
	type listed struct{ Key string }
	var answer struct {
		Keys       []listed
		Incomplete bool
		NotSeen    []string
	}
	if err := r.program.call("/v1/keys?keyType="+keyType+"&timeout="+r.timeout(service), nil, &answer); err != nil {
		return err
	}
	if answer.Incomplete {
		return fmt.Errorf("incomplete: %q", answer.NotSeen)
	}
	for i, key := range keys {
		if !slices.Contains(answer.Keys, listed{key}) {
			p := place{internalTopics[keyType], int32(i)}
			r.disagree(question+", "+key, "the complete list lacks the key; a commit in %v %v", p, r.found[p])
		}
	}
	return nil
}

type keyPartition struct {
	Topic          string
	Partition      int32
	Health         string
	Problem        string
	Fate           string
	Leader         *int32
	InSync         []int32
	RequiredInSync *int
}

func (p keyPartition) healthy() bool {
	if p.Health != "" {
		return p.Health == "HEALTHY"
	}
	// Older builds have no field for the health.
	enoughInSync := p.RequiredInSync != nil && len(p.InSync) >= *p.RequiredInSync
	return p.Leader != nil && enoughInSync
}

// failing reports whether the health claims that commits fail.
func (p keyPartition) failing() bool {
	return !slices.Contains([]string{"", "HEALTHY", "NOT_CHECKED"}, p.Health)
}

func (r *round) partitions(keyType string) error {
	var answer struct{ Partitions []keyPartition }
	if err := r.program.call("/v1/partitions?keyType="+keyType+"&timeout="+r.timeout(service), nil, &answer); err != nil {
		return err
	}
	if len(answer.Partitions) != partitions {
		return fmt.Errorf("%d of %d partitions", len(answer.Partitions), partitions)
	}
	for _, listed := range answer.Partitions {
		p := place{listed.Topic, listed.Partition}
		about := fmt.Sprint("partitions, ", p)
		switch {
		case listed.failing() && r.surelyWorks(r.found[p]):
			r.disagree(about, "%s %q, but a commit %v", listed.Health, listed.Problem, r.found[p])
		case !listed.healthy():
			r.complain(about, fmt.Sprintf("health %s %q", listed.Health, listed.Problem))
		case r.found[p].err != nil:
			r.disagree(about, "healthy with %v in sync, but a commit %v", listed.InSync, r.found[p])
		}
	}
	return nil
}
