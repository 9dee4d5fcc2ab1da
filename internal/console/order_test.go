package console

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestBrokersSortByTheNumbersInVersionsAndRacks(t *testing.T) {
	for column, want := range map[string][]string{
		"release": {"", "before 0.10", "0.10.2", "0.11", "2.8", "3.3 or 3.4", "3.9", "3.10", "4.4+", "10.0"},
		"rack":    {"", "a", "rack-2", "rack-9", "rack-10", "use1-az2"},
	} {
		got := slices.Clone(want)
		slices.Reverse(got)
		slices.SortFunc(got, func(a, b string) int {
			return brokerOrders[column].compare(&brokerRow{Release: a, Rack: a}, &brokerRow{Release: b, Rack: b})
		})
		require.Equal(t, want, got, column)
	}
}
