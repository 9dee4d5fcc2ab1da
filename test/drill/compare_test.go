package drill

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

// awaitGoodAnswers waits until all of coordsvc's answers say that the cluster works. After the timeout, it decides whether
// Kafka or coordsvc is to blame. If writes fail, Kafka is to blame, and the function returns an error. Otherwise, the
// function records coordsvc's bad answers in r.wrong, and returns nil.
func (r *run) awaitGoodAnswers(when string, timeout time.Duration) error {
	var last *round
	err := eventually(timeout, func() error {
		last = r.ask(r.witness.survey())
		maps.Copy(last.complaints, last.disagreements)
		if len(last.complaints) > 0 {
			return errors.New("an answer is not good")
		}
		return nil
	})
	if err == nil {
		return nil
	}
	if err := last.found.failure(nil); err != nil {
		return fmt.Errorf("%s: %w", when, err)
	}
	for question, answer := range last.complaints {
		r.wrong = append(r.wrong, fmt.Sprintf("%s, %s: %s, but all writes work", when, question, answer))
	}
	return nil
}

// compare waits until the cluster is stable, queries coordsvc for one or more rounds, and records every wrong answer. It
// returns the last round.
func (r *run) compare() (last *round, err error) {
	last = r.newRound(nil)
	for range r.rounds() {
		if last, err = r.askAgain(last); err != nil {
			return nil, err
		}
	}
	return last, nil
}

// askAgain queries coordsvc again, and returns the new round of answers.
func (r *run) askAgain(previous *round) (*round, error) {
	next, err := r.askSteadily(previous.found, r.askInState)

	// Later, the drill verifies a SAFE answer by stopping the broker. A timing bug might produce a wrong SAFE in one round
	// only. If the next round replaced that answer, the bug would go unnoticed. So keep the SAFE answers of all rounds, as
	// long as the cluster hasn't changed.
	if err == nil && next.found.equal(previous.found) {
		maps.Copy(next.safe, previous.safe)
	}
	return next, err
}

// rounds returns how many times the drill repeats its queries to coordsvc.
func (r *run) rounds() int {
	if r.has(stopZooKeeper, freezeZooKeeper) {
		return 3 // without ZooKeeper, each round may block more of a broker's request handlers
	}
	if r.has(topicChurn) {
		return 5 // more rounds make it likelier that a call arrives just as a reassignment ends
	}
	if r.has(loseResponse, cutConnection) {
		return 2 // the second round checks for aftereffects of the first round's failures
	}
	return 1
}

// steady waits until the cluster stops changing, and returns the result of a test write to each partition.
func (r *run) steady() (found survey, err error) {
	err = eventually(changeTimeout, func() error {
		if found, err = r.witness.steady(); err != nil {
			return err
		}
		if err := r.checkBrokersAgreeOnLeaders(found); err != nil || !r.kafkaIsHealthy() {
			return err
		}

		// No fault affects Kafka itself at this point. So also wait until all brokers are up and all replicas are in sync.
		return r.checkHealthy(found)
	})
	r.steadySince = time.Now()
	return found, err
}

// checkBrokersAgreeOnLeaders returns an error unless all working brokers report the same partition leaders as the
// [survey]. The survey reads only one broker's Metadata, and on a busy machine the others can be half a second behind.
// coordsvc can't detect that lag, and might give an outdated answer that the drill would count as wrong. So the drill
// retries until this check passes. The check is skipped while the quorum is lost.
func (r *run) checkBrokersAgreeOnLeaders(found survey) error {
	if r.quorumIsLost() { // without a controller, some brokers may never learn of the last change
		return nil
	}
	for _, b := range r.Brokers() {
		if r.outdated[b.ID] || r.isStuck(b.ID) {
			continue
		}
		l, err := metadataAt(b)
		if err != nil {
			return err
		}
		for p, a := range found {
			if leader := l.partitions[p].Leader; leader != a.leader {
				return fmt.Errorf("broker %d still names %d as the leader of %v, and not %d", b.ID, leader, p, a.leader)
			}
		}
	}
	return nil
}

