// Command bench measures coordsvc next to its alternatives. docs/performance.md describes the method.
//
//	make bench        everything, with real Apache Kafka (Java, Maven)
//	make bench-lists  only lists and explanations, on scripted brokers
//	make bench-smoke  every measurement for a moment, on stub brokers; never fails for a time
//
// A run saves the figures of all rounds in results.json. The templates in pages/ turn that file into
// docs/performance.md and the figures of README.md. After you edit a
// template, write the pages again without measuring:
//
//	go -C bench test . -run Pages -update
//
// Each server runs in its own process, and each caller waits for a response before its next call. The order of the
// contenders changes between rounds. coordsvc logs only warnings, because the baseline doesn't log each call either.
// The brokers have the JVM settings of Kafka's start script, and are warmed up first.
//
// It is a module of its own so that its dependencies never reach the product's.
// Linux only: it reads the CPU time of other processes.
package main
