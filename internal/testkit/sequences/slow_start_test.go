package sequences

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/coordsvc/coordsvc/internal/testkit/routes"
)

const (
	// lagMessage is part of the error of a first lookup that had no time to ask the broker that is ahead.
	lagMessage = "reports newer metadata than"
	// firstCheckEnds is the time after which the first check is over, even if a login takes longer than the dial timeout.
	firstCheckEnds = 15 * time.Second
	// toleratedLag is how many records a broker may lack without any consequence.
	toleratedLag = 4
)

// drawPace returns a short deadline, and logins that may outlast it, the wait for a connection, or the dial timeout. The
// caller holds [world.mu].
func (r *trial) drawPace() pace {
	p := pace{timeout: between(r.pacing, 100*time.Millisecond, 5*time.Second), logins: map[int32]time.Duration{}}
	for node := range r.size {
		slow := between(r.pacing, 200*time.Millisecond, 8*time.Second)
		p.logins[node+1] = pick(r.pacing, 0, slow, slow)
	}
	return p
}

// runSlowStartAfter starts a process with slow logins, and checks its first lookup and a later one.
func (r *trial) runSlowStartAfter(delay time.Duration, slow pace) {
	time.Sleep(delay)
	p := startProcess(r.world, fmt.Sprintf("a process with timeout %v and logins %v", slow.timeout, slow.logins), nil, slow)
	defer p.stop()
	first := p.probe()

	r.mu.Lock()
	defer r.mu.Unlock()
	r.checkKeepsEvidence(first)
	if !strings.Contains(first.message, lagMessage) {
		return
	}
	if !slices.ContainsFunc(p.offsets, func(ours response) bool { return len(first.offsetsAbove(ours.link)) > 0 }) {
		r.violate(needlessDoubt, first, nil, first.failure())
	}

	r.sleep(firstCheckEnds)
	r.mu.Unlock()
	later := p.probe()
	r.mu.Lock()
	if strings.Contains(later.message, lagMessage) {
		r.violate(lastingDoubt, later, nil, later.failure())
	}
}

// checkKeepsEvidence checks that a first lookup names no old coordinator from a broker that stood far below another one.
// The caller holds [world.mu].
func (r *trial) checkKeepsEvidence(c call) {
	for _, result := range c.results {
		source := c.sourceOf(result)
		if source == nil || !source.isOld(result.GetKey()) {
			continue
		}
		for _, told := range c.offsetsAbove(source.link) {
			isSameCluster := told.link.machine.cluster == source.link.machine.cluster
			couldLogIn := !told.link.isCut && told.link.machine.responds()
			isChecked := told.link.addr != source.link.addr && told.link.addr != routes.BalancerAddr // it covers addresses
			if isSameCluster && couldLogIn && isChecked {
				detail := fmt.Sprintf("%s was at offset %d, and %s at %d", source.link.addr, source.view.offset, told.link.addr, told.view.offset)
				r.violate(droppedEvidence, c, source, detail)
				return
			}
		}
	}
}

// offsetsAbove returns the offsets that the process read before a later reading on l, which ended during the call, and
// showed that l's broker had not advanced and was far below them. The caller holds [world.mu].
func (c call) offsetsAbove(l *link) []response {
	readings := filter(c.process.offsets, func(r response) bool { return r.link == l && r.at.Before(c.ended) })
	standing := filter(readings, func(r response) bool { return r.view.offset == readings[0].view.offset })
	if len(standing) < 2 {
		return nil
	}
	last := standing[len(standing)-1]
	return filter(c.process.offsets, func(told response) bool {
		return !told.at.After(last.asked) && told.view.offset > last.view.offset+toleratedLag
	})
}
