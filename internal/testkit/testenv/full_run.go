package testenv

import (
	"os"
	"slices"
	"testing"
)

// InFullRun reports whether the test runs under "make test-all" or one of its parts.
func InFullRun() bool { return os.Getenv("FULL_RUN") != "" }

// RequireFullRun leaves the test to "make test-all". Call it first in a test that is slow, or that can fail on a slow
// machine because it relies on real time.
func RequireFullRun(tb testing.TB) {
	tb.Helper()
	if !InFullRun() {
		tb.Skip("make test-all runs this test (FULL_RUN=1)")
	}
}

// Size chooses how much work a test does. It returns quick by default, to keep "go test" fast, and full under
// "make test-full-size".
func Size[T any](quick, full T) T {
	if os.Getenv("FULL_SIZE") != "" {
		return full
	}

	return quick
}

// Sample returns all cases in the full run, and otherwise every nth of them, beginning with the first.
func Sample[T any](cases []T, n int) (sample []T) {
	if InFullRun() {
		return cases
	}
	for chunk := range slices.Chunk(cases, n) {
		sample = append(sample, chunk[0])
	}
	return sample
}
