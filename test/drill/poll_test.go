package drill

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

const (
	pollInterval   = 250 * time.Millisecond
	defaultTimeout = 5 * time.Second
	longTimeout    = 30 * time.Second
)

// A gate is a check that a rolling-restart script runs before it continues: ok-to-stop or is-whole.
type gate struct {
	name string
	ask  func(timeout time.Duration) (verdict, error)
}

// gates returns four checks: ok-to-stop for broker b, and is-whole, each as a REST call and as a command.
func (r *run) gates(b *kafkatest.Broker) []gate {
	overREST := func(command, path string) gate {
		return gate{command + " over REST", func(timeout time.Duration) (answer verdict, err error) {
			err = r.program.call(path+"&timeout="+timeout.String(), nil, &answer)
			return answer, err
		}}
	}

	flags := r.connectionFlags(terminal, r.bootstrap()...)
	atTerminal := func(command ...string) gate {
		return gate{command[0] + " at the terminal", func(timeout time.Duration) (answer verdict, err error) {
			args := slices.Concat(command, flags, []string{"--strict", "--timeout", timeout.String()})
			err = r.program.run(r.ctx, &answer, args...)
			return answer, err
		}}
	}

	return []gate{
		overREST("ok-to-stop", fmt.Sprint("/v1/brokers:okToStop?strict=true&nodeIds=", b.ID)),
		atTerminal("ok-to-stop", fmt.Sprint(b.ID)),
		overREST("is-whole", "/v1/cluster:isWhole?strict=true"),
		atTerminal("is-whole"),
	}
}

// A call records one run of ok-to-stop or is-whole, with its times and its answer.
type call struct {
	gate   string
	began  time.Time
	ended  time.Time
	good   bool
	answer string
}

// A poller runs ok-to-stop and is-whole in the background, and records their answers.
type poller struct {
	gates   []gate
	running sync.WaitGroup

	mu    sync.Mutex
	ended []call
}

// start begins one call in the background.
func (p *poller) start(g gate, timeout time.Duration) {
	c := call{gate: g.name, began: time.Now()}
	p.running.Go(func() {
		answer, err := g.ask(timeout)
		c.ended = time.Now()
		c.good = answer.Verdict == "SAFE" || answer.Whole
		c.answer = answer.Message
		if err != nil {
			c.answer = err.Error()
		}

		p.mu.Lock()
		defer p.mu.Unlock()
		p.ended = append(p.ended, c)
	})
}

// poll keeps running ok-to-stop and is-whole in the background. It starts a new call every pollInterval without waiting
// for earlier calls, so that a stuck call can't make it miss a brief state, such as the moment when Kafka drops a broker
// from the cluster. The returned function stops the polling and waits for all answers.
func (p *poller) poll() (stop func()) {
	timeouts := []time.Duration{defaultTimeout, longTimeout}
	count := 0
	stopCalling := every(pollInterval, func() {
		// Run every check once with the default timeout, then every check once with the long timeout, and so on.
		turn := count / len(p.gates)
		p.start(p.gates[count%len(p.gates)], timeouts[turn%len(timeouts)])
		count++
	})

	return func() {
		stopCalling()
		p.running.Wait()
	}
}

func (p *poller) calls() []call {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.ended)
}

// awaitNew waits until each [gate] that p polls, such as ok-to-stop over REST, has given a new answer for which isExpected
// returns true. An answer is new if its call began after awaitNew was called.
func (p *poller) awaitNew(isExpected func(call) bool) error {
	now := time.Now()
	return eventually(recoveryTimeout, func() error {
		return p.checkEachGate(func(c call) bool { return c.began.After(now) && isExpected(c) })
	})
}

// checkEachGate returns an error unless every [gate] that p polls has at least one completed call that
// satisfies isExpected.
func (p *poller) checkEachGate(isExpected func(call) bool) error {
	for _, g := range p.gates {
		calls := slices.DeleteFunc(p.calls(), func(c call) bool { return c.gate != g.name })
		if len(calls) == 0 {
			return fmt.Errorf("%s has not answered", g.name)
		}

		if !slices.ContainsFunc(calls, isExpected) {
			return fmt.Errorf("%s last said %q", g.name, calls[len(calls)-1].answer)
		}
	}
	return nil
}
