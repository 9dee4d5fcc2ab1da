// Package reads lets concurrent calls share a read from Kafka, and limits the memory of the responses.
//
// A shared read fetches something from Kafka once, and gives the result to all calls that are waiting for it. An account
// tracks how much memory the responses of one call or one shared read are using.
//
//	shared.go  shared reads, and the limit on how many large results are in memory
//	memory.go  the memory limit for all responses, and the accounts
//	held.go    the part of that memory that one call holds
//
// The package singleflight does not fit here, because it lets a call join a request that is already in flight. In
// coordsvc, no call may get a result that was requested before the call began (docs/adr/0001-no-cache.md).
package reads
