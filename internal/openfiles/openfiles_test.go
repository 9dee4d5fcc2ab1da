package openfiles

import (
	"context"
	"errors"
	"net"
	"os"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestFileDescriptorShortageIsDetectedInDialAndDNSErrors(t *testing.T) {
	for errno, want := range map[syscall.Errno]error{
		syscall.EMFILE:       errProcess,
		syscall.ENFILE:       errMachine,
		syscall.ECONNREFUSED: nil,
	} {
		dialErr := &net.OpError{Op: "dial", Net: "udp", Err: os.NewSyscallError("socket", errno)}
		require.Equal(t, want, Shortage(dialErr))

		resolver := &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) { return nil, dialErr }}
		_, queryErr := resolver.LookupHost(t.Context(), "kafka.example.")
		require.Error(t, queryErr)
		require.Equal(t, want, Shortage(queryErr), queryErr)
	}

	require.NoError(t, Shortage(nil))
	require.NoError(t, Shortage(errors.New("the broker says: too many open files")))
}
