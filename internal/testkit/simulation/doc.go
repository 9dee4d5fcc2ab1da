// Package simulation tests the real pool and the real Finder against simulated brokers in thousands of random
// scenarios, in the style of FoundationDB and TigerBeetle. The network and the brokers run in this process, time is
// simulated with testing/synctest, and a seed determines each scenario, which is called a plan.
//
//	plan_test.go        generates a plan: the cluster, faults, settings and calls
//	truth_test.go       records which broker coordinates each key at each moment
//	broker_test.go      simulates the brokers and their faults
//	link_test.go        checks how the pool uses its connections
//	caller_test.go      makes the calls and checks each result
//	world_test.go       runs one plan and checks the pool's limits
//	simulation_test.go  runs a plan for each seed
//
// # What is simulated
//
//   - A cluster has one to five brokers, with FindCoordinator v0 to v6, or occasionally without FindCoordinator. A
//     broker may reject ApiVersions in one of three formats, drop the connection, or never respond.
//   - Metadata lists the brokers that are up, or addresses where dials are refused or hang, or no brokers at all.
//   - Partition leaders change. Brokers go down, become unreachable, pause, slow down, drop requests, and reset or
//     half-close connections.
//   - Responses arrive in pieces, twice, truncated, or with a wrong correlation ID. Keys are missing, added or
//     reordered. Results have neither an error nor a node, or fail with COORDINATOR_NOT_AVAILABLE or
//     COORDINATOR_LOAD_IN_PROGRESS. Brokers also send other protocols and random bytes.
//   - Calls for all key types arrive alone and in bursts, with one key or thousands. Some keys are popular, some are
//     denied, and some fail their whole batch. Timeouts range from 1 ms to 25 s, and some callers cancel early.
//     Every caller overwrites its keys and results as soon as Find returns.
//   - The limits of the pool and the Finder vary, and are often far below the defaults.
//
// # What is checked
//
//   - A call returns by its deadline, or as soon as it is canceled. It has one result per key, in order. Duplicate keys
//     get the same result, and results don't change after the call returns.
//   - A returned coordinator was the leader of the key's partition at some moment during the call.
//   - Brokers encode the request and the key in each result's host name or error message. That request was written
//     after the call started, was for this key (see world.keyFingerprint for exceptions), and got the right
//     correlation ID back.
//   - A lookup fails before its deadline only if a retry can't help: either a broker rejected the key, or no healthy
//     bootstrap broker supports the lookup.
//   - A lookup succeeds if a bootstrap broker that supports its key type was healthy for plan.recovery before the
//     deadline, or if all brokers have been healthy since that long before the call. The lookup may still fail if the
//     brokers are overloaded or the partition has no leader.
//   - The pool writes nothing to a connection after a failed read, or while an abandoned response is outstanding.
//     Correlation IDs increase, and the requests in flight never exceed the pipeline window.
//   - A FindCoordinator request has a version that the broker supports, no duplicate key, and at most ChunkKeys keys.
//   - Connections per broker, waiting callers and dials per second stay within their limits. No connection stays in use
//     once the callers are gone.
//   - After Close, no connection is open and the pool's gauges are zero. synctest and goleak detect leaked goroutines.
//
// The simulation doesn't notice bugs that only cost time, such as failing to avoid a silent broker, because its time
// limits are generous. The tests of packages pool and service measure such delays.
//
// # Running and replaying seeds
//
//	go test ./internal/testkit/simulation                                 runs 100 seeds
//	go test ./internal/testkit/simulation -simulation.seeds=2000          runs as many seeds as CI
//	go test ./internal/testkit/simulation -run TestSimulation -seed=N -v  runs one seed and logs its events
//	go test ./internal/testkit/simulation -seed=N -simulation.repeat=100  runs one seed 100 times
//
// A seed determines the plan, including which requests fail, by their position on each connection. It doesn't determine
// goroutine scheduling or the jitter of the pool and the Finder, so a replay may send the requests in a different
// order. A failure that depends only on the plan reproduces at once. If it also depends on the order, use
// -simulation.repeat.
package simulation
