// Package service implements the RPCs, in the files rpc_*.go. The other files are the Finder,
// which looks up keys, and reasons.go with the error contract. internal/inspect reads the
// partitions behind the keys, and internal/verdict decides whether brokers may stop.
//
// The path of a key from [Finder.Find] to its result:
//
//  1. Find makes a lookup for each key. If two calls want the same key at the same time, the
//     second joins the lookup of the first, unless that was sent already (pending.go).
//  2. The first pending key starts a batch. If the Finder is busy, the batch waits up to
//     0.5 ms for more keys.
//  3. The batch waits for a connection, and only then takes keys. From here on no call can
//     join them, so no result is older than its call (batch.go).
//  4. The broker answers, and each row of the response is matched to its key (response.go).
//  5. Find returns when all of its keys have a final result, or at its deadline. retry.go has
//     the table of what is final.
//  6. Every other key becomes pending again, and avoids the brokers that it has tried.
//  7. If a broker is slow, the keys go to another one, too: after at most 1 s if it is silent,
//     else after half of the call's time. The first final result counts (hedge.go).
//  8. Keys whose requests were lost twice in a row are looked up apart, to find the one to
//     blame (isolate.go).
//
// A call with 200 or more groups or transactional ids takes this path with a few keys of each
// partition. If the brokers have no authorizer, the other keys get the result of their
// partition (by_partition.go).
//
// The files of the Finder import neither gRPC nor protobuf. A linter rule checks this.
package service
