package drill

import (
	"fmt"
	"slices"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

// This file checks what ok-to-stop predicts while the controller quorum is down. Without a quorum, Kafka can't elect a
// partition leader or shrink an ISR.

func (r *round) okToStopIgnoringQuorum(question string, b *kafkatest.Broker) error {
	answer, err := r.askOkToStop(b, "&ignoreQuorum=true")
	if err != nil {
		return err
	}
	r.requireRefusal(question, answer)
	return nil
}

func (r *round) okToStopIgnoringQuorumAtTerminal(question string) error {
	var answer verdict
	args := slices.Concat([]string{"ok-to-stop", fmt.Sprint(r.upToDateBroker().ID), "--ignore-quorum"}, r.terminalFlags())
	if err := r.program.run(r.ctx, &answer, args...); err != nil {
		return err
	}
	r.requireRefusal(question, answer)
	return nil
}

func (r *round) requireRefusal(question string, answer verdict) {
	if answer.Verdict == "SAFE" {
		r.disagree(question, "%v, but without a quorum, no other broker can take over", answer)
	}
}

// compareFatesWithoutQuorum checks what ok-to-stop predicts for each partition (its "fate"). The fate must be COMMITS_FAIL
// if the partition accepts writes now and has broker b as an in-sync follower. The ISR can't shrink without the controller
// quorum, so once b stops, the leader would wait for it forever.
func (r *round) compareFatesWithoutQuorum(question string, b *kafkatest.Broker, answer verdict) {
	var predicted []topicPartition
	for _, listed := range answer.Partitions {
		p := topicPartition{listed.Topic, listed.Partition}
		found, surveyed := r.found[p]
		works := surveyed && found.err == nil
		follows := found.leader != b.ID && slices.Contains(listed.InSync, b.ID)
		switch {
		case listed.Fate == "COMMITS_FAIL":
			predicted = append(predicted, p)
		case works && follows:
			r.disagree(fmt.Sprint(question, " on ", p), "the fate is %s, but without a quorum, the broker can't leave the ISR", listed.Fate)
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.predictedFailures[b.ID] = predicted
}

// tryStopWithoutQuorum kills a broker while the dedicated controller is down. It then checks that commits fail in each
// partition for which ok-to-stop predicted COMMITS_FAIL.
func (r *run) tryStopWithoutQuorum(last *round) {
	b := r.bootstrap()[0]
	if len(last.predictedFailures[b.ID]) == 0 {
		r.wrong = append(r.wrong, fmt.Sprintf("ok-to-stop %d has no partition with the fate COMMITS_FAIL, but the quorum is down", b.ID))
		return
	}
	b.Kill()
	r.down[b.ID] = true
	r.outdated[b.ID] = true
	after := r.witness.survey()
	for _, p := range last.predictedFailures[b.ID] {
		if after[p].err == nil {
			r.wrong = append(r.wrong, fmt.Sprintf("ok-to-stop %d predicts COMMITS_FAIL for %v, but after the stop a commit %v", b.ID, p, after[p]))
		}
	}
}
