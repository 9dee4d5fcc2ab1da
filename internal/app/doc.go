// Package app builds coordsvc from its settings.
//
//	serve.go     the life of the process that serves: its log, its heap, start and stop
//	service.go   the service with its ports, for all Kafka clusters
//	direct.go    the API without ports, for the terminal
//	instance.go  the pool, the Finder and the RPCs of one Kafka cluster
package app
