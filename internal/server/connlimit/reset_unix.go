//go:build unix

package connlimit

import (
	"net"
	"syscall"
)

// isReset reports whether the client has reset the connection. Data that has arrived before can still be read.
func isReset(socket net.Conn) bool {
	file, ok := socket.(syscall.Conn)
	if !ok {
		return false
	}
	raw, err := file.SyscallConn()
	if err == nil {
		_ = raw.Control(func(fd uintptr) { _, err = syscall.Getpeername(int(fd)) }) // fails only if we have closed the socket
	}
	return err != nil
}
