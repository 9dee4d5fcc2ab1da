// Package pool lends ready connections to Kafka brokers. A connection is ready once it has negotiated its API versions
// and authenticated.
//
//	cluster, err := pool.NewCluster(pool.Config{Bootstrap: []string{"kafka-1:9092"}, DiscoverBrokers: true})
//	...
//	cluster.Start()
//	defer cluster.Close(ctx)
//
//	lease, err := cluster.AcquireFor(ctx, pool.Want{})
//	...
//	defer lease.Release()
//	var resp kafkawire.ListGroupsResponse
//	err = lease.Do(ctx, new(kafkawire.ListGroupsRequest), &resp)
//
// Most programs need only [NewCluster], [Cluster.AcquireFor], [Lease.Do] and [KindOf]. [Want] selects a broker, and
// [Cluster.Brokers] reports the state of each.
//
// The pool protects sick brokers by itself: it knows which requests can block a broker's threads, and keeps them from
// piling up (see [Lease.Exchange]).
package pool

// These files lend connections:
//
//	cluster.go      NewCluster, Acquire and Close
//	want.go         which broker a caller accepts
//	queue.go        who gets which connection, when the pool dials, and who gets an error
//	resolving.go    tells waiting callers that a dial is waiting for DNS
//	yield.go        the share of callers that yield to lookups
//	pacing.go       how their requests and extra connections are spread out
//	connections.go  makes connections, takes them back and closes them; conn.go and session.go limit their lives
//
// These files send requests:
//
//	lease.go        the methods for callers; probe.go asks a broker whether it serves keys
//	send.go         the steps that every request takes
//	kinds.go        what each kind of request can wait for; a new Kafka API needs a row here
//	alive.go        pings before requests, and replaces connections that a firewall has forgotten
//	lanes.go        lets requests that can hold a thread pass one at a time; overdue.go handles those without a response
//	quota.go        waits while a client quota throttles a connection, and names the quota in timeouts
//	lost_lookup.go  reopens the lane of ZooKeeper if a lookup without a response turns out to be harmless
//
// These files discover the brokers and track their health:
//
//	discover.go     asks for Metadata, and adds and removes brokers (broker.go)
//	background.go   Start, pings, warm connections, and when to renew or close idle ones
//	health.go       when the pool avoids a broker, and for how long; activity.go records its responses
//	identity.go     notices a broker of another cluster
//	visits*.go      notice a bootstrap address that has moved, failed or recovered
//	cutoff.go       notices a broker that the others no longer list
//	stall.go        notices a broker that accepts connections, but answers no request
//	contact.go      tells callers whether a broker has stopped responding
//	certificates.go notices a certificate that has expired behind the open connections
//	address_*.go    check whether each address leads to the broker that it stands for
//
// state.go has the fields of a Cluster and the lock that guards them, and status.go has what operators see. Package
// internal/kafkaconn has the connection itself. It knows no pool, so a connection cannot touch the pool's lock.
//
// A dial belongs to the pool, and a wait belongs to the caller. If a caller is canceled, its dial continues for the
// next caller. A free connection goes to the first waiter that it suits, whichever dial made it.
