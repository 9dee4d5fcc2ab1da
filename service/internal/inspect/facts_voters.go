package inspect

import (
	"context"
	"time"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

const (
	voterPollInterval = 100 * time.Millisecond
	// maxHeldFetch is how long the quorum leader may hold a fetch request while it has no new records: 500 ms, plus a margin.
	maxHeldFetch = 750 * time.Millisecond
)

// WatchVoters makes [Inspector.LookAgain] confirm that the dedicated controllers are still running, except for the stopping
// ones. coordsvc can't ask such a controller itself, and the quorum reports it as up to date for two seconds after it has
// stopped. So LookAgain waits for its next fetch, which takes up to a second.
func (f *Facts) WatchVoters(stopping []int32) {
	f.earlierQuorum = f.Quorum
	f.watchedVoters = partitions.NodesOf(f.Quorum.Voters).Without(f.Brokers).Without(stopping)
}

// awaitVoters rereads the quorum, starting from q, until each watched voter has fetched again or counts as lagging. After
// half of the remaining time, it gives up and returns the last state that it has read.
func (i *Inspector) awaitVoters(ctx context.Context, f *Facts, q *Quorum) *Quorum {
	ctx, cancel := halfOf(ctx)
	defer cancel()

	for f.unconfirmedVoters(q) != nil && pause(ctx, voterPollInterval) == nil {
		if next := i.sharedQuorum(ctx, f.roll, time.Now()); ctx.Err() == nil {
			q = next
		}
	}
	return q
}

// unconfirmedVoters returns the watched voters that look up to date in q, but may have stopped before the call began.
func (f *Facts) unconfirmedVoters(q *Quorum) partitions.Nodes {
	earlier := f.earlierQuorum
	// A new leader counts each voter as lagging until that voter has fetched from it. Without fetch times, a running voter
	// can't be told from a stopped one in an idle cluster.
	if earlier == nil || q.Leader != earlier.Leader || q.ByOffsets {
		return nil
	}

	return f.watchedVoters.Where(partitions.Nodes(q.Voters).Has).Without(q.Lagging).Where(func(node int32) bool {
		return node != q.Leader && !hasFetchedAgain(earlier.progress[node], q.progress[node])
	})
}

// hasFetchedAgain reports whether a voter has sent a fetch request between two reads of the quorum. A slightly later fetch
// time doesn't prove that, because the leader also updates the time when it answers a request that it was holding.
func hasFetchedAgain(before, now kafkawire.QuorumReplica) bool {
	return now.LogEndOffset > before.LogEndOffset || now.LastFetchMillis > before.LastFetchMillis+maxHeldFetch.Milliseconds()
}
