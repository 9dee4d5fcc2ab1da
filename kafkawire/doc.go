// Package kafkawire turns the few Kafka messages that coordsvc needs into bytes
// and back. It speaks them in every version that Kafka 0.8.2 to 4.4 speaks, up to
// the limits that [Supported] gives. It can encode and decode both requests and responses, so test
// brokers use the same code.
//
//   - ApiVersions, SaslHandshake and SaslAuthenticate open a connection.
//   - FindCoordinator returns the broker that coordinates a key.
//   - Metadata lists brokers, and the partitions of internal topics.
//   - ListGroups and ListTransactions list the keys that a broker coordinates.
//   - OffsetFetch, DescribeTransactions and ReadShareGroupStateSummary show whether a broker
//     serves a key.
//   - DescribeGroups, ConsumerGroupDescribe, ShareGroupDescribe and StreamsGroupDescribe
//     show the state and the members of a group.
//   - DescribeCluster, DescribeConfigs and DescribeAcls show whether the cluster can create
//     a topic, commit offsets, and hide keys.
//   - DescribeQuorum, ListPartitionReassignments and DescribeLogDirs show whether a broker
//     can stop safely.
//
// It follows the [protocol guide] and the message schemas that Apache Kafka
// generates its own codec from (clients/src/main/resources/common/message), and
// these proposals: KIP-35 and KIP-511 (ApiVersions), KIP-482 (flexible versions
// and tagged fields), KIP-699 (FindCoordinator in batches), KIP-932 (share
// partitions), KIP-152 and KIP-368 (SASL in Kafka frames, re-authentication), KIP-1242 (detection
// of misrouted connections), KIP-430 (the caller's permissions in Metadata), KIP-664 (lists of
// transactional ids).
//
// The package does no I/O, reads no clock, starts no goroutine and keeps no
// state. Encoding into a buffer with room allocates nothing. Decoding allocates a
// few times, however many rows a response has.
//
// Decoders don't trust their input. They never read past the end of the slice, and reject a length
// that the remaining bytes can't hold. A [DecodeError] names the invalid field and its offset.
// Encoders validate a message and leave the caller's buffer unchanged on error, because a broker
// that can't parse one request closes the connection, which fails all other requests in flight.
//
// The messages are written by hand. Each lists its fields once, in an unexported
// method that both Encode and Decode call, so the two directions cannot disagree.
// The exception is FindCoordinator, which is faster with code for each direction.
//
// [protocol guide]: https://kafka.apache.org/protocol
package kafkawire

// How a message is laid out
//
// A frame is an int32 size, a header and a body. Both headers come in two
// versions: the second ends in tagged fields and goes with the flexible versions
// of a message, in which lengths are uvarints of n+1 and every struct ends in
// tagged fields. See header.go; ApiVersions is the exception, as always.
//
// A message lists its body in a method named fields, with one call of the codec
// for each field (see codec.go and the other codec_*.go files). Only the headers
// and FindCoordinator have separate code for each direction, because every lookup
// needs them and the codec would slow them down. For a new version of
// FindCoordinator, steps 2.3 to 2.5 therefore concern check(), Encode() and Decode().
//
// To add a version of a message:
// 1. Raise its range (and flexible, if it becomes so) in the table of api.go
// 2. In <message>_request.go and <message>_response.go
//   2.1. Amend the layout in the doc comment
//   2.2. Add the field to the struct; say from which version on, and its default
//   2.3. List it in fields(), at its place and under a condition on c.version
//   2.4. Call c.refuse there for what older versions cannot carry and must not lose
//   2.5. For a field that we do not need, skip 2.2 and use a method of codec_unused.go
// 3. In the tests: the sample in messages_test.go, which has something in every
//    field; differential_test.go (both sides of the comparison with kmsg),
//    golden_test.go where known bytes exist
// 4. A release that speaks it in internal/testkit/kafkatest, for the test brokers; the
//    tests that fail then count versions, or name the highest
//
// To add an API:
// 1. Add an APIKey<name> constant and a row in the table of api.go
// 2. Write <name>_request.go and <name>_response.go, each with a [Request] or
//    [Response] whose doc comment names versions, layout, headers and source.
//    Give it a method named fields, and Encode and Decode like those of SaslHandshake
// 3. In the tests: a row and a sample in messages_test.go bring it under the
//    tests of bad input, a line each in fuzz_test.go under the fuzzer; then as above
//
// The four responses that describe groups keep only sums of the members' subscriptions
// and assignments. Their fields methods leave those lists to group_assignment.go.
//
// To add an error code: a row at the end of the table in error_code.go, and in
// testdata/error_codes.tsv; a constant only where code acts on it.
