package kafkawire

// A ListPartitionReassignmentsRequest (key 46, v0) lists all partitions whose replicas are
// moving. With KRaft, any broker forwards it to the controller. With ZooKeeper, brokers other
// than the controller return [ErrNotController].
//
//	TimeoutMs  int32
//	Topics     nullable []Topic  always null, which selects all topics
//	tagged fields
//
// Request header v2.
//
// Source: ListPartitionReassignmentsRequest.json; KIP-455.
type ListPartitionReassignmentsRequest struct {
	// TimeoutMillis is the time that the controller may take.
	TimeoutMillis int32
}

// APIKey returns [APIKeyListPartitionReassignments].
func (*ListPartitionReassignmentsRequest) APIKey() APIKey { return APIKeyListPartitionReassignments }

// Encode appends the body; see [Request].
func (m *ListPartitionReassignmentsRequest) Encode(dst []byte, v Version) ([]byte, error) {
	c := checker{message: "ListPartitionReassignmentsRequest", version: v}
	if c.spoken(APIKeyListPartitionReassignments); c.err != nil {
		return dst, c.err
	}
	w := writeBody(dst, APIKeyListPartitionReassignments, v)
	w.int32(m.TimeoutMillis)
	w.nullArray()
	w.tags()
	return w.dst, nil
}

// Decode fills the message from a body; see [Request].
func (m *ListPartitionReassignmentsRequest) Decode(src []byte, v Version) error {
	r := reader{src: src, message: "ListPartitionReassignmentsRequest", version: v}
	r.body(APIKeyListPartitionReassignments)
	d := ListPartitionReassignmentsRequest{TimeoutMillis: r.int32("TimeoutMs")}
	r.nullArray("Topics")
	r.tags()
	return decoded(m, d, r.end())
}
