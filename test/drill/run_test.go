package drill

import (
	"context"
	"fmt"
	"path/filepath"
	"strconv"
	"time"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

// recoveryTimeout is how long the drill waits for the expected answers from coordsvc, such as "healthy" after a repair.
const recoveryTimeout = 2 * time.Minute

// A run is one execution of a drill scenario. The embedded [state] describes the scenario, and the run
// tracks which faults are active.
type run struct {
	state
	*cluster
	*result
	program *program
	witness *witness
	proxies map[caller]*proxy // empty if coordsvc connects directly

	faulty             bool // the faults have been injected, and are not yet repaired
	droppedOnce        bool // coordsvc's connections were silently dropped at least once
	steadySince        time.Time
	down               map[int32]bool
	frozen             map[int32]bool
	starting           map[int32]func(context.Context) error // each function lets a broker finish starting
	stalled            map[int32]func() error                // each function lets a broker apply metadata again
	controllerIsDown   bool                                  // the dedicated controller is down
	stalledSince       time.Time
	stuckSince         time.Time
	mustKnowHang       bool // the service has had enough time to notice stuck request handlers
	usesLongTimeout    bool // calls to coordsvc use a long timeout
	heldCalls          bool // the proxies hold a response for as long as a fault lasts
	throttled          *kafkatest.Broker
	created            []string       // topics to delete at the end
	repairsBeforeStart []func() error // repair steps to run before the brokers are started
	repairsAfterStart  []func() error // repair steps that need all brokers to be up
}

// play tests coordsvc in the scenario s, and records the outcome in result. If play returns an error, the
// cluster can't be reused.
func play(s state, c *cluster, p *program, result *result) error {
	r := &run{state: s, cluster: c, result: result, program: p, down: map[int32]bool{}, frozen: map[int32]bool{}}
	r.starting = map[int32]func(context.Context) error{}
	r.stalled = map[int32]func() error{}
	r.witness = &witness{cluster: c, topics: s.topics, acknowledged: map[topicPartition][]string{}}
	if err := r.prepare(); err != nil {
		return fmt.Errorf("prepare the cluster: %w", err)
	}

	defer r.closeProxies()
	if err := r.startProxies(); err != nil {
		return err
	}
	if err := r.serve("coordsvc"); err != nil {
		return fmt.Errorf("start coordsvc: %w", err)
	}
	defer p.stop()

	// Wait until all of coordsvc's answers say that the cluster works. That can take a while, because a new broker handles
	// TLS and SCRAM slowly until its JIT compiler has warmed up.
	if err := r.awaitGoodAnswers("before the faults", recoveryTimeout); err != nil {
		return err
	}
	r.lap("prepare")
	if len(r.wrong) > 0 { // coordsvc is wrong even without faults, so injecting them would show nothing new
		return r.deleteTopics()
	}

	r.faulty = true
	playFaults := r.playOutage
	if s.onlyTroublesCoordsvc() {
		playFaults = r.playTrouble
	}
	if s.isTransient() {
		playFaults = r.playTransient
	}
	if err := playFaults(); err != nil {
		return err
	}
	r.complete = true
	return r.deleteTopics()
}

// playOutage injects the faults into Kafka and checks coordsvc's answers. If ok-to-stop answered SAFE for
// any running brokers, playOutage then stops one of them to test that answer. Finally, it follows coordsvc's
// advice and repairs the cluster.
func (r *run) playOutage() error {
	for _, f := range r.faults {
		if err := r.apply(f); err != nil {
			return fmt.Errorf("%v: %w", f, err)
		}
	}
	r.lap("faults")

	last, err := r.compare()
	if err != nil {
		return err
	}
	if r.has(suspendHandlers) {
		if last, err = r.compareAfterAlert(last); err != nil {
			return err
		}
	}
	r.observeBrokers()
	if r.has(slowBroker) {
		if err := r.tryLongerTimeout(last); err != nil {
			return err
		}
	}
	r.lap("questions")

	r.tryStop(last.found, last.safe)
	if r.controllerIsDown && len(r.down) == 0 {
		r.tryStopWithoutQuorum(last)
	}
	r.lap("stop")

	if err := r.follow(last.firstStep); err != nil {
		return fmt.Errorf("follow the advice: %w", err)
	}
	r.lap("advice")

	if err := r.repair(); err != nil {
		return fmt.Errorf("repair: %w", err)
	}
	r.faulty = false
	if err := r.awaitGoodAnswers("after the repair", recoveryTimeout); err != nil {
		return err
	}
	r.lap("repair")
	return nil
}

func (r *run) broker(of role) *kafkatest.Broker {
	return r.Broker((r.controller-1+int32(of))%brokers + 1)
}

func (r *run) prepare() (err error) {
	for _, name := range internalTopics {
		if err := r.setTopicConfig(name, "min.insync.replicas", strconv.Itoa(r.internalMin)); err != nil {
			return err
		}
	}
	for _, t := range r.topics {
		r.created = append(r.created, t.name)
		if err := r.createTopic(t, "delete"); err != nil {
			return err
		}
	}
	if err := r.awaitHealthy(); err != nil {
		return err
	}
	if r.dedicated {
		r.controller = 1 // no broker is a controller, so any of them can be "A" (see the type role)
		return nil
	}
	r.controller, err = r.activeController(r.usesZooKeeper())
	return err
}

func (r *run) awaitHealthy() error {
	if err := r.restoreLeaders(); err != nil {
		return err
	}
	return eventually(changeTimeout, func() error { return r.witness.survey().failure(nil) })
}

func (r *run) deleteTopics() error {
	for _, name := range r.created {
		if err := r.deleteTopic(name); err != nil {
			return err
		}
	}
	return nil
}

// serve starts a coordsvc service for this run. Each run gets a new service, so that the faults of earlier runs can't
// affect the answers.
func (r *run) serve(logName string) error {
	flags := r.connectionFlags(service, r.bootstrap()...)
	return r.program.serve(r.ctx, filepath.Join(r.Dir(), fmt.Sprintf("%s-%d.log", logName, r.seed)), flags...)
}
