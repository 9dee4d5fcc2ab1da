package kafkatest

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// Releases are the Apache Kafka versions that the project is tested with, oldest first. They cover every way in which
// Kafka responds to ApiVersions and FindCoordinator. 2.7.2 is included as the last version that creates an internal
// topic when a Metadata request names it.
var Releases = []string{
	"0.8.2.2", "0.9.0.1", "0.10.1.1", "0.10.2.2", "1.1.1", "2.3.1",
	"2.4.1", "2.7.2", "2.8.2", "3.0.2", "3.7.2", "3.8.1", "3.9.2", "4.4.0",
}

// Selected returns the Kafka versions in KAFKA_VERSIONS, such as "4.4.0,2.8.2", or all Releases if the variable is
// empty.
func Selected() ([]string, error) {
	list := strings.FieldsFunc(os.Getenv("KAFKA_VERSIONS"), func(r rune) bool { return r == ',' || r == ' ' })
	if len(list) == 0 {
		return slices.Clone(Releases), nil
	}
	for _, v := range list {
		if _, err := parseRelease(v); err != nil {
			return nil, fmt.Errorf("KAFKA_VERSIONS: %w", err)
		}
	}
	return list, nil
}

// release is a Kafka version, parsed into numbers such as {2, 8, 2} or {0, 10, 1, 1}.
type release struct {
	name    string
	numbers []int
	// withTools adds the jars of Kafka's command-line tools.
	withTools bool
}

func parseRelease(name string) (release, error) {
	r := release{name: name}
	for part := range strings.SplitSeq(name, ".") {
		n, err := strconv.Atoi(part)
		if err != nil || n < 0 {
			return r, fmt.Errorf("%q is no Kafka release (like 4.4.0 or 0.10.2.2)", name)
		}
		r.numbers = append(r.numbers, n)
	}
	if len(r.numbers) < 3 || !r.atLeast(0, 8, 2) {
		return r, fmt.Errorf("%q is no Kafka release from 0.8.2 on (like 4.4.0 or 0.10.2.2)", name)
	}
	return r, nil
}

func (r release) atLeast(numbers ...int) bool { return slices.Compare(r.numbers, numbers) >= 0 }

func (r release) compare(other release) int { return slices.Compare(r.numbers, other.numbers) }

// kraft reports whether this Kafka version is run with KRaft instead of ZooKeeper. KRaft is production-ready since 3.3.
func (r release) kraft() bool { return r.atLeast(3, 3) }

// offers lists, for each API, the Kafka versions that added new versions of that API. For example, {[]int{2, 4}, 9}
// means that Kafka 2.4 supports v0 to v9.
var offers = map[kafkawire.APIKey][]offer{
	kafkawire.APIKeyMetadata: {
		{[]int{0, 8}, 0}, {[]int{0, 10}, 1}, {[]int{0, 10, 1}, 2}, {[]int{0, 11}, 4}, {[]int{1, 0}, 5}, {[]int{2, 0}, 6},
		{[]int{2, 1}, 7}, {[]int{2, 3}, 8}, {[]int{2, 4}, 9}, {[]int{2, 8}, 11}, {[]int{3, 1}, 12}, {[]int{4, 0}, 13},
	},
	kafkawire.APIKeyFindCoordinator: {
		{[]int{0, 8, 2}, 0}, {[]int{0, 11}, 1}, {[]int{2, 0}, 2}, {[]int{2, 4}, 3}, {[]int{3, 0}, 4}, {[]int{3, 8}, 5}, {[]int{3, 9}, 6},
	},
	kafkawire.APIKeySaslHandshake: {{[]int{0, 10}, 0}, {[]int{1, 0}, 1}},
	kafkawire.APIKeyAPIVersions: {
		{[]int{0, 10}, 0}, {[]int{0, 11}, 1}, {[]int{2, 0}, 2}, {[]int{2, 4}, 3}, {[]int{3, 9}, 4}, {[]int{4, 4}, 5},
	},
	kafkawire.APIKeySaslAuthenticate: {{[]int{1, 0}, 0}, {[]int{2, 2}, 1}, {[]int{2, 5}, 2}},
}

type offer struct {
	since   []int
	highest kafkawire.Version
}

// offers returns the API versions that this Kafka version supports, for the APIs that a lookup needs.
func (r release) offers() map[kafkawire.APIKey]kafkawire.VersionRange {
	ranges := make(map[kafkawire.APIKey]kafkawire.VersionRange)
	for key, list := range offers {
		for _, o := range list {
			if r.atLeast(o.since...) {
				ranges[key] = kafkawire.VersionRange{Min: 0, Max: o.highest}
			}
		}
	}
	return ranges
}

// findCoordinator returns the highest FindCoordinator version that this Kafka version supports. A broker closes the
// connection if it gets a higher version.
func (r release) findCoordinator() int16 {
	return int16(r.offers()[kafkawire.APIKeyFindCoordinator].Max)
}

// ReleaseAPIs returns the API versions that a Kafka version such as "2.8.2" supports, for the APIs that a lookup needs.
func ReleaseAPIs(version string) (map[kafkawire.APIKey]kafkawire.VersionRange, error) {
	r, err := parseRelease(version)
	return r.offers(), err
}

// keyTypes returns the key types for which this Kafka version can find a coordinator: 0 (GROUP), 1 (TRANSACTION) and 2
// (SHARE). Kafka 3.9 and 4.0.0 accept SHARE, but always return COORDINATOR_NOT_AVAILABLE.
func (r release) keyTypes() []int8 {
	switch {
	case r.atLeast(4, 1):
		return []int8{0, 1, 2}
	case r.atLeast(0, 11):
		return []int8{0, 1}
	}
	return []int8{0}
}

// artifact is a Maven coordinate, group:name:version.
type artifact string

// artifacts returns the Maven artifacts that must be on the classpath. Maven adds their dependencies.
func (r release) artifacts() []artifact {
	scala := "2.13"
	switch {
	case !r.atLeast(2, 0):
		scala = "2.11"
	case !r.atLeast(2, 4):
		scala = "2.12"
	}
	list := []artifact{artifact("org.apache.kafka:kafka_" + scala + ":" + r.name)}
	if r.withTools {
		list = append(list, artifact("org.apache.kafka:kafka-tools:"+r.name))
	}
	if r.atLeast(0, 10) && !r.atLeast(1, 0) {
		list = append(list, "javax.xml.bind:jaxb-api:2.3.1") // no longer part of Java
	}
	if r.atLeast(1, 0) && !r.atLeast(4, 0) {
		list = append(list, "org.slf4j:slf4j-log4j12:1.7.36", "log4j:log4j:1.2.17") // Kafka logs nothing without these jars
	}
	if r.atLeast(4, 0) {
		list = append(list, "org.apache.logging.log4j:log4j-slf4j-impl:2.25.5") // Kafka logs nothing without this jar
	}
	if r.atLeast(2, 0) && !r.atLeast(2, 4) {
		// Use the older ZooKeeper 3.4.10, because 3.4.14 cannot parse the address format of Java 14 and later.
		list = append(list, "org.apache.zookeeper:zookeeper:3.4.10")
	}
	return list
}
