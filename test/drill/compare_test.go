package drill

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

// awaitGoodAnswers notes a disagreement if an answer about the healthy cluster stays bad.
// It returns an error if the cluster is not healthy.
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

// compare asks in the steady state, and notes every disagreement. It returns the last round.
func (r *run) compare() (last *round, err error) {
	last = r.newRound(nil)
	for range r.rounds() {
		if last, err = r.askAgain(last); err != nil {
			return nil, err
		}
	}
	return last, nil
}

// askAgain asks one more round. That round inherits the earlier SAFE answers, unless the state has changed.
func (r *run) askAgain(previous *round) (*round, error) {
	next, err := r.askSteadily(previous.found, r.askInState)
	if err == nil && next.found.equal(previous.found) {
		maps.Copy(next.safe, previous.safe)
	}
	return next, err
}

// rounds returns how often the drill asks all questions.
func (r *run) rounds() int {
	if r.has(stopZooKeeper, freezeZooKeeper) {
		return 3 // each request may hold one more thread
	}
	if r.has(busyDay) {
		return 5 // few calls meet the end of a reassignment
	}
	if r.has(loseResponse, cutConnection) {
		return 2 // the second round meets what the first has left behind
	}
	return 1
}

// steady waits for a steady state. If the drill has not touched Kafka, that state must be a healthy one.
func (r *run) steady() (found survey, err error) {
	err = eventually(changeTimeout, func() error {
		if found, err = r.witness.steady(); err != nil {
			return err
		}
		if err := r.lateBroker(found); err != nil || !r.kafkaIsHealthy() {
			return err
		}
		return r.flaw(found)
	})
	r.steadySince = time.Now()
	return found, err
}

// lateBroker returns an error if a working broker has yet to learn of a leader change. The witness asks only one broker,
// and on a busy machine another one can be half a second behind. No client can notice that, so the state isn't steady yet.
func (r *run) lateBroker(found survey) error {
	if r.quorumIsLost() { // the last change may never arrive
		return nil
	}
	for _, b := range r.Brokers() {
		if r.outdated[b.ID] || r.isStuck(b.ID) {
			continue
		}
		l, err := layoutAt(b)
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

// askSteadily asks until the witness finds the same before and after a round, and notes the
// disagreements of that round. found is the last survey, or nil.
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

// askInState asks one round. If Kafka itself is healthy, every answer must be good or
// name the real trouble of coordsvc.
func (r *run) askInState(found survey) *round {
	if r.has(forget) {
		if r.forgotten {
			r.ask(found) // opens connections in place of the forgotten ones
		}
		r.network.forget(func(way route) bool { return way.traffic == fromCoordsvc })
		r.forgotten = true
	}
	round := r.ask(found)
	for question, answer := range round.complaints {
		if r.kafkaIsHealthy() && !r.excuses(answer) {
			round.disagreements[question] = answer + ", but Kafka is healthy"
		}
	}
	return round
}

// unchangedSince reports whether the witness finds the same as before the questions. If
// writes have stopped for good, it notes a disagreement.
func (r *run) unchangedSince(before survey) bool {
	if r.witness.survey().equal(before) {
		return true
	}
	if err := eventually(changeTimeout, func() error { return r.witness.survey().failure(before) }); err != nil {
		r.wrong = append(r.wrong, fmt.Sprint("after the questions, ", err))
	}
	return false
}

// tryStop stops one running broker that coordsvc called safe. It prefers a broker without a
// fault, because the cluster depends most on it. One SAFE is enough: an operator asks only once.
func (r *run) tryStop(before survey, safe map[int32]string) {
	var sound, faulty []*kafkatest.Broker
	for _, role := range r.order {
		b := r.broker(role)
		hit := func(f fault) bool { return f.kind.hitsBroker() && f.broker == role }
		switch {
		case safe[b.ID] == "", r.down[b.ID], r.frozen[b.ID], r.isStarting(b.ID):
		case slices.ContainsFunc(r.faults, hit):
			faulty = append(faulty, b)
		default:
			sound = append(sound, b)
		}
	}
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
