package drill

import (
	"fmt"
	"maps"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"
)

// This file carries out advice on the cluster. The report says which step the drill followed.

// canFollow reports whether the drill has a way to carry out a step by itself. With other faults than these, the repair
// must undo several things at once.
func (r *run) canFollow(s step) bool {
	simple := []kind{killController, stop, kill, startSlowly, suspendHandlers, slowBroker}
	hasOtherFault := slices.ContainsFunc(r.faults, func(f fault) bool { return !slices.Contains(simple, f.kind) })
	changesCluster := !slices.Contains([]remedy{otherRemedy, checkZooKeeper, askLonger}, s.remedy)
	return changesCluster && !hasOtherFault
}

// follow carries out the first step of the advice of is-whole, and notes a disagreement if the step fails or does
// harm. After an earlier disagreement it does nothing, because the step may be the very one that can't work.
func (r *run) follow(s step) error {
	if len(r.wrong) > 0 || !r.canFollow(s) {
		return nil
	}
	if r.stopped != 0 { // the advice is older than this stop
		if err := r.start(r.stopped); err != nil {
			return err
		}
	}
	before, err := r.witness.steady()
	if err != nil {
		return err
	}
	r.followed = s.text
	if err := r.carryOut(s); err != nil {
		r.wrong = append(r.wrong, fmt.Sprintf("is-whole advises %q, but that fails: %v", s.text, err))
		return err
	}
	if err := r.awaitNoHarm(before); err != nil {
		r.wrong = append(r.wrong, fmt.Sprintf("is-whole advises %q, but after that %v", s.text, err))
	}
	return nil
}

// carryOut returns once the nodes that the step is about are serving.
func (r *run) carryOut(s step) error {
	switch s.remedy {
	case startControllers, checkControllers:
		return r.restoreQuorum()
	case restartBrokers:
		for _, id := range s.brokers {
			r.stop(r.Broker(id))
		}
	}
	return r.start(s.brokers...)
}

// restoreQuorum starts the controllers that are down, and waits until the brokers can reach the quorum's leader.
func (r *run) restoreQuorum() (err error) {
	if r.dedicated {
		err = r.startController()
	} else {
		err = r.start(slices.Collect(maps.Keys(r.down))...)
	}
	if err != nil {
		return err
	}
	_, err = r.describeQuorum()
	return err
}

// start starts brokers concurrently, because a broker needs a quorum to start. If a broker is already starting, it
// waits for that broker instead.
func (r *run) start(ids ...int32) error {
	var starts errgroup.Group
	for _, id := range ids {
		if finish := r.starting[id]; finish != nil {
			starts.Go(func() error { return finish(r.ctx) })
		} else {
			starts.Go(func() error { return r.restart(r.Broker(id)) })
		}
	}
	err := starts.Wait()
	for _, id := range ids {
		delete(r.starting, id)
		delete(r.down, id)
		delete(r.outdated, id)
	}
	return err
}

// tryLongerTimeout follows the advice for a slow broker. With enough time, coordsvc must find that the broker serves.
func (r *run) tryLongerTimeout(last *round) error {
	if last.firstStep.remedy == askLonger {
		r.followed = last.firstStep.text
	}
	if _, err := r.askSteadily(last.found, r.askWithLongerTimeout); err != nil {
		return err
	}
	return r.healProxies()
}

func (r *run) askWithLongerTimeout(found survey) *round {
	r.patient = true
	defer func() { r.patient = false }()
	round := r.newRound(found)
	var questions sync.WaitGroup
	for question, ask := range map[string]func(string) error{
		"is-whole with a longer timeout":                 round.isWhole,
		"is-whole at the terminal with a longer timeout": round.isWholeAtTerminal,
	} {
		questions.Go(func() {
			if err := ask(question); err != nil && r.flaw(found) == nil {
				round.disagree(question, "%v, but the cluster is healthy", err)
			}
		})
	}
	questions.Wait()
	return round
}