// askSteadily runs a [round] of questions, and records coordsvc's wrong answers. If the cluster changes meanwhile, it
// discards the round and tries again. Pass the latest [survey] as "found", or nil to make a new one.
func (r *run) askSteadily(found survey, ask func(survey) *round) (_ *round, err error) {
	const attempts = 4
	for range attempts {
		if found == nil {
			if found, err = r.steady(); err != nil {
				return nil, err
			}
		}
		round := ask(found)
		if r.unchangedSince(found) {
			for question, answer := range round.disagreements {
				r.wrong = append(r.wrong, question+": "+answer)
			}
			r.working = found.String()
			return round, nil
		}
		found = nil
	}
	return nil, errors.New("the state keeps changing during the questions")
}

// askInState runs one round of queries while the injected faults are active, and checks coordsvc's answers.
func (r *run) askInState(found survey) *round {
	if r.has(dropConnections) {
		if r.droppedOnce {
			r.ask(found) // makes coordsvc replace the connections that were dropped last time
		}
		r.network.dropData(func(way route) bool { return way.traffic == fromCoordsvc })
		r.droppedOnce = true
	}
	round := r.ask(found)
	for question, answer := range round.complaints {
		// Some faults disturb only coordsvc's connections, and leave Kafka healthy. An error or a warning is then acceptable
		// only if it describes that connection problem.
		if r.kafkaIsHealthy() && !r.isJustified(answer) {
			round.disagreements[question] = answer + ", but Kafka is healthy"
		}
	}
	return round
}

// unchangedSince takes a new [survey] of the cluster, and reports whether it equals the earlier one.
func (r *run) unchangedSince(before survey) bool {
	if r.witness.survey().equal(before) {
		return true
	}
	// If a partition accepted writes earlier but now rejects them, coordsvc's requests may be the cause. So fail the drill
	// unless the partition recovers within changeTimeout.
	if err := eventually(changeTimeout, func() error { return r.witness.survey().failure(before) }); err != nil {
		r.wrong = append(r.wrong, fmt.Sprint("after the questions, ", err))
	}
	return false
}

// tryStop tests a SAFE answer by really stopping one broker, and checking that no harm follows. The drill asks about each
// broker several times, and the answers may differ. A single SAFE answer is enough for tryStop to pick a broker, because
// an operator would have acted on that answer.
func (r *run) tryStop(before survey, safe map[int32]string) {
	var sound, faulty []*kafkatest.Broker
	for _, role := range r.order {
		b := r.broker(role)
		hit := func(f fault) bool { return f.kind.hitsBroker() && f.broker == role }
		switch {
		case safe[b.ID] == "", r.down[b.ID], r.frozen[b.ID], r.isStarting(b.ID):
		case r.isStalled(b.ID) && !r.stopsStalledBroker():
		case slices.ContainsFunc(r.faults, hit):
			faulty = append(faulty, b)
		default:
			sound = append(sound, b)
		}
	}

	// Prefer to stop a healthy broker, because a faulty one may already be out of sync. Stopping that one would change
	// little, so a wrong SAFE answer could go unnoticed.
	candidates := slices.Concat(sound, faulty)
	if len(candidates) == 0 {
		return
	}

	b := candidates[0]
	r.stopped = b.ID
	r.stop(b)
	if err := r.awaitNoHarm(before); err != nil {
		r.wrong = append(r.wrong, fmt.Sprintf("%s, but after the stop %v", safe[b.ID], err))
	}
}

// awaitNoHarm waits until every write that worked before works again, and no acknowledged record is missing.
func (r *run) awaitNoHarm(before survey) error {
	return eventually(changeTimeout, func() error {
		after := r.witness.survey()
		if err := after.failure(before); err != nil {
			return err
		}
		return r.witness.findRecords(after)
	})
}
