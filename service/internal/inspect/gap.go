package inspect

// A Gap is a fact that coordsvc could not see.
type Gap struct {
	Kind GapKind
	// Fact names the fact, such as "groups of broker 2".
	Fact  string
	Cause Cause
	// Topic and Brokers are nil if the gap is not limited to some of them.
	Topic   *Topic
	Brokers []int32
}

// String returns the entry of not_seen.
func (g Gap) String() string { return g.Fact + ": " + g.Cause.Text }

// A GapKind is a value of Gap.kind in the API, which describes them.
type GapKind string

// The kinds of gaps.
const (
	GapPartitions  GapKind = "PARTITIONS"
	GapMinInSync   GapKind = "MIN_IN_SYNC"
	GapNextLeaders GapKind = "NEXT_LEADERS"
	GapKeys        GapKind = "KEYS"
	GapBroker      GapKind = "BROKER"
	GapCluster     GapKind = "CLUSTER"
	GapDescription GapKind = "DESCRIPTION"

	GapTopics        GapKind = "TOPICS"
	GapTopicSettings GapKind = "TOPIC_SETTINGS"
	GapReassignments GapKind = "REASSIGNMENTS"
	GapQuorum        GapKind = "QUORUM"

	GapPartitionCount GapKind = "PARTITION_COUNT"
	GapServing        GapKind = "SERVING"
	GapMetadata       GapKind = "METADATA"
)

// A Cause says why coordsvc could not check a fact. The zero value means that it could.
type Cause struct {
	Text       string
	MissingACL ACL // zero if no ACL helps
	// Failed reports that a request failed, so another attempt may show the fact.
	Failed bool
	// Overdue reports that a broker owes a response, so a longer timeout does not help. ZooKeeper and Final are
	// those of [pool.OverdueError].
	Overdue, ZooKeeper, Final bool

	late, throttled bool // the request timed out, and a quota was the cause
	loading         bool // the broker is still loading its keys
	unserved        bool // it has returned the keys of all partitions that it serves
	unlisted        bool // the broker never lists the keys
}

var stillLoading = Cause{Text: "still loading", loading: true}
