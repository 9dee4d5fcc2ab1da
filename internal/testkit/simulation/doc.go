// Package simulation plays the real pool and the real Finder against simulated
// brokers, thousands of times, each time otherwise; as FoundationDB and TigerBeetle
// test themselves. Network and brokers are in this process, time is simulated
// (testing/synctest), and a seed decides what happens:
//
//	plan_test.go        what a seed decides: cluster, faults, settings, callers
//	truth_test.go       who coordinated which key at which moment
//	broker_test.go      brokers that answer the truth, late and wrong as planned
//	link_test.go        the client's end of connections; watches how they are used
//	caller_test.go      callers; judges each answer
//	world_test.go       one run of a plan; watches the bounds
//	simulation_test.go  the seeds
//
// # What is played
//
// One to five brokers of any generation: FindCoordinator v0 to v6, ApiVersions that
// is refused in three shapes, reset, closed on, never answered; one in a while
// without FindCoordinator. Metadata names all that are up, or addresses that refuse
// or swallow dials, or none. Brokers go down, fall off the network, pause, are slow,
// silent, cut connections, end one side of them, answer in pieces, twice, in part,
// with a wrong correlation id, rows missing, extra or in another order, code 0
// without a node, code 15 or 14, other protocols and random bytes. Leaders move.
// Callers of all key types come alone and in crowds, with one key or thousands,
// popular ones, refused ones, ones that fail the whole batch; they wait for 1 ms to
// 25 s, or leave before. Limits are drawn far below the defaults too.
//
// # What must hold
//
//   - A call returns by its deadline, or when its caller leaves; results are in order,
//     one a key, alike for duplicates, and do not change afterwards.
//   - A coordinator that is named led the key's partition at some moment between
//     question and answer. Independently of that record, each answer carries a mark of
//     the request that it came from: that was written after the caller asked, was for
//     this key, and was not sent with another correlation id.
//   - A call that ends before its deadline failed for a reason that no retry helps:
//     what a broker said of the key, or that no broker is able; never while a broker is
//     well. A call succeeds if one able broker among the bootstrap addresses was well
//     for the last seconds before the deadline (as many as all timeouts take that may
//     run until then, see plan.recovery), or all brokers were since long before it. The
//     load is taken into account.
//   - On a connection nothing is written after a failed read, nor while an answer is
//     owed that was given up; correlation ids rise; no more requests are ahead than the window.
//   - A broker is sent what it offers; no key twice in a request; no chunk too large.
//   - Connections to a broker, callers that wait, dials within a second stay within
//     their bounds. Without callers nothing stays in use. After Close nothing is left:
//     connections, counts, goroutines (synctest and goleak see to these).
//
// # Replay
//
//	go test ./internal/testkit/simulation                                  100 seeds
//	go test ./internal/testkit/simulation -simulation.seeds=2000           as CI does
//	go test ./internal/testkit/simulation -run TestSimulation -seed=N -v   one, and what happens
//	... -seed=N -simulation.repeat=100                             the same a hundred times
//
// A seed fixes the plan, and for each broker what befalls its nth connection's mth
// request. It does not fix in which order goroutines run that are ready at the same
// simulated moment, nor the pool's and the Finder's jitter, so which request is the
// mth may differ between replays. A violation that a plan provokes by itself comes
// back at once; one that needs an unlucky order may want -simulation.repeat.
//
// # Whether it can fail
//
// Each of these was broken on purpose, one at a time, and the seeds 1, 2, 3... played,
// up to 500. The number is the first that failed; it may differ a little each time.
//
//	  2  a caller joins a batch that is written
//	  2  a connection goes back to the pool after an answer was given up on it
//	  7  rows are matched by position
//	 14  correlation ids are not checked
//	  3  results are written for callers that have left
//	  1  a retriable outcome is final
//	  4  code 0 with node -1 is a coordinator
//	  4  v0 to v3 answers are given to the next key
//	  2  answers are kept for a second
//	  1  transactional ids are asked for as groups
//	  2  the version is the highest of ours, not of both
//	 21  the pipeline window is not kept
//	  1  a broker may have one connection more
//	  1  a lease is not released where the exchange fails
//	 35  a connection that is granted in the moment of giving up is dropped
//	  2  Find returns 300 ms late
//	  1  a goroutine of a batch outlives Close
//	  5  no pause after a failed dial (the watchdog's case: it spins)
//	  5  keys beyond the chunk lose their turn (the same)
//	  1  a reset does not count the idle connections out (the same: a deadlock)
//	 23  nonsense of one broker is final
//	431  a broker that closes for a while is taken for one of before 0.10
//	  -  a refresh is due at every connection while refreshes fail (291 and 734 of
//	     earlier plans; a test of its own in the pool)
//	  -  UNSUPPORTED while the able broker is away (366 of earlier plans; the same)
//	  -  silent brokers are not avoided
//	  -  an exchange may take all the time that its callers have
//
// The last two cost time, not answers, and what is promised of time here is too wide to
// notice: tests of pool and service measure them.
//
// And it found, in the code as it was before:
//
//   - Nonsense that one broker sent in the middle of a connection was final for the
//     keys of the batch, while other brokers were well.
//   - A broker that closed on ApiVersions for a moment was taken for one without it for
//     ten minutes (so TRANSACTION and SHARE were unsupported), though it had answered
//     before.
//   - UNSUPPORTED_KEY_TYPE, which no caller retries, while the one able broker was
//     restarting or being dialled.
//   - A broker that negotiated and then failed Metadata was dialled 400 times a second:
//     each connection made the failing refresh due at once, and so did each failed
//     lookup.
//   - A broker that was away when the first view was taken was used half a minute after
//     its return, while keys timed out for want of connections.
//   - Of bootstrap addresses that serve, since the advertised cannot be reached, one that
//     had failed was not dialled again while another served.
//   - NOT_A_KAFKA_BROKER, which no caller retries, for nonsense of long ago, while the
//     broker was being dialled.
package simulation
