package kafkawire

// A DescribeQuorumResponse (key 55, v0 to v2) has the leader of the KRaft quorum, and the
// progress of each node that replicates the metadata log.
//
//	ErrorCode                    int16
//	ErrorMessage                 nullable string  v2
//	Topics                       []Topic          at most one
//	  TopicName                  string           written as __cluster_metadata, not read
//	  Partitions                 []Partition      at most one
//	    PartitionIndex           int32            written as 0, not read
//	    ErrorCode                int16
//	    ErrorMessage             nullable string  v2
//	    LeaderId                 int32
//	    LeaderEpoch              int32
//	    HighWatermark            int64
//	    CurrentVoters            []ReplicaState
//	      ReplicaId              int32
//	      ReplicaDirectoryId     uuid             v2; written as zero, not read
//	      LogEndOffset           int64
//	      LastFetchTimestamp     int64            v1 and later
//	      LastCaughtUpTimestamp  int64            v1 and later
//	      tagged fields
//	    Observers                []ReplicaState
//	    tagged fields
//	  tagged fields
//	Nodes                        []Node           v2
//	  NodeId                     int32
//	  Listeners                  []Listener
//	    Name                     string
//	    Host                     string
//	    Port                     uint16
//	    tagged fields
//	  tagged fields
//	tagged fields
//
// Response header v1.
//
// Source: DescribeQuorumResponse.json; KIP-595, KIP-836 (v1), KIP-853 (v2).
type DescribeQuorumResponse struct {
	// ErrorCode concerns the whole request. Partition has an error code of its own.
	ErrorCode    ErrorCode
	ErrorMessage string // "" below v2; "" is written as null
	// Partition is nil if the response has no topic or no partition, as after a top-level error.
	Partition *QuorumPartition
	// Nodes has the addresses of the voters. It is nil below v2.
	Nodes []QuorumNode
}

// A QuorumPartition is the state of the metadata log, as its leader sees it.
type QuorumPartition struct {
	ErrorCode     ErrorCode
	ErrorMessage  string // "" below v2; "" is written as null
	Leader        int32  // a node id; [NoNode] if the leader is unknown
	LeaderEpoch   int32
	HighWatermark int64
	// Voters elect the leader. The list includes the leader, and voters that do not run.
	Voters []QuorumReplica
	// Observers replicate the log, but do not vote.
	Observers []QuorumReplica
}

// A QuorumReplica is the progress of one voter or observer. Its times are Unix milliseconds
// on the leader's clock. They are -1 if the leader does not know them, and below v1.
type QuorumReplica struct {
	NodeID       int32
	LogEndOffset int64 // -1 if unknown
	// LastFetchMillis is the time of the replica's last fetch.
	LastFetchMillis int64
	// LastCaughtUpMillis is the last time at which the replica had the leader's whole log.
	LastCaughtUpMillis int64
}

// A QuorumNode is a voter with its controller listeners.
type QuorumNode struct {
	NodeID    int32
	Listeners []QuorumListener
}

// A QuorumListener is one address of a [QuorumNode].
type QuorumListener struct {
	Name, Host string
	Port       uint16
}

// The smallest sizes of the elements in any version, in bytes.
const (
	minQuorumReplica  = 4 + 8 + 1
	minQuorumNode     = 4 + 1 + 1
	minQuorumListener = 1 + 1 + 2 + 1
)

// APIKey returns [APIKeyDescribeQuorum].
func (*DescribeQuorumResponse) APIKey() APIKey { return APIKeyDescribeQuorum }

func (m *DescribeQuorumResponse) check(v Version) error {
	c := checker{message: "DescribeQuorumResponse", version: v}
	c.spoken(APIKeyDescribeQuorum)
	c.string("ErrorMessage", m.ErrorMessage)
	if m.Partition != nil {
		c.string("ErrorMessage", m.Partition.ErrorMessage)
	}
	for _, node := range m.Nodes {
		for _, l := range node.Listeners {
			c.string("Name", l.Name)
			c.string("Host", l.Host)
		}
	}
	return c.err
}

// Encode appends the body; see [Request]. It omits fields that the version lacks.
func (m *DescribeQuorumResponse) Encode(dst []byte, v Version) ([]byte, error) {
	if err := m.check(v); err != nil {
		return dst, err
	}
	w := writeBody(dst, APIKeyDescribeQuorum, v)
	w.int16(int16(m.ErrorCode))
	if v >= 2 {
		w.stringOrNull(m.ErrorMessage)
	}
	if m.Partition == nil {
		w.array(0)
	} else {
		w.array(1)
		w.string(quorumTopic)
		w.array(1)
		m.Partition.encode(&w, v)
		w.tags()
	}
	if v >= 2 {
		w.array(len(m.Nodes))
		for i := range m.Nodes {
			m.Nodes[i].encode(&w)
		}
	}
	w.tags()
	return w.dst, nil
}

