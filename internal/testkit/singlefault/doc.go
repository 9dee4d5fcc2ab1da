// Package singlefault checks that lookups survive each fault of a single broker, on each route from coordsvc to the
// cluster, within the limits that the manual names. It runs the real service against stub brokers in simulated time.
// Package routes has the routes.
//
//	faults_test.go       what can happen to a broker
//	limits_test.go       the exceptions, each with the sentence of the manual that admits it
//	cluster_test.go      the simulated cluster, which knows the true coordinators
//	machine_test.go      one simulated broker
//	trial_test.go        runs one cell, and checks each call
//	singlefault_test.go  chooses the cells
//
// A cell is one combination of a route, a fault, the faulty broker, a Kafka version and a load. Faults that outdate a
// broker's metadata also run in an early variant, one second after the service has started. "go test" runs a sample of the
// cells, and "make test-full-size" runs them all.
//
// # What is checked
//
//   - No lookup fails.
//   - From 30 seconds after a fault has begun or ended, a result names the true coordinator.
//   - From 30 seconds after a fault has ended, no result has a warning, and the service sends about as many requests and
//     opens about as many connections as before the fault.
//
// # Trying more
//
//	go test ./internal/testkit/singlefault -seed=2        another sample
//	go test ./internal/testkit/singlefault -brokers=150   a larger cluster
//
// The seed also determines each cell's cluster size, round-trip times and use of SASL. It doesn't determine goroutine
// scheduling or the pool's jitter, so repeat a failed cell with -run and -count.
package singlefault
