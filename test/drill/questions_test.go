package drill

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

// metricDelay is how long the metric may show the time before a fault.
const metricDelay = 15 * time.Second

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

// ask asks all questions concurrently.
func (r *run) ask(found survey) *round {
	round := &round{run: r, found: found, disagreements: map[string]string{}, complaints: map[string]string{}, safe: map[int32]string{}}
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
		if keyType == "TRANSACTION" && r.usesZooKeeper() {
			continue // Kafka describes and lists transactional ids from 3.0 on
		}
		ask("explain "+keyType, func(q string) error { return round.explain(q, keyType) })
		ask("keys "+keyType, func(q string) error { return round.keys(q, keyType) })
	}
	for _, b := range r.Brokers() {
		ask(fmt.Sprint("ok-to-stop ", b.ID), func(q string) error { return round.okToStop(q, b) })
	}
	// If a broker lacks ZooKeeper, each run of a command holds one of its threads.
	holdsThreads := r.usesZooKeeper() && r.has(stopZooKeeper, freezeZooKeeper, cut, cutFromControllers)
	if !holdsThreads {
		ask("explain at the terminal", round.explainAtTerminal)
		for _, b := range r.Brokers() {
			ask(fmt.Sprintf("ok-to-stop %d at the terminal", b.ID), func(q string) error { return round.okToStopAtTerminal(q, b) })
		}
	}
	var whole struct {
		Whole   bool
		Message string
	}
	ask("is-whole", func(string) error {
		err := r.program.call("/v1/cluster:isWhole?strict=true&timeout="+r.timeout(), nil, &whole)
		if err == nil && !whole.Whole {
			return errors.New(whole.Message)
		}
		return err
	})
	questions.Wait()
	for keyType := range internalTopics {
		round.compareMetric(keyType)
	}
	if whole.Whole {
		round.compareWhole(whole.Message) // last, because it creates a topic
	}
	return round
}

// timeout is the timeout of a question. To replace a connection, coordsvc gets its default.
func (r *run) timeout() string {
	if r.has(forget) {
		return "10s"
	}
	return "4s"
}

// terminalFlags name one bootstrap broker. It is a broker that is cut off, if there is one.
func (r *run) terminalFlags() []string {
	bootstrap := r.informed()
	for id := range r.outdated {
		if !r.down[id] && !r.frozen[id] {
			bootstrap = r.Broker(id)
		}
	}
	return []string{"--kafka-brokers", bootstrap.Addr(), "--timeout", r.timeout()}
}

type explanations struct {
	Results []struct {
		Key         string
		Coordinator struct{ NodeID int32 }
		Explanation struct {
			Finding     string
			Message     string
			Description struct{ Problem string }
		}
	}
}

func (r *round) explain(question, keyType string) error {
	request := map[string]any{"keyType": keyType, "keys": keys, "explain": true, "timeout": r.timeout()}
	var answer explanations
	if err := r.program.call("/v1/coordinators:find", request, &answer); err != nil {
		return err
	}
	return r.compareExplanations(question, internalTopics[keyType], answer)
}

func (r *round) explainAtTerminal(question string) error {
	var answer explanations
	if err := r.program.run(r.ctx, &answer, slices.Concat([]string{"explain"}, keys[:], r.terminalFlags())...); err != nil {
		return err
	}
	return r.compareExplanations(question, offsetsTopic, answer)
}

func (r *round) compareExplanations(question, topic string, answer explanations) error {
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
		worksThere := found.err == nil && found.leader == result.Coordinator.NodeID
		tooGood := serving && !worksThere
		tooBad := failing && found.err == nil
		if tooGood || tooBad {
			r.disagree(about, "%s %q, but a commit in %v %v", e.Finding, e.Message, p, found)
		}
		if !serving {
			r.complain(about, e.Finding+" "+e.Message)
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
	if err := r.program.call("/v1/keys?keyType="+keyType+"&timeout="+r.timeout(), nil, &answer); err != nil {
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

func (r *round) partitions(keyType string) error {
	var answer struct{ Partitions []keyPartition }
	if err := r.program.call("/v1/partitions?keyType="+keyType+"&timeout="+r.timeout(), nil, &answer); err != nil {
		return err
	}
	if len(answer.Partitions) != partitions {
		return fmt.Errorf("%d of %d partitions", len(answer.Partitions), partitions)
	}
	for _, listed := range answer.Partitions {
		p := place{listed.Topic, listed.Partition}
		about := fmt.Sprint("partitions, ", p)
		switch {
		case !listed.healthy():
			r.complain(about, "not healthy "+listed.Health)
		case r.found[p].err != nil:
			r.disagree(about, "healthy with %v in sync, but a commit %v", listed.InSync, r.found[p])
		}
	}
	return nil
}

// compareMetric gives the service metricDelay to notice the state, unless the state changes.
func (r *round) compareMetric(keyType string) {
	question := "metric " + keyType
	working := r.found.working(internalTopics[keyType])
	healthy := r.program.healthyPartitions(keyType)
	for healthy > working && time.Since(r.steadySince) < metricDelay && r.witness.survey().equal(r.found) {
		time.Sleep(250 * time.Millisecond)
		healthy = r.program.healthyPartitions(keyType)
	}
	if healthy > working {
		r.disagree(question, "%d partitions are healthy, but commits work in %d", healthy, working)
	}
	if healthy < partitions {
		r.complain(question, fmt.Sprintf("%d of %d partitions are healthy", healthy, partitions))
	}
}

type verdict struct{ Verdict, Message string }

func (r *round) okToStop(question string, b *kafkatest.Broker) error {
	var answer verdict
	path := fmt.Sprintf("/v1/brokers:okToStop?nodeIds=%d&strict=true&timeout=%s", b.ID, r.timeout())
	if err := r.program.call(path, nil, &answer); err != nil {
		return err
	}
	return r.noteVerdict(question, b, answer)
}

func (r *round) okToStopAtTerminal(question string, b *kafkatest.Broker) error {
	var answer verdict
	args := slices.Concat([]string{"ok-to-stop", fmt.Sprint(b.ID), "--strict"}, r.terminalFlags())
	if err := r.program.run(r.ctx, &answer, args...); err != nil {
		return err
	}
	return r.noteVerdict(question, b, answer)
}

// noteVerdict remembers a SAFE for the stop. It returns an error if a healthy cluster deserves another verdict.
func (r *round) noteVerdict(question string, b *kafkatest.Broker, answer verdict) error {
	if answer.Verdict == "SAFE" {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.safe[b.ID] = fmt.Sprintf("%s: SAFE %q", question, answer.Message)
	}
	want := "NOT_SAFE"
	if r.survivesStop() {
		want = "SAFE"
	}
	if answer.Verdict != want {
		return fmt.Errorf("%s %q, and not %s", answer.Verdict, answer.Message, want)
	}
	return nil
}

func (r *round) compareWhole(message string) {
	err := r.found.failure(nil)
	if err == nil && r.faulty {
		// Only now, because this request holds a thread of the controller if ZooKeeper is down.
		name := fmt.Sprintf("drill-%d-new-%d", r.seed, len(r.created))
		r.created = append(r.created, name)
		err = r.create(kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: 1, ReplicationFactor: brokers})
	}
	if err != nil {
		r.disagree("is-whole", "%q, but %v", message, err)
	}
}