func (p *QuorumPartition) encode(w *writer, v Version) {
	w.int32(quorumPartition)
	w.int16(int16(p.ErrorCode))
	if v >= 2 {
		w.stringOrNull(p.ErrorMessage)
	}
	w.int32(p.Leader)
	w.int32(p.LeaderEpoch)
	w.int64(p.HighWatermark)
	encodeQuorumReplicas(w, p.Voters, v)
	encodeQuorumReplicas(w, p.Observers, v)
	w.tags()
}

func encodeQuorumReplicas(w *writer, replicas []QuorumReplica, v Version) {
	w.array(len(replicas))
	for _, replica := range replicas {
		w.int32(replica.NodeID)
		if v >= 2 {
			w.uuid([16]byte{})
		}
		w.int64(replica.LogEndOffset)
		if v >= 1 {
			w.int64(replica.LastFetchMillis)
			w.int64(replica.LastCaughtUpMillis)
		}
		w.tags()
	}
}

func (n *QuorumNode) encode(w *writer) {
	w.int32(n.NodeID)
	w.array(len(n.Listeners))
	for _, l := range n.Listeners {
		w.string(l.Name)
		w.string(l.Host)
		w.int16(int16(l.Port))
		w.tags()
	}
	w.tags()
}

// Decode fills the message from a body; see [Request].
func (m *DescribeQuorumResponse) Decode(src []byte, v Version) error {
	r := reader{src: src, message: "DescribeQuorumResponse", version: v}
	r.body(APIKeyDescribeQuorum)
	d := DescribeQuorumResponse{ErrorCode: ErrorCode(r.int16("ErrorCode"))}
	if v >= 2 {
		d.ErrorMessage = r.nullableString("ErrorMessage")
	}
	if r.atMostOne("Topics") {
		r.enter("Topics")
		d.decodeTopic(&r, v)
		r.leave()
	}
	if v >= 2 {
		d.decodeNodes(&r)
	}
	r.tags()
	return decoded(m, d, r.end())
}

func (m *DescribeQuorumResponse) decodeTopic(r *reader, v Version) {
	r.string("TopicName")
	if r.atMostOne("Partitions") {
		m.Partition = new(QuorumPartition)
		r.enter("Partitions")
		m.Partition.decode(r, v)
		r.leave()
	}
	r.tags()
}

func (p *QuorumPartition) decode(r *reader, v Version) {
	r.int32("PartitionIndex")
	p.ErrorCode = ErrorCode(r.int16("ErrorCode"))
	if v >= 2 {
		p.ErrorMessage = r.nullableString("ErrorMessage")
	}
	p.Leader = r.int32("LeaderId")
	p.LeaderEpoch = r.int32("LeaderEpoch")
	p.HighWatermark = r.int64("HighWatermark")
	p.Voters = decodeQuorumReplicas(r, "CurrentVoters", v)
	p.Observers = decodeQuorumReplicas(r, "Observers", v)
	r.tags()
}

func decodeQuorumReplicas(r *reader, field string, v Version) []QuorumReplica {
	n := r.array(field, minQuorumReplica)
	if n == 0 {
		return nil
	}
	replicas := make([]QuorumReplica, n)
	r.enter(field)
	for i := range replicas {
		r.at(i)
		replicas[i].decode(r, v)
	}
	r.leave()
	return replicas
}

func (q *QuorumReplica) decode(r *reader, v Version) {
	q.NodeID = r.int32("ReplicaId")
	if v >= 2 {
		r.uuid("ReplicaDirectoryId")
	}
	q.LogEndOffset = r.int64("LogEndOffset")
	q.LastFetchMillis, q.LastCaughtUpMillis = -1, -1
	if v >= 1 {
		q.LastFetchMillis = r.int64("LastFetchTimestamp")
		q.LastCaughtUpMillis = r.int64("LastCaughtUpTimestamp")
	}
	r.tags()
}

func (m *DescribeQuorumResponse) decodeNodes(r *reader) {
	if n := r.array("Nodes", minQuorumNode); n > 0 {
		m.Nodes = make([]QuorumNode, n)
	}
	r.enter("Nodes")
	for i := range m.Nodes {
		r.at(i)
		m.Nodes[i].decode(r)
	}
	r.leave()
}

func (n *QuorumNode) decode(r *reader) {
	n.NodeID = r.int32("NodeId")
	if count := r.array("Listeners", minQuorumListener); count > 0 {
		n.Listeners = make([]QuorumListener, count)
	}
	r.enter("Listeners")
	for i := range n.Listeners {
		r.at(i)
		n.Listeners[i] = QuorumListener{Name: r.string("Name"), Host: r.string("Host"), Port: uint16(r.int16("Port"))}
		r.tags()
	}
	r.leave()
	r.tags()
}
