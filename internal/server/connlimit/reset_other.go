//go:build !unix

package connlimit

import "net"

func isReset(net.Conn) bool { return false }
