package drill

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	slowRoundTrip = 250 * time.Millisecond
	// troubleRecoveryTimeout is how long coordsvc may take to recover from a fault that left Kafka healthy, such as a
	// slow link.
	troubleRecoveryTimeout = time.Minute
)

var (
	// alarm matches what coordsvc must never say about a healthy cluster.
	alarm = regexp.MustCompile(`(is|are) down|Start broker|ommits fail`)
	// ownTrouble matches the phrases with which coordsvc reports a timeout or connection problem of its own, as opposed to a
	// problem in Kafka.
	ownTrouble = regexp.MustCompile(`(?i)could not check|ran out of time|--timeout|not_checked|no connection became free|still connecting`)
	// noResponse matches a message about a lost or late response. closedConnection matches a message about a
	// closed connection.
	noResponse       = regexp.MustCompile(`(?i)not respond|no response|not answer|no answer|in time|timeout|timed out|deadline`)
	closedConnection = regexp.MustCompile(`(?i)closed|reset|EOF|connection`)
)

// isJustified reports whether an error or a warning from coordsvc is acceptable although Kafka is healthy. It is
// acceptable if it describes a network fault that the drill has injected. For example, after a lost response, the answer
// may mention a timeout. The answer must never claim that Kafka is down.
func (s state) isJustified(answer string) bool {
	// coordsvc must retry a request whose connection is cut, so an error is acceptable only after repeated cuts.
	cutsRepeatedly := func(f fault) bool { return f.kind == cutConnection && f.count > 1 }

	switch {
	case alarm.MatchString(answer):
		return false
	case s.has(loseResponse, delayResponse):
		blamesQuorum := strings.Contains(answer, "QUORUM_SILENT") && !ownTrouble.MatchString(answer)
		return !blamesQuorum && (ownTrouble.MatchString(answer) || noResponse.MatchString(answer))
	case slices.ContainsFunc(s.faults, cutsRepeatedly):
		return ownTrouble.MatchString(answer) || closedConnection.MatchString(answer)
	default:
		return s.has(slowLink) && ownTrouble.MatchString(answer)
	}
}

// playTrouble tests faults that leave Kafka healthy, such as a slow link or a lost response. coordsvc must recover from
// them, and must not trigger an alert about Kafka.
func (r *run) playTrouble() error {
	before, err := r.steady()
	if err != nil {
		return err
	}
	endWatch := r.watchAlerts(before)
	err = r.askInTrouble(before)
	r.lap("questions")
	r.faulty = false
	if err == nil {
		err = r.awaitGoodAnswers("a minute after the trouble", troubleRecoveryTimeout)
	}
	alerts := endWatch()
	r.lap("recovery")
	if len(alerts) > 0 && !r.witness.survey().equal(before) {
		return errors.Join(err, fmt.Errorf("cannot judge these alerts, because the cluster changed by itself: %v", alerts))
	}
	for metric, value := range alerts {
		r.wrong = append(r.wrong, metric+": "+value)
	}
	return err
}

// askInTrouble checks coordsvc's answers while its connections to Kafka are disturbed, or while topics keep changing. It
// injects these faults itself, and ends them before it returns. If the drill has silently dropped any of coordsvc's
// connections, those stay dead, to test that coordsvc replaces them by itself.
func (r *run) askInTrouble(found survey) (err error) {
	defer r.network.heal()
	for _, f := range r.faults {
		switch f.kind {
		case slowLink:
			r.network.slowDown(slowRoundTrip)
		case topicChurn:
			end := r.startTopicChurn()
			defer func() { err = errors.Join(err, end()) }()
		case loseResponse, delayResponse, cutConnection:
			for _, p := range r.proxies {
				p.disrupt(f.kind, f.api, f.count)
			}
			defer func() { err = errors.Join(err, r.healProxies()) }()
		}
	}

	for range r.rounds() {
		last, err := r.askSteadily(found, r.askInState)
		if err != nil {
			return err
		}
		found = last.found
	}
	if r.has(slowLink) && len(r.faults) == 1 {
		_, err = r.askSteadily(found, r.askOneByOne)
	}
	return err
}

// askOneByOne runs is-whole and ok-to-stop one at a time. On a slow link, concurrent calls may time out while they wait
// for a connection, but a single call must succeed.
func (r *run) askOneByOne(found survey) *round {
	round := r.newRound(found)
	b := r.bootstrap()[0]
	check := func(question string, ask func(question string) error) {
		if err := ask(question); err != nil {
			round.disagree(question, "%v, but Kafka is healthy", err)
		}
	}
	check("is-whole, alone", round.isWhole)
	check("ok-to-stop, alone", func(q string) error { return round.okToStop(q, b) })
	check("ok-to-stop at the terminal, alone", func(q string) error { return round.okToStopAtTerminal(q, b) })
	return round
}

// healProxies makes the proxies stop disrupting Kafka's responses. It returns an error if they disrupted no response to
// "coordsvc serve", because the fault then tested nothing.
func (r *run) healProxies() error {
	r.proxies[terminal].heal()
	if r.proxies[service].heal() == 0 {
		return errors.New("the service sent no request whose response the proxy could disrupt")
	}
	return nil
}

// watchAlerts scrapes the service's metrics in the background, and looks for values that would fire a false alert. It
// scrapes more often than the service refreshes those values, so that it misses none. The returned function stops the
// scraping and returns the false alerts.
func (r *run) watchAlerts(found survey) (end func() map[string]string) {
	alerts := map[string]string{}
	ended := make(chan struct{})
	healthy := &run{state: r.state, cluster: r.cluster} // a separate run, because the fields of r change concurrently
	var watcher sync.WaitGroup
	watcher.Go(func() {
		for {
			select {
			case <-ended:
				return
			case <-time.After(500 * time.Millisecond):
			}
			s, err := r.program.scrape()
			if err != nil {
				alerts["metrics"] = err.Error()
			}
			maps.Copy(alerts, healthy.falseAlerts(s, found))
		}
	})

	return func() map[string]string {
		close(ended)
		watcher.Wait()
		return alerts
	}
}
