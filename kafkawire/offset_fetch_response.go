package kafkawire

// An OffsetFetchResponse (key 9, v2 to v8) reports whether the broker serves the group
// of an [OffsetFetchRequest], and has the offsets that the request selects.
//
//	ThrottleTimeMs  int32     v3 and later
//	Topics          []Topic   v2 to v7
//	  Name          string
//	  Partitions    []Partition
//	    Index       int32
//	    Offset      int64
//	    LeaderEpoch int32     v5 and later; written as -1, not read
//	    Metadata    string    written as null, not read
//	    ErrorCode   int16
//	    tagged fields
//	  tagged fields
//	Groups          []Group   v8 and later; exactly one
//	  GroupId       string
//	  Topics        []Topic   as above
//	  ErrorCode     int16
//	  tagged fields
//	ErrorCode       int16     v2 to v7
//	tagged fields             v6 and later
//
// Response header v0 for v2 to v5, v1 for v6 and later.
//
// Source: OffsetFetchResponse.json; KIP-709 (v8).
type OffsetFetchResponse struct {
	// ThrottleMillis is the time for which the broker holds back further requests.
	ThrottleMillis int32
	// GroupID is "" below v8.
	GroupID string
	// ErrorCode is NONE if the broker serves the group, COORDINATOR_LOAD_IN_PROGRESS
	// while it loads the group, and NOT_COORDINATOR if another broker coordinates it.
	ErrorCode ErrorCode
	Topics    List[FetchedTopic]
}

// A FetchedTopic is one topic in an [OffsetFetchResponse].
type FetchedTopic struct {
	Name       string
	Partitions []FetchedOffset
}

// A FetchedOffset is the committed offset of one partition.
type FetchedOffset struct {
	Partition int32
	ErrorCode ErrorCode
	Offset    int64 // -1 if there is none
}

// ErrUnstableOffsetCommit is the code of a partition whose offset an open transaction may change. Only a request
// with RequireStable gets it.
const ErrUnstableOffsetCommit ErrorCode = 88

// minFetchedOffset is the smallest size of a partition, in bytes.
const minFetchedOffset = 4 + 8 + 2 + 2

// APIKey returns [APIKeyOffsetFetch].
func (*OffsetFetchResponse) APIKey() APIKey { return APIKeyOffsetFetch }

func (m *OffsetFetchResponse) check(v Version) error {
	c := checker{message: "OffsetFetchResponse", version: v}
	c.spoken(APIKeyOffsetFetch)
	c.string("GroupId", m.GroupID)
	for _, topic := range m.Topics.Items() {
		c.string("Name", topic.Name)
	}
	return c.err
}

// Encode appends the body; see [Request].
func (m *OffsetFetchResponse) Encode(dst []byte, v Version) ([]byte, error) {
	if err := m.check(v); err != nil {
		return dst, err
	}
	w := writeBody(dst, APIKeyOffsetFetch, v)
	if v >= 3 {
		w.int32(m.ThrottleMillis)
	}
	if v >= 8 {
		w.array(1)
		w.string(m.GroupID)
	}
	w.array(len(m.Topics.Items()))
	for _, topic := range m.Topics.Items() {
		topic.encode(&w, v)
	}
	w.int16(int16(m.ErrorCode))
	if v >= 8 {
		w.tags()
	}
	w.tags()
	return w.dst, nil
}

func (t *FetchedTopic) encode(w *writer, v Version) {
	w.string(t.Name)
	w.array(len(t.Partitions))
	for _, p := range t.Partitions {
		w.int32(p.Partition)
		w.int64(p.Offset)
		if v >= 5 {
			w.int32(-1)
		}
		w.nullString()
		w.int16(int16(p.ErrorCode))
		w.tags()
	}
	w.tags()
}

// Decode fills the message from a body; see [Request].
func (m *OffsetFetchResponse) Decode(src []byte, v Version) error {
	r := reader{src: src, message: "OffsetFetchResponse", version: v}
	r.body(APIKeyOffsetFetch)
	var d OffsetFetchResponse
	if v >= 3 {
		d.ThrottleMillis = r.int32("ThrottleTimeMs")
	}
	if v >= 8 {
		r.one("Groups")
		d.GroupID = r.string("GroupId")
	}
	d.decodeTopics(&r)
	d.ErrorCode = ErrorCode(r.int16("ErrorCode"))
	if v >= 8 {
		r.tags()
	}
	r.tags()
	return decoded(m, d, r.end())
}

func (m *OffsetFetchResponse) decodeTopics(r *reader) {
	n := r.topics()
	if n == 0 {
		return
	}
	topics := make([]FetchedTopic, n)
	m.Topics = ListOf(topics)
	var offsets blocks[FetchedOffset]
	r.enter("Topics")
	for i := range topics {
		r.at(i)
		topic := &topics[i]
		topic.Name = r.string("Name")
		topic.Partitions = offsets.array(r, "Partitions", minFetchedOffset)
		for j := range topic.Partitions {
			topic.Partitions[j].decode(r)
		}
		r.tags()
	}
	r.leave()
}

func (p *FetchedOffset) decode(r *reader) {
	p.Partition = r.int32("PartitionIndex")
	p.Offset = r.int64("CommittedOffset")
	if r.version >= 5 {
		r.int32("CommittedLeaderEpoch")
	}
	r.nullableString("Metadata")
	p.ErrorCode = ErrorCode(r.int16("ErrorCode"))
	r.tags()
}
