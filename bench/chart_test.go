package main

import (
	"fmt"
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestLargeClustersAreMeasuredWithTheMemoryLimitOfTheChart(t *testing.T) {
	mib, err := chartMemoryLimit()
	require.NoError(t, err)
	values, err := os.ReadFile(chartValues)
	require.NoError(t, err)
	require.Contains(t, string(values), fmt.Sprintf("  limits:\n    memory: %dMi\n", mib))

	require.Equal(t, 900<<20, heapLimit(1000))
	require.Equal(t, 224<<20, heapLimit(256))
}
