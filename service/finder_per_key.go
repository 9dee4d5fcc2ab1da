package service

import (
	"time"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
)

// Before FindCoordinator v4, each key needs a request, and a broker handles a connection's requests one at a time. So the
// keys must spread over the connections. But if the first few keys took all connections at once, the others would wait
// for the next round trip. The batches of concurrent calls therefore take turns, which divide a round trip evenly.

const (
	minKeys      = 4                     // for fewer keys, another connection costs more time than it saves
	delayPerKey  = 50 * time.Microsecond // how much one more key delays the average response of a batch
	maxBatchTime = 50 * time.Millisecond // a slow broker gets only the keys that it answers in this time, or in a round trip
	freeTurns    = 3                     // this many batches may be in flight before the next waits for its turn
	// keysPerFreeConnection keeps the batch on the last free connection small, so that uneven batches even out.
	keysPerFreeConnection = 16
	// keysToMeasurePace lets the pool notice that a slow broker has recovered, which takes two responses in a row.
	keysToMeasurePace = 2
)

// takesOneKey reports whether the broker needs a request for each key.
func takesOneKey(lease *pool.Lease) bool {
	return lease.FindCoordinatorVersion() < kafkawire.FirstBatched
}

// fullTurn returns the number of keys at which a batch stops waiting for its turn, because more keys would delay it as
// much as a turn does. A lone call needs to leave no connection to others, so it gets 0. The caller holds Finder.mu.
func (p *pending) fullTurn() int {
	if p.f.calls.Load() <= 1 {
		return 0
	}
	return min(int(p.turn/delayPerKey), p.f.cfg.PipelineWindow)
}

// takeTurn sets when the next batch may start, and returns how many keys this one should take. The caller holds Finder.mu.
func (p *pending) takeTurn(from *line, lease *pool.Lease) int {
	connections := max(1, p.f.cluster.Connections())
	p.updateTurn(lease.Latency() / time.Duration(connections))
	p.nextTurn = time.Now().Add(p.turn)
	return p.batchSize(from, lease, connections)
}

// updateTurn lowers the length of a turn at once, but raises it slowly, so that one distant broker doesn't make the batches
// for the others wait.
func (p *pending) updateTurn(turn time.Duration) {
	slowlyRisen := p.turn + (turn-p.turn)/8
	p.turn = min(turn, slowlyRisen)
}

// batchSize returns how many keys to send on the leased connection. The caller holds Finder.mu.
func (p *pending) batchSize(from *line, lease *pool.Lease, connections int) int {
	pace := max(1, lease.Pace())

	// Many callers: the batch takes the keys that have gathered for its turn, unless the brokers are too slow to answer them
	// in two turns, or few connections are free.
	gatheredInTurn := p.fullTurn()
	answeredInTwoTurns := int(2 * p.turn / pace)
	freeConnections := connections - p.activeBatches() + 1
	leavingRoomForOthers := freeConnections * keysPerFreeConnection
	forManyCallers := min(gatheredInTurn, answeredInTwoTurns, leavingRoomForOthers)

	// One large call: its keys spread evenly over all connections.
	forLargeCall := (from.queued + p.inFlight + connections - 1) / connections

	// One slow broker: it must not hold up more keys than it answers soon.
	patience := max(maxBatchTime, lease.Latency())
	forSlowBroker := max(keysToMeasurePace, int(patience/pace))

	wanted := max(minKeys, forLargeCall, forManyCallers)
	return min(wanted, forSlowBroker, p.f.cfg.PipelineWindow)
}
