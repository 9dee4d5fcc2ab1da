package test

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// A release is one Kafka version under test, with its test settings and the lookup results to expect from it.
type release struct {
	version string
	// highest is the FindCoordinator version that coordsvc uses with this Kafka version.
	highest int16
	// transactionError and shareError are the error reasons expected from lookups of TRANSACTION and SHARE keys, or "" if
	// the lookups succeed. Group lookups succeed on every version.
	transactionError, shareError string
	// dialTimeout, if not zero, replaces coordsvc's default dial timeout of 5 s. A shorter timeout speeds up the tests on
	// Kafka 0.9.0. That version never responds to ApiVersions, so each new coordsvc process waits out the whole timeout.
	dialTimeout time.Duration
	// brokers is the number of brokers to start (default 1), and bulk is the number of keys in a large call (default
	// 1,000).
	brokers, bulk int
	// stopsBroker makes TestKafkaLookups also test lookups while a broker stops (see [manyKeysWhileBrokerStops]). Kafka
	// 2.4.1 and 4.4.0 don't set it, because TestKafkaElectsTheLeadersThatOkToStopPredicted runs that check for them.
	stopsBroker bool
	// partitions is the partition count of each internal topic. Zero means kafkatest.FewPartitions.
	partitions int
}

const (
	unsupportedType = "UNSUPPORTED_KEY_TYPE"
	notAvailable    = "COORDINATOR_NOT_AVAILABLE"
	refused         = "INVALID_REQUEST" // Kafka 4.0's error for SHARE keys, unless its unstable APIs are enabled
)

// releases lists the expected results for each Kafka version. The table in docs/protocol.md must match this list.
//
// Kafka has no ApiVersions before 0.10: 0.8.2 closes the connection, and 0.9.0 never responds. On these brokers, coordsvc
// uses v0 of FindCoordinator, which supports only groups. TRANSACTION needs v1 (KIP-98), several keys per request need v4
// (KIP-699), and SHARE needs v6 (KIP-932). Kafka 3.9 accepts SHARE keys, but never has a coordinator for them.
var releases = []release{
	{version: "0.8.2.2", highest: 0, transactionError: unsupportedType, shareError: unsupportedType},
	{version: "0.9.0.1", highest: 0, transactionError: unsupportedType, shareError: unsupportedType, dialTimeout: time.Second},
	{version: "0.10.1.1", highest: 0, transactionError: unsupportedType, shareError: unsupportedType},
	{version: "0.10.2.2", highest: 0, transactionError: unsupportedType, shareError: unsupportedType},
	{version: "1.1.1", highest: 1, shareError: unsupportedType, brokers: 3, stopsBroker: true},
	{version: "2.3.1", highest: 2, shareError: unsupportedType},
	{version: "2.4.1", highest: 3, shareError: unsupportedType},
	{version: "2.7.2", highest: 3, shareError: unsupportedType, brokers: 2},
	{version: "2.8.2", highest: 3, shareError: unsupportedType},
	{version: "3.0.2", highest: 4, shareError: unsupportedType, brokers: 3, stopsBroker: true},
	{version: "3.7.2", highest: 4, shareError: unsupportedType},
	{version: "3.8.1", highest: 5, shareError: unsupportedType},
	{version: "3.9.2", highest: 6, shareError: notAvailable},
	{version: "4.4.0", highest: 6, brokers: 3, bulk: 5_000, partitions: 50},
}

// keyTypes pairs each key type of coordsvc's API with its number in the Kafka protocol.
var keyTypes = []struct {
	api    coordsvcv1.KeyType
	number int8
}{
	{coordsvcv1.KeyType_GROUP, 0}, {coordsvcv1.KeyType_TRANSACTION, 1}, {coordsvcv1.KeyType_SHARE, 2},
}

func numberOf(t coordsvcv1.KeyType) int8 { return int8(t) - int8(coordsvcv1.KeyType_GROUP) }

// reason returns the error reason expected from a lookup of the key type, or "" if the lookup should succeed.
func (r *release) reason(t coordsvcv1.KeyType) string {
	switch t {
	case coordsvcv1.KeyType_TRANSACTION:
		return r.transactionError
	case coordsvcv1.KeyType_SHARE:
		return r.shareError
	default:
		return ""
	}
}

// timeout returns the timeout for lookups of the key type, or 0 for the default.
func (r *release) timeout(t coordsvcv1.KeyType) time.Duration {
	if r.reason(t) == notAvailable {
		// This Kafka version never has a coordinator for the key type, so a lookup retries until it times out.
		// Keep that wait short.
		return time.Second
	}
	return 0
}

// flags returns the extra flags that coordsvc needs for this Kafka version.
func (r *release) flags() []string {
	if r.dialTimeout == 0 {
		return nil
	}
	return []string{"--kafka-dial-timeout", r.dialTimeout.String()}
}

// A releaseRow is one row of the table of Kafka versions in docs/protocol.md.
type releaseRow struct {
	version, highest          string
	group, transaction, share string
	how                       string
}

// expected returns the row that the table in docs/protocol.md should have for this Kafka version.
func (r *release) expected() releaseRow {
	return releaseRow{
		version: r.version, highest: fmt.Sprint(r.highest),
		group: outcomeText(""), transaction: outcomeText(r.transactionError), share: outcomeText(r.shareError),
		how: howText(r.highest >= 4),
	}
}

