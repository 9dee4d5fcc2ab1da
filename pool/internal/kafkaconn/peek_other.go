//go:build !unix

package kafkaconn

import "net"

// peeker is a stub for platforms that can't peek at a socket. peek_unix.go has the real implementation.
type peeker struct{}

func (*peeker) init(net.Conn) {}

func (*peeker) quiet() (quiet, ok bool) { return false, false }
