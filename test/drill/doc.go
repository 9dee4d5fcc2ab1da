// Package drill checks that the answers of coordsvc are true in an outage. It draws a state
// from a seed, builds it on real Kafka, and compares the answers with what a Kafka client,
// the witness, can do. It has only tests. Run it with "make drill".
//
// # States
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
package drill
