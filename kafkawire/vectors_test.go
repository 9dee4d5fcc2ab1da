package kafkawire

import (
	"bufio"
	"bytes"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// An exchange is a recorded request to a real broker, with its response. It is one line of a .jsonl file that
// testdata/README.md describes.
type exchange struct {
	Broker   string   `json:"broker"`
	State    string   `json:"state"`
	API      string   `json:"api"`
	Version  Version  `json:"version"`
	KeyType  KeyType  `json:"key_type"`
	Keys     []string `json:"keys"`
	Request  hexBytes `json:"request"`
	Response hexBytes `json:"response"`
	Outcome  string   `json:"outcome"`
}

type hexBytes []byte

func (b *hexBytes) UnmarshalText(text []byte) (err error) {
	*b, err = hex.DecodeString(string(text))
	return err
}

func (x exchange) key() APIKey {
	for _, a := range apis {
		if a.name == x.API {
			return a.key
		}
	}
	panic(x.API)
}

// responseVersion returns the API version of the response. That is the request's version, except that Kafka 0.8.2 treats
// every FindCoordinator request as v0.
func (x exchange) responseVersion() Version {
	if x.Broker == "Apache Kafka 0.8.2.2" {
		return 0
	}
	return x.Version
}

func recordedExchanges(t testing.TB) []exchange { return exchangesIn(t, "testdata/brokers.jsonl") }

func exchangesIn(t testing.TB, name string) []exchange {
	t.Helper()
	file, err := os.Open(name)
	require.NoError(t, err)
	defer file.Close()
	var all []exchange
	lines := bufio.NewScanner(file)
	lines.Buffer(nil, 1<<20)
	for lines.Scan() {
		var x exchange
		decoder := json.NewDecoder(bytes.NewReader(lines.Bytes()))
		decoder.DisallowUnknownFields()
		require.NoError(t, decoder.Decode(&x))
		all = append(all, x)
	}
	require.NoError(t, lines.Err())
	return all
}

// A recordedBody is the body of a recorded request or response. The fuzz targets use these bodies as seeds.
type recordedBody struct {
	version Version
	bytes   []byte
}

func recordedBodies(t testing.TB, m message) []recordedBody {
	var bodies []recordedBody
	for _, x := range slices.Concat(recordedExchanges(t), exchangesIn(t, "testdata/clusters.jsonl"), exchangesIn(t, "testdata/stops.jsonl")) {
		switch {
		case x.key() != m.key:
		case !m.response:
			_, h, body, err := DecodeRequestHeader(x.Request[sizeLength:])
			require.NoError(t, err)
			bodies = append(bodies, recordedBody{h.Version, body})
		case x.Response != nil:
			_, body, err := DecodeResponseHeader(x.Response[sizeLength:], m.key, x.responseVersion())
			require.NoError(t, err)
			bodies = append(bodies, recordedBody{x.responseVersion(), body})
		}
	}
	return bodies
}

// This test counts the exchanges in testdata/brokers.jsonl, so that we notice if a line is deleted by accident.
func TestRecordedTrafficFileHasTheExpectedRequestCountPerKafkaVersion(t *testing.T) {
	type count struct{ answered, closed, silent int }
	want := map[string]count{
		"Apache Kafka 0.8.2.2":                          {answered: 90, closed: 10}, // answers every FindCoordinator as if it were v0
		"Apache Kafka 0.9.0.1":                          {answered: 6, silent: 24},
		"Apache Kafka 0.10.1.1":                         {answered: 12, closed: 46},
		"Apache Kafka 1.1.1":                            {answered: 20, closed: 42},
		"Apache Kafka 2.4.1":                            {answered: 42, closed: 28},
		"Apache Kafka 2.8.2":                            {answered: 42, closed: 28},
		"Apache Kafka 3.7.2":                            {answered: 52, closed: 21},
		"Apache Kafka 4.4.0":                            {answered: 74, closed: 7},
		"Apache Kafka 4.4.0, DESCRIBE on secret denied": {answered: 13},
	}

	total := 0
	got := make(map[string]count)
	for _, x := range recordedExchanges(t) {
		c := got[x.Broker]
		switch {
		case x.Outcome == "closed without an answer" && x.Response == nil:
			c.closed++
		case x.Outcome == "no answer in 4 s" && x.Response == nil:
			c.silent++
		case x.Outcome == "" && x.Response != nil:
			c.answered++
		default:
			t.Errorf("%s: outcome %q with a response of %d bytes", x.Broker, x.Outcome, len(x.Response))
		}
		got[x.Broker] = c
		total++
	}

	require.Equal(t, want, got)
	require.Equal(t, 557, total)
}

// Every response in testdata/brokers.jsonl must decode. It must also encode to the same bytes again, unless it contains
// something that Decode doesn't keep: the broker's features, or a null error message.
func TestRecordedResponsesCanBeDecodedAndReencoded(t *testing.T) {
	var decoded, identical, features, nullMessage int
	codes := make(map[ErrorCode]int)
	for _, x := range recordedExchanges(t) {
		if x.Response == nil {
			continue
		}

		v := x.responseVersion()
		id, body, err := DecodeResponseHeader(x.Response[sizeLength:], x.key(), v)
		require.NoError(t, err)
		require.EqualValues(t, 7, id)

		var m Response
		if x.key() == APIKeyAPIVersions {
			answer := new(APIVersionsResponse)
			require.NoError(t, answer.Decode(body, v), "%s v%d", x.Broker, v)
			codes[answer.ErrorCode]++
			m = answer
		} else {
			answer := new(FindCoordinatorResponse)
			require.NoError(t, answer.Decode(body, v), "%s v%d", x.Broker, v)
			checkCoordinators(t, x, answer, codes)
			m = answer
		}
		decoded++

		again, err := AppendResponse(nil, id, v, m)
		require.NoError(t, err)
		switch {
		case bytes.Equal(x.Response, again):
			identical++
		case x.key() == APIKeyAPIVersions && v >= 3:
			features++
		case x.Broker == "Apache Kafka 1.1.1" && v == 1: // a null error message is encoded again as ""
			require.Len(t, again, len(x.Response))
			nullMessage++
		default:
			require.Equal(t, []byte(x.Response), again, "%s %s v%d", x.Broker, x.API, v)
		}
	}

	require.Equal(t, 351, decoded)
	require.Equal(t, 338, identical)
	require.Equal(t, 5, features)
	require.Equal(t, 8, nullMessage)
	require.Equal(t, map[ErrorCode]int{
		ErrNone:                               179,
		ErrUnknownServerError:                 6, // Kafka 2.4 returns this for an unknown key type
		ErrCoordinatorNotAvailable:            149,
		ErrGroupAuthorizationFailed:           7,
		ErrUnsupportedVersion:                 15,
		ErrInvalidRequest:                     40,
		ErrTransactionalIDAuthorizationFailed: 6,
	}, codes)
}

func checkCoordinators(t *testing.T, x exchange, answer *FindCoordinatorResponse, codes map[ErrorCode]int) {
	t.Helper()
	if x.responseVersion() >= FirstBatched {
		require.Len(t, answer.Coordinators, len(x.Keys))
	}
	for i, row := range answer.Coordinators {
		codes[row.ErrorCode]++
		require.True(t, isKnown(row.ErrorCode))
		if x.responseVersion() >= FirstBatched {
			require.Equal(t, x.Keys[i], row.Key)
		}
		if row.ErrorCode == ErrNone {
			require.NotEqual(t, NoNode, row.NodeID)
			require.NotEmpty(t, row.Host)
			require.Positive(t, row.Port)
			continue
		}
		require.Equal(t, []any{NoNode, "", int32(-1)}, []any{row.NodeID, row.Host, row.Port})
	}
}

// AppendRequest must reproduce each valid recorded request byte for byte. The recording also has requests with an
// unsupported version or key type, which AppendRequest must reject.
func TestEncoderReproducesValidRecordedRequestsAndRejectsInvalidOnes(t *testing.T) {
	header := RequestHeader{CorrelationID: 7, ClientID: "coordsvc"}
	var reproduced, refusedVersion, refusedType int
	for _, x := range recordedExchanges(t) {
		header.Version = x.Version
		var m Request = &FindCoordinatorRequest{KeyType: x.KeyType, Keys: x.Keys}
		if x.key() == APIKeyAPIVersions {
			m = &APIVersionsRequest{ClientSoftwareName: "coordsvc", ClientSoftwareVersion: "1.0.0", NodeID: NoNode}
		}

		got, err := AppendRequest(nil, header, m)
		switch {
		case x.Version > Supported(x.key()).Max:
			require.ErrorIs(t, err, ErrVersion)
			refusedVersion++
		case x.KeyType > KeyTypeShare || x.KeyType == KeyTypeShare && x.Version < 6 || x.KeyType == KeyTypeTransaction && x.Version < 1:
			require.ErrorIs(t, err, ErrKeyType)
			refusedType++
		default:
			require.NoError(t, err)
			require.Equal(t, []byte(x.Request), got, "%s %s v%d", x.Broker, x.API, x.Version)
			checkRecordedRequest(t, x, m)
			reproduced++
		}
		if err != nil {
			require.Nil(t, got)
		}
	}

	require.Equal(t, 395, reproduced)
	require.Equal(t, 55, refusedVersion)
	require.Equal(t, 107, refusedType)
}

// checkRecordedRequest decodes a recorded request, as a broker would, and checks its header and any keys.
func checkRecordedRequest(t *testing.T, x exchange, want Request) {
	t.Helper()
	key, h, body, err := DecodeRequestHeader(x.Request[sizeLength:])
	require.NoError(t, err)
	require.Equal(t, x.key(), key)
	require.Equal(t, RequestHeader{Version: x.Version, CorrelationID: 7, ClientID: "coordsvc"}, h)
	if asked, ok := want.(*FindCoordinatorRequest); ok {
		got := new(FindCoordinatorRequest)
		require.NoError(t, got.Decode(body, h.Version))
		require.Equal(t, asked.KeyType, got.KeyType)
		require.Equal(t, append([]string{}, asked.Keys...), append([]string{}, got.Keys...))
		return
	}
	require.NoError(t, new(APIVersionsRequest).Decode(body, h.Version))
}

// We know which brokers, topics and groups the recorded clusters had, so we can check the decoded responses
// against those facts.
func TestRecordedResponsesDecodeToTheKnownClusterState(t *testing.T) {
	answered := 0
	for _, x := range append(exchangesIn(t, "testdata/clusters.jsonl"), exchangesIn(t, "testdata/stops.jsonl")...) {
		name := fmt.Sprintf("%s %s v%d", x.Broker, x.API, x.Version)
		key, h, body, err := DecodeRequestHeader(x.Request[sizeLength:])
		require.NoError(t, err, name)
		request := messageNamed(t, messageName(key, "Request")).new().(Request)
		require.NoError(t, request.Decode(body, h.Version), name)
		again, err := AppendRequest(nil, h, request)
		require.NoError(t, err, name)
		require.Equal(t, []byte(x.Request), again, name)

		if x.Response == nil {
			require.Equal(t, "closed without an answer", x.Outcome, name)
			continue
		}
		answered++
		_, body, err = DecodeResponseHeader(x.Response[sizeLength:], key, x.Version)
		require.NoError(t, err, name)
		response := messageNamed(t, messageName(key, "Response")).new().(Response)
		require.NoError(t, response.Decode(body, x.Version), name)
		checkCluster(t, response, x.Version, name)
	}

	require.Equal(t, 57+13, answered)
}

func messageName(key APIKey, side string) string {
	return strings.Replace(key.String(), "Acls", "ACLs", 1) + side
}

func checkCluster(t *testing.T, response Response, v Version, name string) {
	t.Helper()
	switch m := response.(type) {
	case *MetadataResponse:
		i := slices.IndexFunc(m.Topics, func(t MetadataTopic) bool { return t.Name == "__consumer_offsets" })
		require.Len(t, m.Topics[i].Partitions, 50, name)
		require.Len(t, m.Brokers, 3, name)
		for _, p := range m.Topics[i].Partitions {
			require.Len(t, p.Replicas, 3, name)
			require.ElementsMatch(t, p.Replicas, p.ISR, name)
			require.Contains(t, p.Replicas, p.Leader, name)
		}
		require.Equal(t, v >= 8 && v <= 10, m.ClusterOperations&ACLOperationDescribe != 0, name)
	case *ListGroupsResponse:
		require.Greater(t, len(m.Groups), 100, name)
		for _, g := range m.Groups {
			require.Regexp(t, `^group-\d{6}$`, g.ID, name)
			require.Equal(t, v >= 4, g.State == "Empty", name)
			require.Equal(t, v >= 5, g.Type == "classic", name)
		}
	case *OffsetFetchResponse:
		require.Contains(t, []ErrorCode{ErrNone, ErrNotCoordinator}, m.ErrorCode, name)
	case *ListTransactionsResponse:
		require.NotEmpty(t, m.Transactions, name)
		require.Regexp(t, `^txn-\d$`, m.Transactions[0].ID, name)
	case *DescribeTransactionsResponse:
		require.Len(t, m.Transactions, 4, name)
	case *DescribeConfigsResponse:
		require.Equal(t, []ConfigSetting{{"min.insync.replicas", "1", v > 0}}, m.Resources[0].Settings, name)
		require.Contains(t, m.Resources[1].Settings, ConfigSetting{"offsets.topic.replication.factor", "3", v > 0}, name)
		require.NotEqual(t, ErrNone, m.Resources[2].ErrorCode, name)
	case *DescribeACLsResponse:
		require.Equal(t, ErrSecurityDisabled, m.ErrorCode, name)
	case *DescribeLogDirsResponse:
		require.Len(t, m.Dirs[0].Topics, 1, name) // Kafka doesn't list __cluster_metadata
		require.Equal(t, "__consumer_offsets", m.Dirs[0].Topics[0].Name, name)
		require.ElementsMatch(t, []int32{0, 1}, m.Dirs[0].Topics[0].Partitions, name)
	case *ListPartitionReassignmentsResponse:
		require.Zero(t, *m, name)
	case *DescribeQuorumResponse:
		require.Len(t, m.Partition.Observers, 2, name)
		require.Equal(t, v >= 2, len(m.Nodes) == 3, name)
		for i, id := range []int32{1, 8, 9} {
			voter := m.Partition.Voters[i]
			require.Equal(t, id, voter.NodeID, name)
			require.Equal(t, m.Partition.HighWatermark, voter.LogEndOffset, name)
			require.Equal(t, v >= 1, voter.LastCaughtUpMillis > 0, name)
		}
	}
}
