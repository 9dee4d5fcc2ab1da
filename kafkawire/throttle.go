package kafkawire

// A ThrottledResponse is a response with a throttle time, which a broker sets if the client exceeds a quota (KIP-219).
type ThrottledResponse interface {
	Response
	// Throttle returns how many milliseconds the broker will wait after this response before it reads another request
	// from the connection. It returns 0 for versions before KIP-219, in which the broker has already delayed the
	// response instead.
	Throttle(v Version) (millis int32)
}

// throttleFrom returns how long the client still has to wait, given the throttle time in a response. Before KIP-219, a
// broker delayed the response itself, so no wait remains and the result is 0. kip219Version is the version in which the
// API adopted KIP-219.
func (v Version) throttleFrom(kip219Version Version, millis int32) int32 {
	if v < kip219Version {
		return 0
	}
	return millis
}

// Throttle implements [ThrottledResponse].
func (m *APIVersionsResponse) Throttle(v Version) int32 { return v.throttleFrom(2, m.ThrottleMillis) }

// Throttle implements [ThrottledResponse].
func (m *MetadataResponse) Throttle(v Version) int32 { return v.throttleFrom(6, m.ThrottleMillis) }

// Throttle implements [ThrottledResponse].
func (m *FindCoordinatorResponse) Throttle(v Version) int32 {
	return v.throttleFrom(2, m.ThrottleMillis)
}

// Throttle implements [ThrottledResponse].
func (m *ListGroupsResponse) Throttle(v Version) int32 { return v.throttleFrom(2, m.ThrottleMillis) }

// Throttle implements [ThrottledResponse].
func (m *OffsetFetchResponse) Throttle(v Version) int32 { return v.throttleFrom(4, m.ThrottleMillis) }

// Throttle implements [ThrottledResponse].
func (m *DescribeConfigsResponse) Throttle(v Version) int32 {
	return v.throttleFrom(2, m.ThrottleMillis)
}

// Throttle implements [ThrottledResponse].
func (m *DescribeACLsResponse) Throttle(v Version) int32 { return v.throttleFrom(1, m.ThrottleMillis) }

// Throttle implements [ThrottledResponse].
func (m *ListTransactionsResponse) Throttle(Version) int32 { return m.ThrottleMillis }

// Throttle implements [ThrottledResponse].
func (m *DescribeTransactionsResponse) Throttle(Version) int32 { return m.ThrottleMillis }

// Throttle implements [ThrottledResponse].
func (m *DescribeClusterResponse) Throttle(Version) int32 { return m.ThrottleMillis }

// Throttle implements [ThrottledResponse].
func (m *DescribeLogDirsResponse) Throttle(v Version) int32 {
	return v.throttleFrom(1, m.ThrottleMillis)
}

// Throttle implements [ThrottledResponse].
func (m *ListPartitionReassignmentsResponse) Throttle(Version) int32 { return m.ThrottleMillis }

// Throttle implements [ThrottledResponse].
func (m *DescribeGroupsResponse) Throttle(v Version) int32 {
	return v.throttleFrom(2, m.ThrottleMillis)
}

// Throttle implements [ThrottledResponse].
func (m *ConsumerGroupDescribeResponse) Throttle(Version) int32 { return m.ThrottleMillis }

// Throttle implements [ThrottledResponse].
func (m *ShareGroupDescribeResponse) Throttle(Version) int32 { return m.ThrottleMillis }

// Throttle implements [ThrottledResponse].
func (m *StreamsGroupDescribeResponse) Throttle(Version) int32 { return m.ThrottleMillis }
