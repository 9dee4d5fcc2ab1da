package pool

import (
	"slices"
	"strings"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool/internal/kafkaconn"
)

// MadeUpKey is the prefix of the group ids and transactional ids that coordsvc invents to ask a broker whether it serves a
// partition of an internal topic. coordsvc avoids real ids here, because a request about a real group or transaction may
// block a broker thread while that group or transaction commits. An invented id has no commits to wait for.
const MadeUpKey = "coordsvc-probe"

// A waitCause says what a request may wait for inside the broker, such as a disk or ZooKeeper. Higher values mean more
// harmful waits. If the value is onThread or higher, the waiting request occupies a broker thread.
type waitCause uint8

const (
	never        waitCause = iota // the broker responds from memory
	inQueue                       // the request waits for the controller or a commit, without holding a thread
	onThread                      // the request waits for a disk or a lock, and holds one of the broker's few threads
	forZooKeeper                  // the request holds a thread for as long as ZooKeeper is down
)

// A requestKind says how the pool treats one kind of request, for example whether a slow response is normal. It is a row
// of the table requestKinds.
type requestKind struct {
	api kafkawire.APIKey
	// only is an optional filter: the row applies to a request only if this function returns true. A row without a filter
	// applies to all requests of the API.
	only  func(*Lease, kafkawire.Request) bool
	waits waitCause
	// slow marks a request that may take long even on a healthy broker. Its response may be large, and a late response
	// doesn't count against the broker's health.
	slow bool
	// likePing marks a request that is as cheap for the broker as a ping. The pool sends no ping before such a request,
	// because the request itself shows whether the connection works.
	likePing bool
}

// requestKinds says how the pool treats each request. The first matching row applies. Every API that a lease can send
// needs a row here, and an entry in docs/operations.md. The rows are based on Kafka 0.10.2 to 4.2. To choose a new row's
// "waits" value, read how Kafka's source handles the request, both with ZooKeeper and with KRaft.
var requestKinds = []requestKind{
	{api: kafkawire.APIKeyFindCoordinator}, // waits only if Kafka must create an internal topic, see [Lease.ExpectZooKeeper]
	{api: kafkawire.APIKeyAPIVersions, likePing: true},
	{api: kafkawire.APIKeyMetadata, only: isAsSmallAsAPing, likePing: true},
	{api: kafkawire.APIKeyMetadata, only: isFromYieldingCaller, slow: true},
	{api: kafkawire.APIKeyMetadata},
	{api: kafkawire.APIKeyDescribeACLs},
	{api: kafkawire.APIKeyDescribeCluster},
	{api: kafkawire.APIKeyDescribeConfigs, only: isForBrokerConfigs, likePing: true},
	{api: kafkawire.APIKeyDescribeConfigs, only: usesZooKeeper, waits: forZooKeeper, slow: true},
	{api: kafkawire.APIKeyDescribeConfigs, waits: inQueue, slow: true},  // waits behind other DescribeConfigs requests
	{api: kafkawire.APIKeyDescribeLogDirs, waits: onThread, slow: true}, // in Kafka 3.3 and later, waits for a disk
	{api: kafkawire.APIKeyDescribeQuorum, waits: inQueue, slow: true},
	{api: kafkawire.APIKeyListPartitionReassignments, waits: inQueue, slow: true},
	{api: kafkawire.APIKeyListGroups, waits: inQueue},        // waits for the coordinator
	{api: kafkawire.APIKeyListTransactions, waits: onThread}, // waits for a commit, as DescribeTransactions does
	{api: kafkawire.APIKeyOffsetFetch, only: isForMadeUpKey, waits: inQueue},
	{api: kafkawire.APIKeyOffsetFetch, only: queuesGroups, waits: inQueue, slow: true},
	{api: kafkawire.APIKeyOffsetFetch, waits: onThread, slow: true},
	{api: kafkawire.APIKeyDescribeTransactions, only: isForMadeUpKey, waits: inQueue},
	{api: kafkawire.APIKeyDescribeTransactions, waits: onThread, slow: true},
	{api: kafkawire.APIKeyDescribeGroups, only: queuesGroups, waits: inQueue, slow: true},
	{api: kafkawire.APIKeyDescribeGroups, waits: onThread, slow: true},
	{api: kafkawire.APIKeyConsumerGroupDescribe, waits: inQueue, slow: true},
	{api: kafkawire.APIKeyShareGroupDescribe, waits: inQueue, slow: true},
	{api: kafkawire.APIKeyStreamsGroupDescribe, waits: inQueue, slow: true},
	{api: kafkawire.APIKeyReadShareGroupStateSummary, waits: inQueue, slow: true},
}

