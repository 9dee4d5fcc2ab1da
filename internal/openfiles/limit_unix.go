//go:build unix

package openfiles

import (
	"math"
	"syscall"
)

// Limit returns how many file descriptors the process may open, or math.MaxInt32 if it has no known limit.
func Limit() int64 {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		return math.MaxInt32
	}
	return int64(min(limit.Cur, math.MaxInt32))
}
