// Package telemetry provides Prometheus metrics, OpenTelemetry traces, and the trace ids in log lines. The other packages
// don't import the Prometheus or OpenTelemetry libraries. Instead, they call this package (as package server does), report
// to an interface such as service.Observer, or keep their own counters, which each scrape reads.
//
// To keep the number of series small, keys, addresses and user agents are never labels. Most label values come from tables
// in this program, and a value that is not in the table becomes "other". Node ids have no such table, because they come
// from Kafka. Instead, at most 100 brokers get their own series in a metric. The exception is broker_disk_failed, which
// has a series for every broker with a failed disk.
//
// To add a metric, declare it in the file of its subject (such as calls.go, lookups.go or collector.go),
// and run make generate to update docs/metrics.md.
package telemetry