// kindOf looks up each request in requestKinds, and returns the kind that can do the most harm to the broker. An unlisted
// request is assumed to block a broker thread. [Lease.ExpectZooKeeper] overrides the table.
func (l *Lease) kindOf(reqs []kafkawire.Request) (worst requestKind) {
	for n, req := range reqs {
		api := req.APIKey()
		kind := requestKind{api: api, waits: onThread}
		if row := slices.IndexFunc(requestKinds, func(k requestKind) bool { return k.api == api && (k.only == nil || k.only(l, req)) }); row >= 0 {
			kind = requestKinds[row]
		}
		if n == 0 || kind.waits > worst.waits {
			worst = kind
		}
	}
	if l.expectsZooKeeper {
		worst.waits, worst.slow = forZooKeeper, true
	}
	worst.likePing = worst.likePing && !worst.slow && len(reqs) == 1
	return worst
}

// isAsSmallAsAPing reports whether a Metadata request costs the broker about as little as one of the pool's pings. That
// normally means a request for only a few topics.
func isAsSmallAsAPing(l *Lease, req kafkawire.Request) bool {
	const fewTopics = 10
	r, ok := req.(*kafkawire.MetadataRequest)

	// Metadata v0 has no way to ask for zero topics, so on a connection that is limited to v0, even a ping fetches all
	// topics. On such a connection, every Metadata request is therefore as small as a ping.
	return ok && !r.AllTopics && len(r.Topics) <= fewTopics || l.conn.Versions().Common(kafkawire.APIKeyMetadata) == 0
}

// isFromYieldingCaller reports whether the lease's caller has low priority (see [Yielding]). requestKinds marks such a
// caller's Metadata requests as slow, unless they are as small as a ping. A slow request may have a larger response, and
// the caller can limit the memory for it with [Admit].
func isFromYieldingCaller(l *Lease, _ kafkawire.Request) bool { return l.yields }

func isForBrokerConfigs(_ *Lease, req kafkawire.Request) bool {
	r, ok := req.(*kafkawire.DescribeConfigsRequest)
	return ok && !slices.ContainsFunc(r.Resources, func(r kafkawire.ConfigResource) bool { return r.Type != kafkawire.ConfigResourceBroker })
}

func isForMadeUpKey(_ *Lease, req kafkawire.Request) bool {
	switch r := req.(type) {
	case *kafkawire.OffsetFetchRequest:
		return strings.HasPrefix(r.GroupID, MadeUpKey)
	case *kafkawire.DescribeTransactionsRequest:
		return len(r.TransactionalIDs) == 1 && strings.HasPrefix(r.TransactionalIDs[0], MadeUpKey)
	default:
		return false
	}
}

// queuesGroups reports whether the broker has the group coordinator of Kafka 4.0, which queues requests instead of
// blocking a thread. We recognize such a broker by DescribeCluster v2, which also came with Kafka 4.0.
func queuesGroups(l *Lease, _ kafkawire.Request) bool {
	return l.conn.Versions().Common(kafkawire.APIKeyDescribeCluster) >= 2
}

func usesZooKeeper(l *Lease, _ kafkawire.Request) bool { return l.UsesZooKeeper() }

// UsesZooKeeper reports whether the broker keeps the state of the cluster in ZooKeeper.
func (l *Lease) UsesZooKeeper() bool { return l.conn.usesZooKeeper() }

func (c *conn) usesZooKeeper() bool {
	const (
		leaderAndIsr kafkawire.APIKey  = 4  // KRaft brokers don't offer this API
		firstOfKRaft kafkawire.Version = 10 // every KRaft broker offers this version of Metadata
	)
	versions := c.Versions()
	return versions.Offered(leaderAndIsr) != kafkaconn.NoVersions || versions.Common(kafkawire.APIKeyMetadata) < firstOfKRaft
}

// ExpectZooKeeper tells the pool that any request on this lease may block on ZooKeeper, until the lease is released. Call
// it before a FindCoordinator request that may make Kafka create an internal topic, if [Lease.UsesZooKeeper] is true.
func (l *Lease) ExpectZooKeeper() {
	l.mustBeHeld("ExpectZooKeeper")
	l.expectsZooKeeper = true
}
