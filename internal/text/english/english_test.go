package english

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestNumbersPluralsAndListsAreFormattedInEnglish(t *testing.T) {
	for want, got := range map[string]string{
		"0": Number(0), "999": Number(999), "1,000": Number(1000), "12,345": Number(12345), "1,234,567": Number(1234567),
		"0 groups": Count(0, "group"), "1 group": Count(1, "group"), "1,012 groups": Count(1012, "group"),
		"broker 2": Brokers([]int32{2}), "brokers 1, 2 and 3": Brokers([]int32{1, 2, 3}), "a or b": Or([]string{"a", "b"}),
		"a, b and 1,000 more": Some([]string{"a", "b", "c"}, 2, 1002), "a and b": Some([]string{"a", "b"}, 2, 2),
		"broker 1 and controllers 8 and 9": Nodes([]int32{1, 8, 9}, []int32{8, 9}), "controller 9": Nodes([]int32{9}, []int32{9}),
		"": Capitalized(""), "Über": Capitalized("über"), "__topic": Capitalized("__topic"),
		"kafka.brokers is empty": Capitalized("kafka.brokers is empty"), "Kafka lists it": Capitalized("kafka lists it"),
	} {
		require.Equal(t, want, got)
	}
}
