package kafkaconn

import (
	"slices"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// A releaseMarker is an API version that first appeared in a certain release of Apache Kafka.
type releaseMarker struct {
	release string
	api     kafkawire.APIKey
	version kafkawire.Version
}

// These APIs help to guess a broker's Kafka release, because new releases add versions to them. DescribeLogDirs is the
// only one of these APIs that coordsvc calls.
const (
	apiFetch             kafkawire.APIKey = 1
	apiListOffsets       kafkawire.APIKey = 2
	apiJoinGroup         kafkawire.APIKey = 11
	apiCreateTopics      kafkawire.APIKey = 19
	apiAddPartitionsToTx kafkawire.APIKey = 24
	apiWriteTxnMarkers   kafkawire.APIKey = 27 // used mainly between brokers, so other Kafka-compatible products often lack it
	apiDescribeLogDirs   kafkawire.APIKey = 35
)

// releaseMarkers lets us guess a broker's Kafka release from its API versions. Each row names a release, and an API version
// that first appeared in it. The rows run from oldest to newest. Kafka 3.3 and 3.4 offer clients the same API versions, so
// they share a row.
//
// Don't base a new row on an API that brokers forward to the controller. For such an API, a broker offers only the versions
// that the controller supports too. So an older controller could make the broker look older than it is.
var releaseMarkers = []releaseMarker{
	{"0.10.0", apiFetch, 2},
	{"0.10.1", apiFetch, 3},
	{"0.10.2", apiCreateTopics, 1},
	{"0.11", apiWriteTxnMarkers, 0},
	{"1.0", apiFetch, 6},
	{"1.1", apiFetch, 7},
	{"2.0", apiFetch, 8},
	{"2.1", apiFetch, 10},
	{"2.2", apiJoinGroup, 4},
	{"2.3", apiFetch, 11},
	{"2.4", kafkawire.APIKeyMetadata, 9},
	{"2.5", apiJoinGroup, 7},
	{"2.6", kafkawire.APIKeyListGroups, 4},
	{"2.7", apiFetch, 12},
	{"2.8", kafkawire.APIKeyMetadata, 11},
	{"3.0", kafkawire.APIKeyFindCoordinator, 4},
	{"3.1", apiFetch, 13},
	{"3.2", apiJoinGroup, 9},
	{"3.3 or 3.4", apiDescribeLogDirs, 4},
	{"3.5", apiFetch, 15},
	{"3.6", apiAddPartitionsToTx, 4},
	{"3.7", apiFetch, 16},
	{"3.8", kafkawire.APIKeyFindCoordinator, 5},
	{"3.9", apiFetch, 17},
	{"4.0", kafkawire.APIKeyMetadata, 13},
	{"4.1", apiFetch, 18},
	{"4.2", apiListOffsets, 11},
	{"4.3", apiDescribeLogDirs, 5},
	{"4.4", kafkawire.APIKeyAPIVersions, 5},
}

// release returns the Apache Kafka release that matches the API versions in v. The result is a text such as "3.7", "3.3 or
// 3.4" or "4.4 or later". It is "" if no release matches, as happens with other Kafka-compatible products, which choose
// the versions of each API independently.
func (v *Versions) release() string {
	shows := func(s releaseMarker) bool { return v.Offered(s.api).Max >= s.version }
	next := slices.IndexFunc(releaseMarkers, func(s releaseMarker) bool { return !shows(s) })
	switch {
	case next < 0:
		return releaseMarkers[len(releaseMarkers)-1].release + " or later"
	case next == 0 || slices.ContainsFunc(releaseMarkers[next:], shows):
		return ""
	default:
		return releaseMarkers[next-1].release
	}
}
