// Package sequences checks that a fault leaves nothing behind that harms later lookups. From a seed, it draws a setup and
// two to eight events, and runs the real service against stub brokers in simulated time. Package singlefault tries each
// fault alone.
//
//	sequences_test.go   chooses the seeds
//	setup_test.go       what is fixed for a seed
//	events_test.go      what can happen
//	cluster_test.go     a simulated cluster and its controller
//	machine_test.go     one simulated broker
//	network_test.go     where the addresses lead, and the connections
//	world_test.go       the clusters and the network together, and their history
//	process_test.go     one coordsvc process, and the results of its calls
//	trial_test.go       runs one seed
//	slow_start_test.go  a new process with slow logins and short deadlines
//	situation_test.go   what a process can reach at the end
//	properties_test.go  what is checked
//	limits_test.go      the exceptions, where no client can do better
//
// # What is checked
//
//   - A minute after the last event, the running service answers at least as well as a new one. It fails, warns or is
//     unready only if the cause is still there. It may know more than a new one, and with discovery it stays with its own
//     cluster while that responds.
//   - No first lookup of a new process names an old coordinator if one of its connections has shown that the broker is
//     behind. With KRaft and discovery, none does if a healthy broker is advertised and can be reached. A new process
//     starts after each event.
//   - With slow logins and a short deadline, a first lookup fails rather than name an old coordinator, if its broker stood
//     far below an offset that another had reported. It doesn't fail without that evidence, and neither do later lookups.
//   - While a healthy broker of the only cluster can be reached, no lookup fails for good. A broker whose offset grows is
//     never called outdated, not even briefly.
//
// # Trying more
//
// "go test" runs 300 seeds, and "make test-full-size" runs 5,000.
//
//	go test ./internal/testkit/sequences -seed=17 -v             one seed, with the log of the running service
//	go test ./internal/testkit/sequences -first=5001 -seeds=500  other seeds
//	go test ./internal/testkit/sequences -brokers=50             a larger cluster
//
// A seed doesn't determine goroutine scheduling or the pool's jitter, so repeat a failed seed with -count.
package sequences
