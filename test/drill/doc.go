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
// Some seeds cause a transient fault, such as a quick restart of a broker. Such a fault tests nothing if, for example, the
// cluster recovers too soon. So the drill repeats the fault until REPEATS attempts have been conclusive (see the last
// section). For example, "make drill SEEDS=24 REPEATS=20" runs seed 24, which restarts a broker, until 20 restarts have
// been conclusive. This table gives a seed for each transient fault and Kafka version:
//
//	fault                               4.4.0  3.9.2  2.8.2 (ZooKeeper)
//	kill -9 and an immediate restart    24     4      14
//	a pause until the session expires   18     28     8
//
// # States
//
// A seed selects the state of the test cluster: its Kafka version, replication factors, min.insync.replicas values and
// faults. When the drill prints a state, it calls the three brokers A, B and C. A is the broker that is also the active
// controller, or broker 1 if the controller is a dedicated node.
//
// The seed's last digit selects the scenario:
//
//   - Seeds that end in 8 or 9 usually cause a random outage. Examples are a dead broker, a failed disk or a lost quorum.
//     Two faults may happen together.
//   - Seeds that end in 1 or 4 break one broker, and tell coordsvc to ignore it. The topics usually keep enough
//     in-sync replicas that a second broker can still stop safely.
//   - Seeds that end in 2 kill the only dedicated controller, alone or with a broker.
//   - Seeds that end in 3 make a KRaft broker stop applying metadata, as on a hung disk. The drill calls such a broker
//     "stalled". Usually, leaders then move to it or to another broker. With ZooKeeper, these seeds act as if they ended in 0.
//   - Seeds that end in 5 block a broker's request handlers. The service's metrics must reveal the fault within a
//     minute.
//   - Seeds that end in 6 make a broker answer OffsetFetch late, often while another broker is dead.
//   - Seeds that end in 7 keep a broker busy loading its logs.
//   - Seeds that end in 0 leave Kafka healthy. The drill either creates and reassigns topics, or disturbs
//     coordsvc's connections. It may slow them down, reset them, drop them silently, or lose or delay responses.
//
// One seed in ten (half of those that end in 4 or 8) gets a transient fault in place of its scenario from the list above.
// These faults test whether coordsvc answers from an outdated ISR. The drill kills a broker and restarts it at once, or
// pauses the broker until Kafka drops it. One of the broker's replicas then stays out of sync for a while. The drill polls
// ok-to-stop and is-whole throughout. It also starts a few extra calls before the fault. A proxy stalls those calls by
// withholding a Kafka response until the broker is back.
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
//   - The broker that a lookup returns must lead the key's partition, unless the lookup has a warning. This rule doesn't
//     apply if the quorum is lost while a broker is cut off, because nobody can then tell whose Metadata is the newest.
//     The lookup command may also repeat what a stalled broker says, but the service must stop asking it in 30 seconds.
//   - If coordsvc calls the cluster healthy, every broker must be up and every replica in sync. Every write must work.
//   - The drill stops one broker that coordsvc calls safe to stop. Writes that worked before must still work, and no
//     record may be lost.
//   - If coordsvc says that commits or writes fail, they must fail for the drill's own client. The same goes for
//     failures that coordsvc predicts for a stop.
//   - coordsvc may call a broker down in only three cases: its process has exited; it is hung, and Kafka has dropped it;
//     or it is cut off or starting, and coordsvc can't tell that it is running.
//   - All answers that name down brokers must name the same brokers, unless the call told coordsvc to ignore a broker.
//   - If coordsvc says that a broker is starting, the broker must be loading its logs.
//   - is-whole must name a stalled broker, and its advice must lead to that broker's disks.
//   - The first step of coordsvc's advice must do no harm, and must be able to help. If possible, the drill takes that
//     step.
//   - If a metric would fire an alert about Kafka, Kafka must really have that fault.
//   - While Kafka is healthy, coordsvc may still answer UNKNOWN, return an error or advise against a stop. It must then
//     name a problem on its own side, such as a slow link. A single cut connection must not cause such an answer,
//     because coordsvc must retry.
//
// Transient faults have a rule of their own. Such a fault hits one broker, and shrinks a partition's ISR to
// just the leader. While the other two brokers report that ISR, coordsvc must neither call the leader safe
// to stop nor call the cluster healthy. The first second after the ISR shrinks is exempt, because coordsvc
// may have computed its answer just before.
//
// With unlucky timing, a transient fault tests nothing. For example, the follower may catch up before the stalled calls
// end. SAFE is then a correct answer. So an attempt is conclusive only if both of these hold:
//   - ok-to-stop and is-whole answered SAFE and "healthy" before the fault, and again after the repair.
//   - When each stalled call ended, the leader had been alone in the ISR for at least one second.
package drill
