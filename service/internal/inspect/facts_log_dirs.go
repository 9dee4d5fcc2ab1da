package inspect

import (
	"context"
	"slices"
	"strings"
	"time"
	"weak"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
	"github.com/coordsvc/coordsvc/service/internal/reads"
)

// storedTopics lists the user topics that are in a broker's log directories, but not in the snapshot of Metadata that was
// taken at snapshotAt. We keep only this difference, because the full topic lists of all brokers would take more memory
// than the snapshot itself.
type storedTopics struct {
	names      []string
	snapshotAt time.Time
}

// storedTopicsNotIn returns the user topics that a broker stores but that the snapshot s doesn't list.
//
// Concurrent calls can share one DescribeLogDirs request and its result.
func (i *Inspector) storedTopicsNotIn(ctx context.Context, s *snapshot, node int32) ([]string, error) {
	known := weak.Make(s)
	snapshotAt := s.readAt

	read := func(ctx context.Context, a *reads.Account) (storedTopics, error) {
		names, err := askNode(ctx, i.cluster, node, func(ctx context.Context, lease *pool.Lease) ([]string, error) {
			return readStored(ctx, lease, known)
		})
		if err == nil {
			err = a.KeepNames(ctx, names)
		}

		return storedTopics{names, snapshotAt}, err
	}

	for since := s.readAt; ; since = time.Now() {
		stored, err := i.stored.Get(ctx, node, since, read)
		if err != nil {
			return nil, i.cluster.NameQuota(err, pool.Want{Node: &node})
		}

		// This result may have been computed for another call. If so, it omits the topics in that call's Metadata snapshot,
		// and we would miss any of them that an ACL has since hidden. So accept the result only if that snapshot is at least
		// as new as ours.
		if !stored.snapshotAt.Before(s.readAt) {
			return stored.names, nil
		}
	}
}

// readStored returns the user topics that are in a broker's log directories, but not in the given Metadata snapshot. It
// takes a weak pointer, so that a slow request doesn't keep the snapshot in memory. If the snapshot has been garbage
// collected, readStored returns all of the broker's user topics.
func readStored(ctx context.Context, lease *pool.Lease, known weak.Pointer[snapshot]) ([]string, error) {
	resp := &logDirs{known: known}
	switch err := lease.Do(ctx, new(kafkawire.DescribeLogDirsRequest), resp); {
	case err != nil:
		return nil, err
	case resp.ErrorCode != kafkawire.ErrNone:
		return nil, codeError(resp.ErrorCode)
	case len(resp.Dirs) == 0: // below v3 there is no error code, and a denial looks like an empty response
		return nil, codeError(kafkawire.ErrClusterAuthorizationFailed)
	}

	slices.Sort(resp.unknown)
	return slices.Compact(resp.unknown), nil
}

// logDirs decodes a DescribeLogDirs response, and keeps only the names of the user topics that are missing from Metadata.
// ACLs may be hiding those topics: topic ACLs filter Metadata, but not DescribeLogDirs.
type logDirs struct {
	kafkawire.DescribeLogDirsResponse

	known   weak.Pointer[snapshot]
	unknown []string
}

func (r *logDirs) Decode(src []byte, v kafkawire.Version) error {
	err := r.DescribeLogDirsResponse.Decode(src, v)

	known := r.known.Value()
	for _, dir := range r.Dirs {
		for _, topic := range dir.Topics {
			isKnown := known != nil && known.has(topic.Name)
			if !isKnown && !IsInternal(topic.Name) && topic.Name != "__cluster_metadata" {
				r.unknown = append(r.unknown, strings.Clone(topic.Name))
			}
		}
	}

	// Zero the directories now, to free their lists of topics. The memory limit counts this response only while it is being
	// decoded, so keeping the lists would use memory that isn't accounted for.
	clear(r.Dirs)

	return err
}

// Transient marks the response as one whose data is dropped right after decoding. The reads package then counts it toward
// the memory limit only until it is decoded.
func (*logDirs) Transient() {}
