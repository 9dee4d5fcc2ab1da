//go:build unix

package kafkaconn

import (
	"net"
	"syscall"
)

// peeker checks an idle connection without blocking or consuming any bytes. It detects the end of the stream, and
// unexpected bytes.
type peeker struct {
	raw    syscall.RawConn
	peek   func(fd uintptr) // created once, so that peeking allocates nothing
	usable bool             // the last peek found the connection open, with nothing to read
	byte   [1]byte
}

func (p *peeker) init(nc net.Conn) {
	sc, ok := nc.(syscall.Conn)
	if !ok {
		return
	}
	raw, err := sc.SyscallConn()
	if err != nil {
		return
	}
	p.raw = raw
	p.peek = func(fd uintptr) {
		_, _, err := syscall.Recvfrom(int(fd), p.byte[:], syscall.MSG_PEEK|syscall.MSG_DONTWAIT)
		// A healthy idle connection has nothing to read, so the peek should fail with EAGAIN. If it succeeds, the broker
		// has closed the connection or sent a late response.
		p.usable = err == syscall.EAGAIN || err == syscall.EINTR
	}
}

// quiet reports whether the connection is open and has nothing to read. ok is false if the socket can't be peeked at.
func (p *peeker) quiet() (quiet, ok bool) {
	if p.raw == nil {
		return false, false
	}
	if err := p.raw.Control(p.peek); err != nil {
		return false, true
	}
	return p.usable, true
}
