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
// Some seeds cause a transient fault, such as a quick restart of a broker. The fault can expose a wrong answer only if its
// timing is right, so the drill repeats it until the timing has been right REPEATS times. For example, "make drill
// SEEDS=24 REPEATS=20" runs only seed number 24, and restarts a broker at least 20 times. These seeds have a transient
// fault, by Kafka version:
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
//   - Two select a random outage, such as a dead broker, a failed disk or a lost quorum. Faults may come in pairs.
//   - Two select a fault in one broker, with topics that are meant to survive the stop of a second broker. The drill also
//     tells coordsvc to ignore the faulty broker.
//   - In one, the only dedicated controller is killed, alone or with a broker.
//   - In one, a broker's request handlers are blocked. The service's metrics must reveal the fault within a minute.
//   - In one, a broker answers OffsetFetch late, often while another broker is dead.
//   - In one, a broker is kept busy loading its logs.
//   - In two, Kafka stays healthy. The drill either creates and reassigns topics, or disturbs coordsvc's connections with a
//     slow link, lost or late responses, resets or silent drops.
//
// Six out of sixty seeds replace the scenario above with a transient fault: a broker is killed and restarted at once, or
// paused until its session expires. The drill keeps one of that broker's replicas out of sync for a while, and polls
// ok-to-stop and is-whole throughout. It also starts a few extra calls before the fault, and stalls them until the broker
// is back. Those calls show whether coordsvc answers from an outdated ISR.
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
//   - If coordsvc calls the cluster healthy, every broker must be up, every replica in sync, and every write must work.
//   - After SAFE, the drill stops the broker. Writes must still work, and no record may be lost.
//   - If coordsvc says that commits or writes fail, now or after a stop, they must fail for the drill's own client.
//   - A broker reported as down must have exited, or be hung and dropped by Kafka. All commands must name the same brokers.
//   - A broker reported as starting must be loading its logs.
//   - The first step of coordsvc's advice must do no harm, and must be able to help. If possible, the drill takes that step.
//   - If a metric would fire an alert about Kafka, Kafka must really have that fault.
//   - While Kafka is healthy, coordsvc needs a reason to answer UNKNOWN, return an error or advise against a stop. It must
//     name a problem of its own, such as a slow link. A single cut connection is no excuse, because coordsvc must retry.
//
// Transient faults have a rule of their own. The drill watches a partition with two replicas, and restarts or pauses the
// follower, which leaves only the leader in the ISR. While the two unaffected brokers report that ISR, coordsvc must
// neither call the leader safe to stop nor call the cluster healthy. coordsvc gets a grace period of one second, because
// the ISR may shrink while an answer is on its way.
//
// With unlucky timing, a transient fault tests nothing. So a repetition counts toward REPEATS only if both of these hold:
//   - ok-to-stop and is-whole answered SAFE and "healthy" before the fault, and again after the repair.
//   - The calls that the drill stalled on purpose all ended while the leader was alone in the ISR, after the grace period.
package drill
