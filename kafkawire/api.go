package kafkawire

import "fmt"

// An APIKey names the API that a request calls, as numbered in the list of [API keys].
//
// [API keys]: https://kafka.apache.org/protocol#protocol_api_keys
type APIKey int16

// These are the APIs that the package supports.
const (
	APIKeyMetadata                   APIKey = 3
	APIKeyOffsetFetch                APIKey = 9
	APIKeyFindCoordinator            APIKey = 10
	APIKeyDescribeGroups             APIKey = 15
	APIKeyListGroups                 APIKey = 16
	APIKeySaslHandshake              APIKey = 17
	APIKeyAPIVersions                APIKey = 18
	APIKeyDescribeACLs               APIKey = 29
	APIKeyDescribeConfigs            APIKey = 32
	APIKeyDescribeLogDirs            APIKey = 35
	APIKeySaslAuthenticate           APIKey = 36
	APIKeyListPartitionReassignments APIKey = 46
	APIKeyDescribeQuorum             APIKey = 55
	APIKeyDescribeCluster            APIKey = 60
	APIKeyDescribeTransactions       APIKey = 65
	APIKeyListTransactions           APIKey = 66
	APIKeyConsumerGroupDescribe      APIKey = 69
	APIKeyShareGroupDescribe         APIKey = 77
	APIKeyReadShareGroupStateSummary APIKey = 87
	APIKeyStreamsGroupDescribe       APIKey = 89
)

// A Version is a version of one API's messages. Each API has its own version numbers.
type Version int16

// A VersionRange is the versions from Min to Max, inclusive. It is empty if Max is below Min.
type VersionRange struct{ Min, Max Version }

// Contains reports whether v lies in the range.
func (r VersionRange) Contains(v Version) bool { return r.Min <= v && v <= r.Max }

// String returns a text such as "0-6", or "none" for an empty range.
func (r VersionRange) String() string {
	if r.Max < r.Min {
		return "none"
	}
	return fmt.Sprintf("%d-%d", r.Min, r.Max)
}

// noVersions is the empty range, for an API that this package or the broker doesn't support.
var noVersions = VersionRange{Min: 0, Max: -1}

// neverFlexible is the value of api.flexible for an API that has no flexible versions (KIP-482).
const neverFlexible Version = 1<<15 - 1

// An api is one row of the table apis.
type api struct {
	key      APIKey
	name     string       // as in the protocol guide
	versions VersionRange // the versions that this package can encode and decode
	flexible Version      // the first flexible version (KIP-482)
	kip219   Version      // the first version in which a broker responds before it throttles; 0 if no version is different
}

// apis lists every API that the package supports, with its versions.
//
// Metadata stops at v12. Apache Kafka 4.4 has v13, but that only adds a top-level error code for REBOOTSTRAP_REQUIRED.
// SaslHandshake stops at v1, because Kafka will never add a later version (KAFKA-9577).
//
// This package supports OffsetFetch from v2, which added an error code for the whole group. With that error code, even a
// request without topics shows whether the broker coordinates the group. The package omits the newest versions of
// OffsetFetch and ListTransactions, which add nothing that we need. Current brokers still accept our versions.
//
// For ReadShareGroupStateSummary, this package supports only v1, which came with Kafka 4.2. We avoid v0, because it can
// make a Kafka 4.1 broker log errors, up to one per partition.
var apis = [...]api{
	{APIKeyMetadata, "Metadata", VersionRange{0, 12}, 9, 6},
	{APIKeyOffsetFetch, "OffsetFetch", VersionRange{2, 8}, 6, 4},
	{APIKeyFindCoordinator, "FindCoordinator", VersionRange{0, 6}, 3, 2},
	{APIKeyDescribeGroups, "DescribeGroups", VersionRange{0, 6}, 5, 2},
	{APIKeyListGroups, "ListGroups", VersionRange{0, 5}, 3, 2},
	{APIKeySaslHandshake, "SaslHandshake", VersionRange{0, 1}, neverFlexible, 0},
	{APIKeyAPIVersions, "ApiVersions", VersionRange{0, 5}, 3, 2},
	{APIKeyDescribeACLs, "DescribeAcls", VersionRange{0, 3}, 2, 1},
	{APIKeyDescribeConfigs, "DescribeConfigs", VersionRange{0, 4}, 4, 2},
	{APIKeyDescribeLogDirs, "DescribeLogDirs", VersionRange{0, 5}, 2, 1},
	{APIKeySaslAuthenticate, "SaslAuthenticate", VersionRange{0, 2}, 2, 0},
	{APIKeyListPartitionReassignments, "ListPartitionReassignments", VersionRange{0, 0}, 0, 0},
	{APIKeyDescribeQuorum, "DescribeQuorum", VersionRange{0, 2}, 0, 0},
	{APIKeyDescribeCluster, "DescribeCluster", VersionRange{0, 2}, 0, 0},
	{APIKeyDescribeTransactions, "DescribeTransactions", VersionRange{0, 0}, 0, 0},
	{APIKeyListTransactions, "ListTransactions", VersionRange{0, 0}, 0, 0},
	{APIKeyConsumerGroupDescribe, "ConsumerGroupDescribe", VersionRange{0, 1}, 0, 0},
	{APIKeyShareGroupDescribe, "ShareGroupDescribe", VersionRange{0, 1}, 0, 0},
	{APIKeyReadShareGroupStateSummary, "ReadShareGroupStateSummary", VersionRange{1, 1}, 0, 0},
	{APIKeyStreamsGroupDescribe, "StreamsGroupDescribe", VersionRange{0, 1}, 0, 0},
}

// api returns the key's row in the table apis, or nil if the package doesn't support the API.
func (k APIKey) api() *api {
	for i := range apis {
		if apis[i].key == k {
			return &apis[i]
		}
	}
	return nil
}

// String returns the API's name in the protocol guide, such as "FindCoordinator". For an API that the package doesn't
// support, it returns a text such as "API 42".
func (k APIKey) String() string {
	if a := k.api(); a != nil {
		return a.name
	}
	return fmt.Sprintf("API %d", int16(k))
}

// flexible reports whether version v of the API's messages has compact lengths
// and tagged fields.
func (k APIKey) flexible(v Version) bool {
	a := k.api()
	return a != nil && v >= a.flexible
}

// Supported returns the versions of an API that this package encodes and decodes, or an empty range if it doesn't support
// the API. Use [Negotiate] to choose the version to send. For ApiVersions, the highest version is not always safe: some
// brokers drop the connection if the request is above v3.
func Supported(key APIKey) VersionRange {
	if a := key.api(); a != nil {
		return a.versions
	}
	return noVersions
}

// Negotiate returns the highest version that lies in both ranges. It returns [ErrNoCommonVersion] if there is none, or if
// a range is empty or has a negative bound. It never tries a version outside the broker's range, because a broker closes
// the connection if it gets a version that it doesn't support.
func Negotiate(ours, theirs VersionRange) (Version, error) {
	highest, lowest := min(ours.Max, theirs.Max), max(ours.Min, theirs.Min)
	if highest < lowest || ours.Min < 0 || theirs.Min < 0 {
		return -1, fmt.Errorf("%w: ours are %v, theirs are %v", ErrNoCommonVersion, ours, theirs)
	}
	return highest, nil
}
