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

// Alone, the call may get its large response first, and then everything fits.
func TestRefusalIsFinalOnlyIfNoOtherCallCausedIt(t *testing.T) {
	for _, tc := range []struct {
		others, more int64
		isFinal      bool
	}{{0, 75, true}, {30, 75, false}, {30, 81, true}} {
		m := NewMemory(80)
		require.Nil(t, m.NewAccount().take(t.Context(), tc.others, 0))

		ctx, end := m.BeginCall(t.Context())
		require.NoError(t, Reserve(ctx, 10))
		require.Error(t, Reserve(ctx, tc.more))

		refusal := end()
		require.Equal(t, tc.isFinal, refusal.Need > refusal.Max, tc)
	}
}
