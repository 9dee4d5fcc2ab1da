package kafkawire

// A ListPartitionReassignmentsRequest (API key 46, v0) lists all partitions whose replicas are moving. With KRaft, any
// broker forwards it to the controller. With ZooKeeper, brokers other than the controller return [ErrNotController].
//
//	TimeoutMs  int32
//	Topics     nullable []Topic  always null, which selects all topics
//	tagged fields
//
// The request always uses header v2.
//
// Source: ListPartitionReassignmentsRequest.json; KIP-455.
type ListPartitionReassignmentsRequest struct {
	// TimeoutMillis is how long the controller may take to answer the request.
	TimeoutMillis int32
}

// APIKey returns [APIKeyListPartitionReassignments].
func (*ListPartitionReassignmentsRequest) APIKey() APIKey { return APIKeyListPartitionReassignments }

func (m *ListPartitionReassignmentsRequest) fields(c *codec) {
	c.int32("TimeoutMs", &m.TimeoutMillis)
	c.nullArray("Topics")
}

// Encode implements [Request]. It appends the body in version v to dst.
func (m *ListPartitionReassignmentsRequest) Encode(dst []byte, v Version) ([]byte, error) {
	c := encoder(dst, "ListPartitionReassignmentsRequest", m.APIKey(), v)
	return c.encode(func() { m.fields(&c) })
}

// Decode implements [Request]. It fills m from src, a body in version v.
func (m *ListPartitionReassignmentsRequest) Decode(src []byte, v Version) error {
	c := decoder(src, "ListPartitionReassignmentsRequest", m.APIKey(), v)
	return c.decode(m, func() { m.fields(&c) })
}
