// Package drill checks that the answers of coordsvc are true in an outage. It draws a state
// from a seed, builds it on real Kafka, and compares the answers with what a Kafka client,
// the witness, can do. It has only tests. Run it with "make drill".
//
// # Running the drill
//
// The drill starts at SEED, and stops after STATES seeds or about MINUTES minutes. "make drill SEEDS=7,12" repeats single
// states. CLUSTERS=2 runs two clusters side by side, and DRILL_PROGRAM=/path/to/coordsvc tests another build. If the drill
// finds a wrong answer or can't build a state, it fails and keeps the logs. "make test-kafka" runs a few fixed seeds.
//
// Timing matters in the states with a transient fault, so REPEATS sets how many faults each of them has. For example,
// "make drill SEEDS=24 REPEATS=20" restarts a broker 20 times. These seeds have such a fault:
//
//	fault                               4.4.0  3.9.2  2.8.2 (ZooKeeper)
//	kill -9 and an immediate restart    24     4      14
//	a pause until the session expires   18     28     8
//
// # States
//
// Each seed selects a Kafka version, replication factors, values of min.insync.replicas and faults. In the description
// of a state, A is the active controller (or broker 1, if the controller is dedicated), and B and C are the other brokers.
//
// Out of ten seeds:
//
//   - In two, Kafka has up to two faults, such as a dead broker, a failed disk or a lost quorum.
//   - In two, Kafka has a fault, but can usually spare a broker. The drill also asks with the faulty broker ignored.
//   - In one, the only dedicated controller is dead, alone or with a broker.
//   - In one, a broker's request handlers are stuck. The service must raise the alert within a minute.
//   - In one, a broker answers OffsetFetch late, often while another is dead.
//   - In one, a broker is still loading its logs.
//   - In two, Kafka is healthy, but coordsvc has a slow link, a lost or late response, or connections that are reset or
//     silently dropped. In some of these states, topics are being created and reassigned instead.
//
// Out of sixty seeds, six of the first two groups have a transient fault instead: on each Kafka version, one broker is
// killed and restarted at once, and one is paused until its session expires. The drill then keeps one of its replicas
// out of sync. Meanwhile, the drill polls ok-to-stop and is-whole, at the terminal and over REST, through proxies that
// refuse no dial. Four more calls begin before the fault, and wait for a ListGroups response until the broker is back.
//
// coordsvc must have recovered two minutes after the repair, or after one minute if Kafka was healthy.
//
// # Wrong answers
//
// The witness probes the cluster before and after the drill asks coordsvc. If both probes agree, a single wrong answer
// fails the drill:
//
//   - A coordinator must lead the key's partition, or the lookup must have a warning.
//   - In a healthy cluster, every broker is running, every replica is in sync, and every write works.
//   - After SAFE, the drill stops the broker. Writes must still work, and no record may be lost.
//   - If coordsvc says that commits or writes fail, now or after a stop, those of the witness must fail.
//   - A broker that is called down has ended, or it hangs and Kafka has dropped it. All commands name the same brokers.
//   - A broker that is called starting is loading its logs.
//   - The first step of the advice must do no harm, and must be able to help. Where it can, the drill carries it out.
//   - A metric that fires an alert about Kafka needs that fault in Kafka.
//   - UNKNOWN, an error or a refused stop needs a fault in Kafka, or must name the problem that coordsvc really has.
//     A single cut connection is no such problem, because coordsvc must retry the request.
//
// During a transient fault, the witness keeps reading the ISRs from both other brokers. SAFE is wrong if the broker has
// the only in-sync replica of a partition, and healthy is wrong if that partition is under-replicated. Both brokers
// must have reported this for longer than the second that coordsvc gets to finish the call. A fault counts only if each
// question had a good answer before and after it, and a call that began before the ISR shrank and ended late enough to be
// wrong.
package drill
