package kafkawire

// A ListPartitionReassignmentsResponse (key 46, v0) has the partitions whose replicas are moving.
//
//	ThrottleTimeMs        int32
//	ErrorCode             int16
//	ErrorMessage          nullable string
//	Topics                []Topic
//	  Name                string
//	  Partitions          []Partition
//	    PartitionIndex    int32
//	    Replicas          []int32
//	    AddingReplicas    []int32
//	    RemovingReplicas  []int32
//	    tagged fields
//	  tagged fields
//	tagged fields
//
// Response header v1.
//
// Source: ListPartitionReassignmentsResponse.json; KIP-455.
type ListPartitionReassignmentsResponse struct {
	// ThrottleMillis is the time for which the broker holds back further requests.
	ThrottleMillis int32
	ErrorCode      ErrorCode
	ErrorMessage   string // null and "" are one: "" is written as null
	Topics         []ReassignedTopic
}

// A ReassignedTopic is a topic with reassignments in progress.
type ReassignedTopic struct {
	Name       string
	Partitions []Reassignment
}

// A Reassignment is a change of one partition's replicas. Its lists hold node ids.
type Reassignment struct {
	Partition int32
	Replicas  []int32 // includes Adding and Removing
	Adding    []int32
	Removing  []int32
}

// minReassignment is the smallest size of a partition, in bytes.
const minReassignment = 4 + 1 + 1 + 1 + 1

// APIKey returns [APIKeyListPartitionReassignments].
func (*ListPartitionReassignmentsResponse) APIKey() APIKey { return APIKeyListPartitionReassignments }

func (m *ListPartitionReassignmentsResponse) check(v Version) error {
	c := checker{message: "ListPartitionReassignmentsResponse", version: v}
	c.spoken(APIKeyListPartitionReassignments)
	c.string("ErrorMessage", m.ErrorMessage)
	for i := range m.Topics {
		c.string("Name", m.Topics[i].Name)
	}
	return c.err
}

// Encode appends the body; see [Request].
func (m *ListPartitionReassignmentsResponse) Encode(dst []byte, v Version) ([]byte, error) {
	if err := m.check(v); err != nil {
		return dst, err
	}
	w := writeBody(dst, APIKeyListPartitionReassignments, v)
	w.int32(m.ThrottleMillis)
	w.int16(int16(m.ErrorCode))
	w.stringOrNull(m.ErrorMessage)
	w.array(len(m.Topics))
	for i := range m.Topics {
		m.Topics[i].encode(&w)
	}
	w.tags()
	return w.dst, nil
}

func (t *ReassignedTopic) encode(w *writer) {
	w.string(t.Name)
	w.array(len(t.Partitions))
	for i := range t.Partitions {
		p := &t.Partitions[i]
		w.int32(p.Partition)
		w.int32s(p.Replicas)
		w.int32s(p.Adding)
		w.int32s(p.Removing)
		w.tags()
	}
	w.tags()
}

// Decode fills the message from a body; see [Request].
func (m *ListPartitionReassignmentsResponse) Decode(src []byte, v Version) error {
	r := reader{src: src, message: "ListPartitionReassignmentsResponse", version: v}
	r.body(APIKeyListPartitionReassignments)
	d := ListPartitionReassignmentsResponse{
		ThrottleMillis: r.int32("ThrottleTimeMs"),
		ErrorCode:      ErrorCode(r.int16("ErrorCode")),
		ErrorMessage:   r.nullableString("ErrorMessage"),
	}
	if n := r.topics(); n > 0 {
		d.Topics = make([]ReassignedTopic, n)
	}
	var partitions blocks[Reassignment]
	r.enter("Topics")
	for i := range d.Topics {
		r.at(i)
		d.Topics[i].decode(&r, &partitions)
	}
	r.leave()
	r.tags()
	return decoded(m, d, r.end())
}

func (t *ReassignedTopic) decode(r *reader, partitions *blocks[Reassignment]) {
	t.Name = r.string("Name")
	t.Partitions = partitions.array(r, "Partitions", minReassignment)
	r.enter("Partitions")
	for i := range t.Partitions {
		r.at(i)
		t.Partitions[i] = Reassignment{
			Partition: r.int32("PartitionIndex"),
			Replicas:  r.int32s("Replicas"),
			Adding:    r.int32s("AddingReplicas"),
			Removing:  r.int32s("RemovingReplicas"),
		}
		r.tags()
	}
	r.leave()
	r.tags()
}
