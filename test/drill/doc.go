// Package drill checks that the answers of coordsvc are true in an outage. It draws a state
// from a seed, builds it on real Kafka, and compares the answers with what a Kafka client,
// the witness, can do. It has only tests. Run it with "make drill".
package drill
