package testenv

import (
	"os"
	"testing"
)

// isFullRun is true under "make test-all" and its parts. The variable is read before init removes it from the
// environment, where coordsvc would reject it as an unknown setting.
var isFullRun = os.Getenv("COORDSVC_TEST_ALL") != ""

// RequireFullRun leaves the test to "make test-all". Call it first in a test that is slow, or that can fail on a slow
// machine because it relies on real time.
func RequireFullRun(tb testing.TB) {
	tb.Helper()
	if !isFullRun {
		tb.Skip("make test-all runs this test (COORDSVC_TEST_ALL=1)")
	}
}

// Size chooses how much work a test does. It returns quick by default, to keep "go test" fast, and full under
// "make test-all".
func Size[T any](quick, full T) T {
	if isFullRun {
		return full
	}

	return quick
}
