package kafkaconn

import (
	"fmt"
	"slices"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// Versions are the results of ApiVersions on one connection. They do not change.
type Versions struct {
	// APIs lists the APIs that the broker offers, sorted by API key. At most maxAPIs entries of the broker's list are kept.
	APIs []kafkawire.APIVersionRange
	// FindCoordinator is the highest version that both sides support.
	FindCoordinator kafkawire.Version
	// Assumed reports that the broker has no ApiVersions (Kafka before 0.10). It is then assumed to support only
	// Metadata v0 and FindCoordinator v0. That allows only lookups of groups, because such a broker would mistake a
	// transactional id for a group id.
	Assumed bool
	// Guessed reports an unconfirmed guess that the broker is older than Kafka 0.10. It responded to neither ApiVersions nor
	// Metadata v1, which suggests such an old release but doesn't prove it. The connection must therefore be replaced after
	// [GuessedFor], so that the guess is checked again. Once repeated checks agree, [negotiation.guessPseudoVersion] may
	// accept the guess as confirmed, and Guessed is then false.
	Guessed bool
	// Release names the Apache Kafka release that offers the same APIs as this broker, such as "3.7", "3.3 or 3.4" or "4.4
	// or later". It is "" if no release matches.
	Release string

	// AppliedOffset is the offset of the metadata that a KRaft broker had applied when it responded. It is 0 or less if the
	// broker reported none, and means something else with ZooKeeper.
	AppliedOffset int64

	// APIVersions is the version of the ApiVersions request that the broker responded to. It is -1 if the broker is treated
	// as older than Kafka 0.10, and so lacks that API.
	APIVersions kafkawire.Version
}

// NoVersions is the range of an API that the broker does not offer.
var NoVersions = kafkawire.VersionRange{Min: -1, Max: -1}

var assumedVersions = Versions{
	APIs:        []kafkawire.APIVersionRange{{Key: kafkawire.APIKeyMetadata}, {Key: kafkawire.APIKeyFindCoordinator}},
	Assumed:     true,
	Release:     "before 0.10",
	APIVersions: noAPIVersions,
}

// maxAPIs limits how many APIs a Versions keeps from an ApiVersions response, so that a huge response can't tie up memory.
// No real broker offers nearly that many APIs.
const maxAPIs = 1000

// newVersions builds a Versions from an ApiVersions response. responseVersion is the API version of that response.
func newVersions(list *kafkawire.APIVersionsResponse, responseVersion kafkawire.Version) *Versions {
	v := &Versions{APIs: slices.Clone(list.APIs[:min(len(list.APIs), maxAPIs)]), APIVersions: responseVersion}
	if _, ok := list.Range(kafkawire.APIKeyAPIVersions); !ok {
		v.APIs = append(v.APIs, kafkawire.APIVersionRange{Key: kafkawire.APIKeyAPIVersions, Min: responseVersion, Max: responseVersion})
	}
	slices.SortStableFunc(v.APIs, func(a, b kafkawire.APIVersionRange) int { return int(a.Key) - int(b.Key) })
	v.FindCoordinator = v.Common(kafkawire.APIKeyFindCoordinator)
	v.Release = v.release()
	v.AppliedOffset = list.FinalizedFeaturesEpoch
	return v
}

// Offered returns the broker's versions of an API, or [NoVersions].
func (v *Versions) Offered(key kafkawire.APIKey) kafkawire.VersionRange {
	i, found := slices.BinarySearchFunc(v.APIs, key, func(a kafkawire.APIVersionRange, key kafkawire.APIKey) int { return int(a.Key) - int(key) })
	if !found {
		return NoVersions
	}
	return kafkawire.VersionRange{Min: v.APIs[i].Min, Max: v.APIs[i].Max}
}

// Common returns the highest version of an API that both sides support, or -1.
func (v *Versions) Common(key kafkawire.APIKey) kafkawire.Version {
	highest, err := kafkawire.Negotiate(kafkawire.Supported(key), v.Offered(key))
	if err != nil {
		return -1
	}
	return highest
}

// Version returns the highest version of an API that both sides support. If there is none, the error is of kind
// [Unsupported] and contains the versions of both sides.
func (c *Conn) Version(key kafkawire.APIKey) (kafkawire.Version, error) {
	if v := c.versions.Common(key); v >= 0 {
		return v, nil
	}
	have, speaks := c.versions.Offered(key), kafkawire.Supported(key)
	err := fmt.Errorf("the broker doesn't support %s", key)
	if have != NoVersions {
		err = fmt.Errorf("no common version of %s: the broker supports %v, and coordsvc supports %v", key, have, speaks)
	}
	return -1, &Error{Kind: Unsupported, Addr: c.addr, Op: key.String(), Have: have, Want: speaks, Err: Advise(err, "")}
}
