package inspect

import (
	"sync/atomic"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// learned has the facts about one cluster that an Inspector keeps between calls.
type learned struct {
	generation int64 // see [pool.Cluster.Generation]

	seen     seen
	mayProbe [kafkawire.KeyTypeShare + 1]atomic.Bool // by key type: Kafka allowed the last request for a made-up key
	kraft    atomic.Bool                             // a broker has shown that it runs in KRaft mode
	voters   atomic.Pointer[partitions.Nodes]        // the last ones seen, which order the advice once the quorum is down
}

// learned returns the facts about the pool's current cluster. While the pool may be about to switch clusters, it returns
// no facts, but keeps them in case the same cluster comes back.
func (i *Inspector) learned() *learned {
	if i.cluster.MaySwitch() {
		return new(learned)
	}

	last := i.lastLearned.Load()
	generation := i.cluster.Generation()
	if last == nil || last.generation != generation {
		i.lastLearned.CompareAndSwap(last, &learned{generation: generation})
	}

	return i.lastLearned.Load()
}
