package kafkawire

// A ReadShareGroupStateSummaryRequest (key 87, v1) asks a share coordinator for the state of a
// share group in partitions of one topic. It shows whether a broker serves a [SharePartition].
// It needs CLUSTER_ACTION on the cluster. If the topic or a partition does not exist, the
// broker logs an error.
//
//	GroupId        string
//	Topics         []Topic      always one
//	  TopicId      uuid
//	  Partitions   []Partition
//	    Partition    int32
//	    LeaderEpoch  int32      written as 0, not read
//	    tagged fields
//	  tagged fields
//	tagged fields
//
// Request header v2.
//
// Source: ReadShareGroupStateSummaryRequest.json; KIP-932.
type ReadShareGroupStateSummaryRequest struct {
	GroupID    string
	TopicID    [16]byte
	Partitions []int32
}

// APIKey returns [APIKeyReadShareGroupStateSummary].
func (*ReadShareGroupStateSummaryRequest) APIKey() APIKey { return APIKeyReadShareGroupStateSummary }

// Encode appends the body; see [Request].
func (m *ReadShareGroupStateSummaryRequest) Encode(dst []byte, v Version) ([]byte, error) {
	c := checker{message: "ReadShareGroupStateSummaryRequest", version: v}
	c.spoken(APIKeyReadShareGroupStateSummary)
	if c.string("GroupId", m.GroupID); c.err != nil {
		return dst, c.err
	}
	w := writeBody(dst, APIKeyReadShareGroupStateSummary, v)
	w.string(m.GroupID)
	w.array(1)
	w.uuid(m.TopicID)
	w.array(len(m.Partitions))
	for _, partition := range m.Partitions {
		w.int32(partition)
		w.int32(0)
		w.tags()
	}
	w.tags()
	w.tags()
	return w.dst, nil
}

// Decode fills the message from a body; see [Request].
func (m *ReadShareGroupStateSummaryRequest) Decode(src []byte, v Version) error {
	r := reader{src: src, message: "ReadShareGroupStateSummaryRequest", version: v}
	r.body(APIKeyReadShareGroupStateSummary)
	d := ReadShareGroupStateSummaryRequest{GroupID: r.string("GroupId")}
	r.one("Topics")
	d.TopicID = r.uuid("TopicId")
	if n := r.array("Partitions", 4+4+1); n > 0 {
		d.Partitions = make([]int32, n)
	}
	r.enter("Partitions")
	for i := range d.Partitions {
		r.at(i)
		d.Partitions[i] = r.int32("Partition")
		r.int32("LeaderEpoch")
		r.tags()
	}
	r.leave()
	r.tags()
	r.tags()
	return decoded(m, d, r.end())
}
