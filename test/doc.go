// Package test tests coordsvc the way its users run it. It builds and starts the program, and makes the same calls over
// REST, over gRPC and on the command line. The tests run against an in-process cluster (go test ./...) and against real
// Apache Kafka (make test-kafka).
package test
