//go:build !unix

package openfiles

import "math"

// Limit returns math.MaxInt32, because this system has no limit on file descriptors.
func Limit() int64 { return math.MaxInt32 }
