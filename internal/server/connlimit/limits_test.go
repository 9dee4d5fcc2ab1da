package connlimit

import (
	"math"
	"runtime/debug"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestConnectionLimitFollowsMemoryAndFileDescriptors(t *testing.T) {
	const small = 224 << 20            // GOMEMLIMIT in a container with 256 MiB
	const chart = (512 << 20) * 9 / 10 // GOMEMLIMIT with the Helm chart's memory limit
	for _, c := range []struct {
		memory, files int64
		want          int
	}{
		{chart, 1 << 20, 6291},
		{small, 1 << 20, 3058},
		{small, 4096, 3058},
		{small, 2048, 1024},
		{small, 1024, 256},
		{small, 64, 16},
		{small, 16, 8},
		{math.MaxInt64, 20_000, 15_000},
		{math.MaxInt64, math.MaxInt32, 27_962},
	} {
		require.Equal(t, c.want, chooseConnectionLimit(c.memory, c.files, memoryPerConnection), "%+v", c)
	}
}

func TestOnlyAFleetWithoutTLSGetsTheHigherLimit(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(1500 << 10))
	for hasTLS, want := range map[bool]int{false: 30, true: 20} {
		limit, fleetLimit := Limits(hasTLS)

		require.Equal(t, 20, limit)
		require.Equal(t, want, fleetLimit)
	}
}
