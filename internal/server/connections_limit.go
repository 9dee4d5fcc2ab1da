package server

import (
	"math"
	"runtime/debug"

	"github.com/coordsvc/coordsvc/internal/openfiles"
)

const (
	// memoryPerConnection is how many bytes of the process's memory limit allow one connection. The most expensive idle
	// connection is a gRPC channel with TLS and a health stream. BenchmarkMemoryOfLeakedConnections reports the real peak.
	memoryPerConnection = 75 << 10

	// largeRequestBytes is the request size above which a connection with TLS counts twice. crypto/tls and HTTP/2 grow
	// their buffers for such a request, and keep them until the connection closes.
	largeRequestBytes = 4 << 10

	// reservedFiles is how many file descriptors callers normally leave for the pool and for everything else.
	reservedFiles = 1024

	// minConnections keeps the service usable under limits that are absurdly low.
	minConnections = 8

	connectionLimitAdvice = "raise the memory limit or the limit of open files (ulimit -Hn)"
)

// connectionLimit returns how many connections all ports together may have. It asks the runtime for the memory limit,
// because in a container, coordsvc sets that limit itself.
func (c Config) connectionLimit() int {
	if c.maxConnections != 0 {
		return c.maxConnections
	}
	return chooseConnectionLimit(debug.SetMemoryLimit(-1), openfiles.Limit())
}

// chooseConnectionLimit returns the limit on connections for a process that may use the given bytes and file descriptors.
func chooseConnectionLimit(memory, files int64) int {
	if memory == math.MaxInt64 {
		memory = 2 * defaultMemory // the limit from which chooseMemory would derive the same default
	}

	// Callers always get between a quarter and three quarters of the descriptors. With 1,024, that leaves 768, and a pool
	// for 150 brokers needs up to 600.
	forCallers := max(files-reservedFiles, files/4)
	forCallers = min(forCallers, files-files/4)

	return int(max(minConnections, min(memory/memoryPerConnection, forCallers)))
}
