// Package reads lets concurrent calls share a read from Kafka, and limits the memory of the responses.
//
//	shared.go  concurrent calls share one read, and few large results are in memory
//	memory.go  the memory of all responses
//	held.go    the part of that memory that one call holds
//
// The package singleflight does not fit here, because it lets a call join a request that is in flight.
// No call may get a result that was requested before the call began (docs/adr/0001-no-cache.md).
package reads
