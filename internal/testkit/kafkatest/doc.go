// Package kafkatest provides brokers for tests. From the fastest to the most realistic, they are:
//
//   - [Stub] is a scripted broker in the test's process that records its requests. It acts like a healthy broker by
//     default, but a test can make it respond late, incorrectly or never, or take it down. It listens on a real
//     socket, or on an in-memory [Network] for tests on simulated time.
//   - [Fake] starts franz-go's fake cluster, which simulates Kafka's behavior in Go.
//   - [Start] and [Launch] run real Apache Kafka, version 0.8.2 or later, from Maven Central. They need Java and Maven.
//     Tests that use them begin with [RequireReal] or [EachRelease].
//
// [StartKDC] starts a real Kerberos KDC for brokers with GSSAPI.
//
// [RawFind] is the reference client that tests compare results with. It does its own encoding, and sends one key per
// request.
package kafkatest
