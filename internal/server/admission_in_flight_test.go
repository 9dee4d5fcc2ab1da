package server

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// All calls share one lock here, so refused calls would pile up behind it if each of them built its own error.
func TestCallsBeyondTheLimitShareOneError(t *testing.T) {
	calls := newInFlight(1)
	require.NoError(t, calls.enter())

	first := calls.enter()
	require.Equal(t, "OVERLOADED", reasonOf(first))
	require.Same(t, first, calls.enter())

	calls.leave()
	require.NoError(t, calls.enter())
}
