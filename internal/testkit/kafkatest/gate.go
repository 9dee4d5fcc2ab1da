package kafkatest

import (
	"os"
	"slices"
	"testing"
)

// RequireReal skips the test unless KAFKATEST_REAL=1 is set and KAFKA_VERSIONS selects all the given Kafka versions.
// Call it first in every test that starts real Kafka.
//
// If Java or Maven is missing, the test is skipped too. With KAFKATEST_REQUIRED=1, which "make test-kafka" and CI set,
// a missing program fails the test instead.
func RequireReal(t testing.TB, versions ...string) {
	t.Helper()
	if os.Getenv("KAFKATEST_REAL") != "1" {
		t.Skip("starts real Kafka: run by make test-kafka (KAFKATEST_REAL=1)")
	}
	selected, err := Selected()
	if err != nil {
		t.Fatal(err)
	}
	for _, v := range versions {
		if !slices.Contains(selected, v) {
			t.Skipf("needs Kafka %s, which KAFKA_VERSIONS=%s leaves out", v, os.Getenv("KAFKA_VERSIONS"))
		}
	}
	err = Available()
	switch {
	case err == nil:
	case os.Getenv("KAFKATEST_REQUIRED") == "1":
		t.Fatal(err)
	default:
		t.Skip(err)
	}
}

// EachRelease runs the test function once for each Kafka version that KAFKA_VERSIONS selects, in a subtest named after
// the version.
func EachRelease(t *testing.T, test func(t *testing.T, version string)) {
	t.Helper()
	RequireReal(t)
	versions, err := Selected()
	if err != nil {
		t.Fatal(err)
	}
	for _, v := range versions {
		t.Run("kafka-"+v, func(t *testing.T) { test(t, v) })
	}
}
