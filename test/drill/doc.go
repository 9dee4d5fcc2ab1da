// Package drill checks that coordsvc's answers are true during an outage. From a seed, it picks a random "state": a
// cluster configuration with faults. It builds that state on real Kafka, and compares coordsvc's answers with what an
// ordinary Kafka client can do. The drill calls this client the "witness" (package inspect uses that word for something
// else). The package has only tests. Run it with "make drill".
//
// # Running the drill
//
// "make drill" takes several variables. SEED is the first seed. STATES is how many cluster states to check, one per seed.
// MINUTES is an approximate limit on the running time. SEEDS=7,12 runs only the seeds 7 and 12. CLUSTERS=2 runs two
// clusters side by side, and DRILL_PROGRAM=/path/to/coordsvc tests another build. If the drill finds a wrong answer or
// can't build a state, it fails and keeps the logs. "make test-kafka" runs a few fixed seeds.
//
// Some seeds cause a transient fault, such as a quick restart of a broker. A badly timed fault tests nothing and doesn't
// count, as the last section explains. REPEATS sets how many faults must count. For example, "make drill SEEDS=24
// REPEATS=20" runs seed number 24, which then restarts a broker at least 20 times. This table gives a seed for each
// transient fault and Kafka version:
//
//	fault                               4.4.0  3.9.2  2.8.2 (ZooKeeper)
//	kill -9 and an immediate restart    24     4      14
//	a pause until the session expires   18     28     8
//
// # States
//
// A state is one scenario of the drill. Its seed selects a Kafka version, replication factors, values of
// min.insync.replicas and faults. When the drill prints a state, it names the brokers A, B and C. A is the active
// controller, or broker 1 if the controller is dedicated.
//
// Out of ten seeds:
//
//   - In two seeds, there is a random outage, such as a dead broker, a failed disk or a lost quorum. Two faults may
//     happen together.
//   - In two seeds, one broker has a fault, and coordsvc is told to ignore that broker. The topics are meant to survive
//     the stop of a second broker.
//   - In one seed, the only dedicated controller is killed, alone or with a broker.
//   - In one seed, a broker's request handlers are blocked. The service's metrics must reveal the fault within a minute.
//   - In one seed, a broker answers OffsetFetch late, often while another broker is dead.
//   - In one seed, a broker is kept busy loading its logs.
//   - In two seeds, Kafka stays healthy. The drill either creates and reassigns topics, or disturbs coordsvc's
//     connections. It may slow them down, reset them, drop them silently, or lose or delay responses.
//
// For six out of sixty seeds, the drill injects a transient fault instead. It kills a broker and restarts it at once, or
// pauses the broker until Kafka drops it. One of the broker's replicas then stays out of sync for a while. The drill polls
// ok-to-stop and is-whole the whole time. It also starts a few extra calls before the fault, and stalls them until the
// broker has returned. Those calls show whether coordsvc answers from an outdated ISR.
//
// After the drill has repaired the faults, coordsvc must recover within two minutes. After a fault that leaves Kafka
// healthy, such as a slow link, the limit is one minute.
//
// # Wrong answers
//
// coordsvc's answers can be judged only if the cluster doesn't change meanwhile. So the drill's own Kafka
// client tests the cluster before and after the queries. If the results are the same, any answer that breaks
// one of these rules fails the drill:
//
//   - A coordinator must lead the key's partition, or the lookup must have a warning.
//   - If coordsvc calls the cluster healthy, every broker must be up and every replica in sync. Every write must work.
//   - The drill stops one broker that got SAFE. Writes that worked before must still work, and no record may be lost.
//   - If coordsvc says that commits or writes fail, now or after a stop, they must fail for the drill's own client.
//   - If coordsvc calls a broker down, the broker's process must have exited. A hung broker also counts, once Kafka has
//     dropped it. So does a cut-off or starting broker, if coordsvc can't tell that it is running. All commands must name
//     the same down brokers.
//   - If coordsvc says that a broker is starting, the broker must be loading its logs.
//   - The first step of coordsvc's advice must do no harm, and must be able to help. If possible, the drill takes that step.
//   - If a metric would fire an alert about Kafka, Kafka must really have that fault.
//   - Even while Kafka is healthy, coordsvc may answer UNKNOWN, return an error or advise against a stop. But it must then
//     name a problem of its own, such as a slow link. A single cut connection is no excuse, because coordsvc must retry.
//
// Transient faults have a rule of their own. The drill watches a partition with two replicas, and restarts or pauses the
// follower, which leaves only the leader in the ISR. While the two unaffected brokers report that ISR, coordsvc must
// neither call the leader safe to stop nor call the cluster healthy. coordsvc gets a grace period of one second, because
// the ISR may shrink while an answer is on its way.
//
// With unlucky timing, a transient fault tests nothing. For example, the follower may catch up before the stalled calls
// end. SAFE is then a correct answer. So a repetition counts toward REPEATS only if both of these hold:
//   - ok-to-stop and is-whole answered SAFE and "healthy" before the fault, and again after the repair.
//   - When each stalled call ended, the leader had been alone in the ISR for at least one second.
package drill
