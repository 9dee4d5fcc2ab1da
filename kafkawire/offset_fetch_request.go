package kafkawire

// An OffsetFetchRequest (key 9, v2 to v8) reads the offsets of a group. If it selects no topic,
// the response only shows whether the broker serves the group. The group need not exist.
//
//	GroupId         string    v2 to v7
//	Topics          []Topic   v2 to v7; null selects all
//	  Name          string
//	  Partitions    []int32
//	  tagged fields
//	Groups          []Group   v8 and later; exactly one
//	  GroupId       string
//	  Topics        []Topic   as above
//	  tagged fields
//	RequireStable   bool      v7 and later
//	tagged fields             v6 and later
//
// Request header v1 for v2 to v5, v2 for v6 and later.
//
// Source: OffsetFetchRequest.json; KIP-447 (v7), KIP-709 (v8).
type OffsetFetchRequest struct {
	GroupID string
	Topics  List[OffsetFetchTopic]
	// AllTopics selects each partition that has a committed offset, instead of Topics.
	AllTopics bool
	// RequireStable asks for UNSTABLE_OFFSET_COMMIT in place of an offset that an open transaction may change.
	RequireStable bool
}

// An OffsetFetchTopic selects partitions in an [OffsetFetchRequest].
type OffsetFetchTopic struct {
	Name       string
	Partitions []int32
}

// FirstStableOffsets is the first version of OffsetFetch with RequireStable.
const FirstStableOffsets Version = 7

// APIKey returns [APIKeyOffsetFetch].
func (*OffsetFetchRequest) APIKey() APIKey { return APIKeyOffsetFetch }

func (m *OffsetFetchRequest) check(v Version) error {
	c := checker{message: "OffsetFetchRequest", version: v}
	c.spoken(APIKeyOffsetFetch)
	c.string("GroupId", m.GroupID)
	for _, topic := range m.Topics.Items() {
		c.string("Name", topic.Name)
	}
	if m.RequireStable && v < FirstStableOffsets {
		c.refuse("RequireStable", ErrNotExpressible)
	}
	return c.err
}

// Encode appends the body; see [Request].
func (m *OffsetFetchRequest) Encode(dst []byte, v Version) ([]byte, error) {
	if err := m.check(v); err != nil {
		return dst, err
	}
	w := writeBody(dst, APIKeyOffsetFetch, v)
	if v >= 8 {
		w.array(1)
	}
	w.string(m.GroupID)
	m.encodeTopics(&w)
	if v >= 8 {
		w.tags()
	}
	if v >= FirstStableOffsets {
		w.bool(m.RequireStable)
	}
	w.tags()
	return w.dst, nil
}

func (m *OffsetFetchRequest) encodeTopics(w *writer) {
	if m.AllTopics {
		w.nullArray()
		return
	}
	w.array(len(m.Topics.Items()))
	for _, topic := range m.Topics.Items() {
		w.string(topic.Name)
		w.int32s(topic.Partitions)
		w.tags()
	}
}

// Decode fills the message from a body; see [Request].
func (m *OffsetFetchRequest) Decode(src []byte, v Version) error {
	r := reader{src: src, message: "OffsetFetchRequest", version: v}
	r.body(APIKeyOffsetFetch)
	if v >= 8 {
		r.one("Groups")
	}
	d := OffsetFetchRequest{GroupID: r.string("GroupId")}
	d.decodeTopics(&r)
	if v >= 8 {
		r.tags()
	}
	if v >= FirstStableOffsets {
		d.RequireStable = r.bool("RequireStable")
	}
	r.tags()
	return decoded(m, d, r.end())
}

func (m *OffsetFetchRequest) decodeTopics(r *reader) {
	n := r.nullableArray("Topics", 1+1+1)
	m.AllTopics = n == null
	var topics []OffsetFetchTopic
	r.enter("Topics")
	for i := 0; i < n && r.err == nil; i++ {
		r.at(i)
		topics = append(topics, OffsetFetchTopic{Name: r.string("Name"), Partitions: r.int32s("Partitions")})
		r.tags()
	}
	r.leave()
	m.Topics = ListOf(topics)
}