func outcomeText(reason string) string {
	if reason == "" {
		return "yes"
	}
	return "`" + reason + "`"
}

func howText(batched bool) string {
	if batched {
		return "batched"
	}
	return "pipelined"
}

// The table of Kafka versions is between these two markers in docs/protocol.md.
const (
	releasePage = "../docs/protocol.md"
	tableBegins = "<!-- releases:begin -->\n"
	tableEnds   = "<!-- releases:end -->"
)

// releaseTable formats the rows as a Markdown table. Consecutive Kafka versions with the same results share one row.
func releaseTable(rows []releaseRow) string {
	var b strings.Builder
	b.WriteString("| Kafka | FindCoordinator | GROUP | TRANSACTION | SHARE | requests |\n|---|---|---|---|---|---|\n")
	results := func(r releaseRow) string {
		return fmt.Sprintf("v%s | %s | %s | %s | %s", r.highest, r.group, r.transaction, r.share, r.how)
	}
	var versions []string
	for i, r := range rows {
		versions = append(versions, r.version)
		if i+1 < len(rows) && results(rows[i+1]) == results(r) {
			continue
		}
		fmt.Fprintf(&b, "| %s | %s |\n", strings.Join(versions, ", "), results(r))
		versions = nil
	}
	return b.String()
}

var updateReleases = flag.Bool("update-releases", false, "write the results of a run on all Kafka versions into the table of docs/protocol.md")

// observed maps each Kafka version to the releaseRow that this test run measured.
type observed struct{ sync.Map }

// publish rewrites the table in docs/protocol.md if -update-releases is set. It refuses if a test failed or a Kafka
// version was skipped.
func (o *observed) publish(t *testing.T) {
	t.Helper()
	if !*updateReleases {
		return
	}
	require.False(t, t.Failed(), "docs/protocol.md is left as it was: not all outcomes are as expected")
	var rows []releaseRow
	for _, version := range kafkatest.Releases {
		row, ok := o.Load(version)
		require.True(t, ok, "docs/protocol.md is left as it was: its table needs a run on all releases")
		rows = append(rows, row.(releaseRow))
	}
	before, after := aroundTable(t)
	require.NoError(t, os.WriteFile(releasePage, []byte(before+releaseTable(rows)+after), 0o644))
}

// aroundTable returns the text of docs/protocol.md before and after the table of Kafka versions.
func aroundTable(t *testing.T) (string, string) {
	t.Helper()
	text, err := os.ReadFile(releasePage)
	require.NoError(t, err)
	before, rest, ok := strings.Cut(string(text), tableBegins)
	require.True(t, ok, "docs/protocol.md lacks %q", tableBegins)
	_, after, ok := strings.Cut(rest, tableEnds)
	require.True(t, ok, "docs/protocol.md lacks %q", tableEnds)
	return before + tableBegins, tableEnds + after
}

// The table in docs/protocol.md must list the same results that the tests on real Kafka expect.
func TestDocumentedKafkaVersionTableMatchesWhatTheTestsExpect(t *testing.T) {
	var rows []releaseRow
	var versions []string
	for i := range releases {
		rows = append(rows, releases[i].expected())
		versions = append(versions, releases[i].version)
	}
	require.Equal(t, kafkatest.Releases, versions)
	before, after := aroundTable(t)
	text, err := os.ReadFile(releasePage)
	require.NoError(t, err)
	require.Equal(t, before+releaseTable(rows)+after, string(text), "run make test-kafka-table")
}

// expectationsFor returns the lookup results to expect from a Kafka version. KAFKA_VERSIONS may name any version since
// 0.8.2. If the version is not in the list "releases", the results are derived from its number and its API versions.
func expectationsFor(t *testing.T, version string) release {
	t.Helper()
	if i := slices.IndexFunc(releases, func(r release) bool { return r.version == version }); i >= 0 {
		return releases[i]
	}

	apis, err := kafkatest.ReleaseAPIs(version)
	require.NoError(t, err)
	r := release{version: version, highest: int16(apis[kafkawire.APIKeyFindCoordinator].Max)}
	if r.highest < 1 {
		r.transactionError = unsupportedType
	}
	switch {
	case r.highest < 6:
		r.shareError = unsupportedType
	case strings.HasPrefix(version, "3."):
		r.shareError = notAvailable
	case strings.HasPrefix(version, "4.0."):
		r.shareError = refused
	}
	if strings.HasPrefix(version, "0.9.") {
		r.dialTimeout = time.Second
	}
	return r
}

// The list "releases" has hard-coded lookup results for each Kafka version. The test empties that list, so that
// expectationsFor has to derive the results, as it does for an unlisted version.
func TestExpectationsDerivedFromAKafkaVersionMatchTheHardCodedOnes(t *testing.T) {
	written := releases
	defer func() { releases = written }()
	releases = nil
	for _, w := range written {
		derived := expectationsFor(t, w.version)
		derived.brokers, derived.bulk, derived.stopsBroker, derived.partitions = w.brokers, w.bulk, w.stopsBroker, w.partitions
		require.Equal(t, w, derived)
	}
}
