package inspect

import (
	"sync/atomic"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// learned holds the facts about one cluster that an Inspector remembers between calls.
type learned struct {
	generation int64 // the cluster that these facts belong to; see [pool.Cluster.Generation]

	seen     seenTopics
	mayProbe [kafkawire.KeyTypeShare + 1]atomic.Bool // by key type: ACLs seem to allow requests about made-up keys
	kraft    atomic.Bool                             // a broker has shown that it runs in KRaft mode
	voters   atomic.Pointer[partitions.Nodes]        // the last known quorum voters, to name them when the quorum is down
}

// learned returns the remembered facts about the cluster that the pool is connected to. It returns no facts while the pool
// is starting over from the bootstrap addresses, or may do so soon (see [pool.Cluster.MaySwitch]), because those addresses
// may now lead to another cluster. If the cluster turns out to be the same, the old facts apply again.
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
