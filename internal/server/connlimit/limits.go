package connlimit

import (
	"math"
	"runtime/debug"

	"github.com/coordsvc/coordsvc/internal/openfiles"
)

const (
	// AssumedMemory stands in for the memory limit of a process that has none, in bytes.
	AssumedMemory = 2 << 30

	// memoryPerConnection is how many bytes of the process's memory limit allow one connection. The most expensive idle
	// connection is a gRPC channel with TLS and a health stream. BenchmarkMemoryOfLeakedConnections reports the real peak.
	memoryPerConnection = 75 << 10

	// memoryPerFleetConnection is the same figure for a fleet of hosts that have few connections each, and don't use TLS. It
	// leaves less memory for large calls, which is better than refusing callers that have done nothing wrong.
	memoryPerFleetConnection = 50 << 10

	// largeRequestBytes is the size of a request over TLS, or of HTTP/2 headers, above which a connection counts twice.
	// crypto/tls and HTTP/2 grow their buffers for such a request, and keep them until the connection closes.
	largeRequestBytes = 4 << 10

	// longHeaderBytes is the size of a URL or of headers whose buffers take as much memory as another connection.
	longHeaderBytes = 16 << 10

	// reservedFiles is how many file descriptors callers normally leave for the pool and for everything else.
	reservedFiles = 1024

	// minConnections keeps the service usable under limits that are absurdly low.
	minConnections = 8

	connectionLimitAdvice = "raise the memory limit or the limit of open files (ulimit -Hn)"
)

// Limits returns the two limits of a [Limiter]. It asks the runtime for the memory limit, because in a container, coordsvc
// sets that limit itself.
func Limits(hasTLS bool) (limit, fleetLimit int) {
	memory := debug.SetMemoryLimit(-1)
	limit = chooseConnectionLimit(memory, openfiles.Limit(), memoryPerConnection)
	if hasTLS {
		return limit, limit
	}
	return limit, chooseConnectionLimit(memory, openfiles.Limit(), memoryPerFleetConnection)
}

// chooseConnectionLimit returns the limit on connections for a process that may use the given bytes and file descriptors.
func chooseConnectionLimit(memory, files, bytesEach int64) int {
	if memory == math.MaxInt64 {
		memory = AssumedMemory
	}

	// Callers always get between a quarter and three quarters of the descriptors. With 1,024, that leaves 768, and a pool
	// for 150 brokers needs up to 600.
	forCallers := max(files-reservedFiles, files/4)
	forCallers = min(forCallers, files-files/4)

	return int(max(minConnections, min(memory/bytesEach, forCallers)))
}
