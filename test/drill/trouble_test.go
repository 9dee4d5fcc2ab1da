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
	// troubleRecoveryTimeout is how long after its own trouble coordsvc may still give a bad answer.
	troubleRecoveryTimeout = time.Minute
)

var (
	// alarm matches what coordsvc must never say about a healthy cluster.
	alarm = regexp.MustCompile(`(is|are) down|Start broker|ommits fail`)
	// ownTrouble matches an answer in which coordsvc says that the trouble is its own.
	ownTrouble = regexp.MustCompile(`(?i)could not check|ran out of time|--timeout|not_checked|no connection became free|still connecting`)
	// noResponse and closedConnection match a true account of what the proxy did.
	noResponse       = regexp.MustCompile(`(?i)not respond|no response|not answer|no answer|in time|timeout|timed out|deadline`)
	closedConnection = regexp.MustCompile(`(?i)closed|reset|EOF|connection`)
)

// excuses reports whether a bad answer about a healthy cluster names the real trouble of coordsvc.
func (s state) excuses(answer string) bool {
	// coordsvc retries a request, so a single cut connection excuses nothing.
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

// playTrouble plays a state in which Kafka stays healthy, and only coordsvc has trouble.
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

// askInTrouble starts the trouble, compares the answers, and ends the trouble.
func (r *run) askInTrouble(found survey) (err error) {
	defer r.network.heal()
	for _, f := range r.faults {
		switch f.kind {
		case slowLink:
			r.network.slowDown(slowRoundTrip)
		case busyDay:
			end := r.startBusyDay()
			defer func() { err = errors.Join(err, end()) }()
		case loseResponse, delayResponse, cutConnection:
			for _, p := range r.proxies {
				p.spoil(f.kind, f.api, f.count)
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

// askOneByOne asks for verdicts in turn. A slow link excuses calls that compete for connections, but not these.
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

// healProxies returns an error if the trouble never hit the service, because the state then tested nothing.
func (r *run) healProxies() error {
	r.proxies[terminal].heal()
	if r.proxies[service].heal() == 0 {
		return errors.New("the service sent no request whose response the proxy could spoil")
	}
	return nil
}

// watchAlerts collects false alerts until the caller calls end. It scrapes more often than the
// service reads from Kafka, so it sees the result of every read.
func (r *run) watchAlerts(found survey) (end func() map[string]string) {
	alerts := map[string]string{}
	ended := make(chan struct{})
	healthy := &run{state: r.state, cluster: r.cluster} // the fields of r change meanwhile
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
