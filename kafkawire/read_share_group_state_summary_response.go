package kafkawire

// A ReadShareGroupStateSummaryResponse (key 87, v1) has a code for each partition of the
// request, in any order.
//
//	Results                    []Result     always one
//	  TopicId                  uuid
//	  Partitions               []Partition
//	    Partition              int32
//	    ErrorCode              int16
//	    ErrorMessage           string       written as null, not read
//	    StateEpoch             int32        written as 0, not read
//	    LeaderEpoch            int32        the same
//	    StartOffset            int64        the same
//	    DeliveryCompleteCount  int32        the same
//	    tagged fields
//	  tagged fields
//	tagged fields
//
// Response header v1.
//
// Source: ReadShareGroupStateSummaryResponse.json; KIP-932 and KIP-1226.
type ReadShareGroupStateSummaryResponse struct {
	TopicID    [16]byte
	Partitions []ShareStateSummary
}

// A ShareStateSummary is one partition in a [ReadShareGroupStateSummaryResponse].
type ShareStateSummary struct {
	Partition int32
	// ErrorCode is NONE if the broker serves the share partition, even if it has no state.
	ErrorCode ErrorCode
}

// minShareStateSummary is the smallest size of a partition, in bytes.
const minShareStateSummary = 4 + 2 + 1 + 4 + 4 + 8 + 4 + 1

// APIKey returns [APIKeyReadShareGroupStateSummary].
func (*ReadShareGroupStateSummaryResponse) APIKey() APIKey { return APIKeyReadShareGroupStateSummary }

// Encode appends the body; see [Request].
func (m *ReadShareGroupStateSummaryResponse) Encode(dst []byte, v Version) ([]byte, error) {
	c := checker{message: "ReadShareGroupStateSummaryResponse", version: v}
	if c.spoken(APIKeyReadShareGroupStateSummary); c.err != nil {
		return dst, c.err
	}
	w := writeBody(dst, APIKeyReadShareGroupStateSummary, v)
	w.array(1)
	w.uuid(m.TopicID)
	w.array(len(m.Partitions))
	for _, p := range m.Partitions {
		w.int32(p.Partition)
		w.int16(int16(p.ErrorCode))
		w.nullString()
		w.int32(0)
		w.int32(0)
		w.int64(0)
		w.int32(0)
		w.tags()
	}
	w.tags()
	w.tags()
	return w.dst, nil
}

// Decode fills the message from a body; see [Request].
func (m *ReadShareGroupStateSummaryResponse) Decode(src []byte, v Version) error {
	r := reader{src: src, message: "ReadShareGroupStateSummaryResponse", version: v}
	r.body(APIKeyReadShareGroupStateSummary)
	r.one("Results")
	d := ReadShareGroupStateSummaryResponse{TopicID: r.uuid("TopicId")}
	if n := r.array("Partitions", minShareStateSummary); n > 0 {
		d.Partitions = make([]ShareStateSummary, n)
	}
	r.enter("Partitions")
	for i := range d.Partitions {
		r.at(i)
		d.Partitions[i] = ShareStateSummary{Partition: r.int32("Partition"), ErrorCode: ErrorCode(r.int16("ErrorCode"))}
		r.nullableString("ErrorMessage")
		r.int32("StateEpoch")
		r.int32("LeaderEpoch")
		r.int64("StartOffset")
		r.int32("DeliveryCompleteCount")
		r.tags()
	}
	r.leave()
	r.tags()
	r.tags()
	return decoded(m, d, r.end())
}
