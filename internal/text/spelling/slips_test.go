package spelling

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSlips(t *testing.T) {
	const tooMany = -1
	for pair, want := range map[[2]string]int{
		{"ordres", "orders"}: 1, {"order", "orders"}: 1, {"Orders ", "orders"}: 0, {"\u200borders", "orders"}: 0, {"billing_daily", "billing-daily"}: 0,
		{"biling-dialy", "billing-daily"}: 2, {"A", "a"}: 0,
		{"ordres", "offers"}: tooMany, {"a", "b"}: tooMany, {"billing-daily", "billing-mailer"}: tooMany, {"orders", "orders-service"}: tooMany,
	} {
		got, ok := NewTyped(pair[0]).Slips(pair[1])
		if !ok {
			got = tooMany
		}
		require.Equal(t, want, got, pair)
	}
}
