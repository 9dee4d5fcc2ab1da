// Package reads lets concurrent calls share a read from Kafka, and limits the memory of the responses.
//
// A shared read fetches something from Kafka once, and gives the result to all calls that are waiting for it. Each shared
// read has an [Account], which tracks how much memory its responses are using. Each call has an Account too, except for
// plain coordinator lookups, ListBrokers and ListClusters.
//
//	shared.go  shared reads, and the limit on how many large results are in memory
//	memory.go  the memory limit for all responses, and the accounts
//	held.go    the part of that memory that one call holds
//
// The package singleflight does not fit here, because it lets a call join a request that is already in flight. In
// coordsvc, a call may use only responses to requests that were sent after it began (docs/adr/0001-no-cache.md).
package reads
