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
	turn := lease.Latency() / time.Duration(connections)
	p.turn = min(turn, p.turn+(turn-p.turn)/8) // it rises slowly, so that a distant broker doesn't set the turns of the others
	p.nextTurn = time.Now().Add(p.turn)

	pace := max(1, lease.Pace())
	share := (from.queued + p.inFlight + connections - 1) / connections
	free := connections - p.activeBatches() + 1
	full := min(p.fullTurn(), int(2*p.turn/pace), free*keysPerFreeConnection) // a slow broker fills a turn with fewer keys
	answerable := max(2, int(max(maxBatchTime, lease.Latency())/pace))        // it takes two responses to measure the pace again
	return min(max(minKeys, share, full), answerable, p.f.cfg.PipelineWindow)
}
