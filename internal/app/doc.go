// Package app builds coordsvc from its settings.
//
//	serve.go     the serve command: startup, memory tuning and shutdown
//	service.go   the service with its ports, for all Kafka clusters
//	direct.go    the same API inside the process, without ports, for CLI commands
//	instance.go  the connection pool, the coordinator lookups and the RPC handlers of one Kafka cluster
package app
