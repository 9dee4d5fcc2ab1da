package reads

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestBurstOfCallsLeavesMemoryForTheirResponses(t *testing.T) {
	m := NewMemory(80)
	admitted := 0
	for range 10 {
		ctx, end := m.BeginCall(t.Context())
		t.Cleanup(func() { _ = end() })
		if Reserve(ctx, 10) == nil {
			admitted++
		}
	}
	require.Equal(t, 7, admitted)
}

func TestSingleCallMayReserveAllMemory(t *testing.T) {
	m := NewMemory(80)
	for range 2 {
		ctx, end := m.BeginCall(t.Context())
		require.NoError(t, Reserve(ctx, 80))
		require.Nil(t, end())
	}
}
