//go:build unix

package openfiles

import (
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestLimitIsTheSoftLimitOfTheProcess(t *testing.T) {
	var before syscall.Rlimit
	require.NoError(t, syscall.Getrlimit(syscall.RLIMIT_NOFILE, &before))
	require.NoError(t, syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Cur: 200, Max: before.Max}))
	t.Cleanup(func() { require.NoError(t, syscall.Setrlimit(syscall.RLIMIT_NOFILE, &before)) })

	require.EqualValues(t, 200, Limit())
}
