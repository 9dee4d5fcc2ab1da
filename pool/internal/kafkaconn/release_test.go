package kafkaconn

import (
	"bufio"
	"encoding/hex"
	"encoding/json"
	"os"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// apiVersionsOf returns the ApiVersions response of the given Kafka version, according to franz-go's tables.
func apiVersionsOf(release string) *kafkawire.APIVersionsResponse {
	list := new(kafkawire.APIVersionsResponse)
	kversion.FromString(release).EachMaxKeyVersion(func(key, highest int16) {
		list.APIs = append(list.APIs, kafkawire.APIVersionRange{Key: kafkawire.APIKey(key), Max: kafkawire.Version(highest)})
	})
	return list
}

func TestApiVersionsResponseIdentifiesTheKafkaVersion(t *testing.T) {
	for release, want := range map[string]string{
		"v0.10.0": "0.10.0", "v0.10.1": "0.10.1", "v0.10.2": "0.10.2", "v0.11.0": "0.11", "v1.0": "1.0", "v1.1": "1.1",
		"v2.0": "2.0", "v2.1": "2.1", "v2.2": "2.2", "v2.3": "2.3", "v2.4": "2.4", "v2.5": "2.5", "v2.6": "2.6", "v2.7": "2.7", "v2.8": "2.8",
		"v3.0": "3.0", "v3.1": "3.1", "v3.2": "3.2", "v3.3": "3.3 or 3.4", "v3.4": "3.3 or 3.4", "v3.5": "3.5", "v3.6": "3.6", "v3.7": "3.7", "v3.8": "3.8", "v3.9": "3.9",
		"v4.0": "4.0", "v4.1": "4.1", "v4.2": "4.2", "v4.3": "4.3", "v4.4": "4.4 or later",
	} {
		require.Equal(t, want, newVersions(apiVersionsOf(release), 0).Release, release)
	}
	require.Equal(t, "before 0.10", assumedVersions.Release)

	other := apiVersionsOf("v2.8")
	other.APIs = slices.DeleteFunc(other.APIs, func(a kafkawire.APIVersionRange) bool { return a.Key == apiWriteTxnMarkers })
	require.Empty(t, newVersions(other, 0).Release, "no Apache Kafka version has this set of APIs")
	require.Empty(t, newVersions(new(kafkawire.APIVersionsResponse), 0).Release)
}

func TestRecordedResponsesOfRealBrokersIdentifyTheirKafkaVersion(t *testing.T) {
	file, err := os.Open("../../../kafkawire/testdata/brokers.jsonl")
	require.NoError(t, err)
	defer file.Close()

	found := map[string]string{}
	lines := bufio.NewScanner(file)
	lines.Buffer(nil, 1<<20)
	for lines.Scan() {
		var exchange struct {
			Broker, API, Response string
			Version               kafkawire.Version
		}
		require.NoError(t, json.Unmarshal(lines.Bytes(), &exchange))
		if exchange.API != "ApiVersions" || exchange.Version != 0 || exchange.Response == "" {
			continue
		}
		frame, err := hex.DecodeString(exchange.Response)
		require.NoError(t, err)
		var list kafkawire.APIVersionsResponse
		require.NoError(t, list.Decode(frame[8:], 0)) // after the size and the correlation id
		found[exchange.Broker] = newVersions(&list, 0).Release
	}
	require.NoError(t, lines.Err())

	require.Equal(t, map[string]string{
		"Apache Kafka 0.10.1.1": "0.10.1", "Apache Kafka 1.1.1": "1.1", "Apache Kafka 2.4.1": "2.4",
		"Apache Kafka 2.8.2": "2.8", "Apache Kafka 3.7.2": "3.7", "Apache Kafka 4.4.0": "4.4 or later",
	}, found)
}
