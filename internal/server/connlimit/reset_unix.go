//go:build unix

package connlimit

import (
	"net"
	"syscall"
)

// isReset reports whether the client has reset the connection, or we have closed it. Data that has arrived before a reset
// can still be read.
func isReset(socket net.Conn) bool {
	file, ok := socket.(syscall.Conn)
	if !ok {
		return false
	}
	raw, err := file.SyscallConn()
	if err != nil {
		return true
	}

	hasPeer := false
	_ = raw.Control(func(fd uintptr) { // doesn't run if we have closed the socket
		_, err := syscall.Getpeername(int(fd))
		hasPeer = err == nil
	})
	return !hasPeer
}
