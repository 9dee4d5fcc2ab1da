package service_test

import (
	"runtime/debug"
	"testing"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) {
	debug.SetGCPercent(400) // with a heap this small, the default spends a third of the time on collections
	goleak.VerifyTestMain(m)
}
