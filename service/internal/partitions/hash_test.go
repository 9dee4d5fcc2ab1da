package partitions

import (
	"encoding/json"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// testdata/hashes.tsv lists keys with their String.hashCode in Java 17, and the resulting partition for four partition
// counts. A real Kafka 4.4.0 cluster confirmed the column for 50 partitions.
func TestKeysHashToTheSamePartitionsAsInJava(t *testing.T) {
	table, err := os.ReadFile("testdata/hashes.tsv")
	require.NoError(t, err)
	rows := strings.Split(strings.TrimSpace(string(table)), "\n")[1:]
	require.Len(t, rows, 44)
	for _, row := range rows {
		cells := strings.Split(row, "\t")
		require.Len(t, cells, 7, row)
		var key string
		require.NoError(t, json.Unmarshal([]byte(cells[0]), &key), row)
		require.Equal(t, cells[1], strconv.Itoa(len(key)), row)
		require.Equal(t, cells[2], strconv.Itoa(int(javaHash(key))), row)
		for i, count := range []int32{50, 16, 100, 3} {
			for _, keyType := range []kafkawire.KeyType{kafkawire.KeyTypeGroup, kafkawire.KeyTypeTransaction} {
				require.Equal(t, cells[3+i], strconv.Itoa(int(Of(keyType, key, count))), row)
			}
		}
	}
	longest := strings.Repeat("x", kafkawire.MaxKeyLength)
	require.EqualValues(t, -2080510088, javaHash(longest))
	require.EqualValues(t, 38, Of(kafkawire.KeyTypeGroup, longest, 50))
}

func TestSharePartitionKeysAreNormalizedBeforeHashing(t *testing.T) {
	for key, want := range map[string]int32{
		"orders:nT3i4OXyR0mr0my1RZx9pQ:0":         41,
		"orders:nT3i4OXyR0mr0my1RZx9pQ:1":         42,
		"orders:nT3i4OXyR0mr0my1RZx9pQ:001":       42,
		"orders:nT3i4OXyR0mr0my1RZx9pR:0":         41, // same topic id as above: base64 decoding drops the bit in which Q and R differ
		"a:b:nT3i4OXyR0mr0my1RZx9pQ:3":            30,
		"sg-\U0001f600:nT3i4OXyR0mr0my1RZx9pQ:7":  21,
		"sg-\U0001f600:nT3i4OXyR0mr0my1RZx9pQ:07": 21,
		"orders": -1,
	} {
		require.Equal(t, want, Of(kafkawire.KeyTypeShare, key, 50), key)
	}
}

func TestPartitionOfAKeyIsMinusOneIfThePartitionCountIsZeroOrNegative(t *testing.T) {
	require.EqualValues(t, -1, Of(kafkawire.KeyTypeGroup, "orders", 0))
	require.EqualValues(t, -1, Of(kafkawire.KeyTypeGroup, "orders", -3))
}

func TestEachKeyTypeMapsToItsInternalTopic(t *testing.T) {
	require.Equal(t, "__consumer_offsets", Topic(kafkawire.KeyTypeGroup))
	require.Equal(t, "__transaction_state", Topic(kafkawire.KeyTypeTransaction))
	require.Equal(t, "__share_group_state", Topic(kafkawire.KeyTypeShare))
	require.Empty(t, Topic(9))
}
