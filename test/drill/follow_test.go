package drill

import (
	"fmt"
	"maps"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"
)

// This file carries out coordsvc's advice on the cluster, to check that the advice works.

// canFollow reports whether the drill can carry out this step of coordsvc's advice. The step must start or restart nodes,
// let a broker finish starting, or repair a hung disk. Also, each injected fault must be simple enough to repair with a
// single action.
func (r *run) canFollow(advisedStep step) bool {
	// A single action, such as starting a broker, can repair each of these faults.
	simple := []kind{killController, stop, kill, startSlowly, suspendHandlers, stallMetadata, moveLeaders, slowBroker}
	hasOtherFault := slices.ContainsFunc(r.faults, func(f fault) bool { return !slices.Contains(simple, f.kind) })
	changesCluster := !slices.Contains([]remedy{otherRemedy, checkZooKeeper, askLonger}, advisedStep.remedy)
	obsolete := advisedStep.remedy == checkDisks && len(r.stalled) == 0 // the drill has stopped the stalled broker
	return changesCluster && !hasOtherFault && !obsolete
}

// follow carries out the first step that the service has advised in its answer to is-whole. If the step fails or does
// harm, follow records the advice as wrong. It skips a step that the drill can't carry out. It also skips the step if
// coordsvc has already given a wrong answer, because the advice may then be wrong too.
func (r *run) follow(s step) error {
	if len(r.wrong) > 0 || !r.canFollow(s) {
		return nil
	}

	if r.stopped != 0 { // the drill stopped this broker after it got the advice, so undo that stop first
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

// carryOut starts, restarts or unblocks the nodes that the step names, and waits until they are up.
func (r *run) carryOut(s step) error {
	switch s.remedy {
	case startControllers, checkControllers:
		return r.restoreQuorum()
	case checkDisks:
		return r.resumeMetadata(s.brokers[0]) // the drill stalls only one broker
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

// start starts the given brokers. If one is already loading its logs, start lets it finish instead of restarting it. The
// brokers start concurrently, because each needs the controller quorum, and the quorum may need the other brokers.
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

// tryLongerTimeout runs is-whole again with a longer timeout, which is coordsvc's advice for a slow broker. With that
// timeout, coordsvc must report the slow broker as up.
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
	r.usesLongTimeout = true
	defer func() { r.usesLongTimeout = false }()
	round := r.newRound(found)
	var questions sync.WaitGroup
	for question, ask := range map[string]func(string) error{
		"is-whole with a longer timeout":                 round.isWhole,
		"is-whole at the terminal with a longer timeout": round.isWholeAtTerminal,
	} {
		questions.Go(func() {
			if err := ask(question); err != nil && r.checkHealthy(found) == nil {
				round.disagree(question, "%v, but the cluster is healthy", err)
			}
		})
	}
	questions.Wait()
	return round
}
