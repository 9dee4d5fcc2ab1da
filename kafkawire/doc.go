// Package kafkawire encodes and decodes the few Kafka messages that coordsvc needs. It works with Kafka 0.8.2 to 4.4.
// [Supported] returns the versions of each API that the package implements. The package can encode and decode both
// requests and responses, so test brokers use the same code.
//
//   - ApiVersions, SaslHandshake and SaslAuthenticate open a connection.
//   - FindCoordinator returns the broker that coordinates a key, such as a group id or a transactional id.
//   - Metadata lists brokers, topics and partitions.
//   - ListGroups and ListTransactions list the keys that a broker coordinates.
//   - OffsetFetch, DescribeTransactions and ReadShareGroupStateSummary show whether a broker
//     serves a key, which means that it coordinates the key and has loaded its state.
//   - DescribeGroups, ConsumerGroupDescribe, ShareGroupDescribe and StreamsGroupDescribe
//     show the state and the members of a group.
//   - DescribeCluster, DescribeConfigs and DescribeAcls show whether the cluster can create
//     an internal topic and commit offsets, and whether ACLs may hide keys from coordsvc.
//   - DescribeQuorum, ListPartitionReassignments and DescribeLogDirs show whether a broker
//     can stop safely.
//
// The package follows the [protocol guide], the message schemas from which Apache Kafka generates its own codec
// (clients/src/main/resources/common/message), and these proposals: KIP-35 and KIP-511 (ApiVersions), KIP-482 (flexible
// versions and tagged fields), KIP-699 (FindCoordinator in batches), KIP-932 (share partitions), KIP-152 and KIP-368
// (SASL in Kafka frames, re-authentication), KIP-1242 (detection of misrouted connections), KIP-430 (the caller's
// permissions in Metadata), KIP-664 (lists of transactional ids).
//
// The package does no I/O, reads no clock, starts no goroutine and keeps no state. Encoding a request allocates nothing
// if the buffer has enough room. Decoding a FindCoordinator response allocates only a few times, no matter how many keys
// it has, and other large responses store their many short lists in shared allocations.
//
// Decoders don't trust their input. They never read past the end of the slice, and reject a length that the remaining
// bytes can't hold. A [DecodeError] names the invalid field and its offset. Encoders validate each message, because a
// broker that can't parse a request closes the connection, and all other requests in flight then fail. If a message is
// invalid, the caller's buffer stays unchanged.
//
// The messages are not generated. Each message lists its fields once, in an unexported method that both encoding and
// decoding use, so the two directions cannot disagree. The exception is FindCoordinator, which is faster with separate
// code for each direction.
//
// The comments use these terms:
//
//   - A frame is one request or response on the wire: an int32 size, a header and a body.
//   - A flexible version is a version of a message with compact lengths and tagged fields (KIP-482).
//   - The layout of a message is the table of its wire fields in its doc comment. A note such as "encoded as 0,
//     skipped when decoding" marks a field that the Go struct doesn't keep.
//
// [protocol guide]: https://kafka.apache.org/protocol
package kafkawire

// How a message is laid out
//
// Request headers and response headers each come in two versions. The newer header ends in tagged fields, and is used with
// the flexible versions of a message. The exception is the ApiVersions response, which always has the older header (see
// header.go). In the body of a flexible version, every struct ends in tagged fields, and the length of a string or an
// array is encoded as a uvarint with the value length+1.
//
// Most messages encode and decode their body in one method, named fields. It calls the codec once for each
// field (see codec.go and codec_*.go). The headers, the FindCoordinator request and the decoder of its
// response are exceptions. Every lookup uses them, so they are written by hand for speed. To add a version of
// FindCoordinator, edit the request's check(), Encode() and Decode(), and the response's fields() and decode(),
// wherever the steps below say fields().
//
// To add a version of a message:
// 1. Raise its version range in the table of api.go, and set its first flexible version if it gets one
// 2. In <message>_request.go and <message>_response.go
//   2.1. Amend the layout in the doc comment
//   2.2. Add the field to the struct; say in which version it first appears, and what its default is
//   2.3. List it in fields(), in wire order and under a condition on c.version
//   2.4. If it would be unsafe to drop the field's value in an older version, call c.refuse in fields() for that case
//   2.5. For a field that we do not need, skip 2.2 and use a method of codec_unused.go
// 3. In the tests, update the sample in messages_test.go, which sets every field; both sides of the
//    comparison with franz-go's kmsg in differential_test.go; and golden_test.go, if known bytes exist
// 4. In internal/testkit/kafkatest, add a Kafka version that supports it, for the test brokers. Then
//    update the tests that fail because they count the versions or name the highest one
//
// To add an API:
// 1. Add an APIKey<name> constant and a row in the table of api.go
// 2. Write <name>_request.go and <name>_response.go, each with a [Request] or
//    [Response] whose doc comment names versions, layout, headers and source.
//    Give it a method named fields, and copy the other methods from the SaslHandshake messages.
//    If the response has a throttle time, embed ThrottleTime
// 3. Add a row and a sample to messages_test.go, so that the tests of bad input cover the API, and a
//    line for each message to fuzz_test.go. Then follow steps 3 and 4 of "To add a version of a message"
//
// The four responses that describe groups don't keep each member's subscription and assignment, but only a summary.
// group_assignment.go converts between that summary and the wire format.
//
// To add an error code, append a row to the table in error_code.go and to testdata/error_codes.tsv. Add a constant only
// if some code acts on that error.
