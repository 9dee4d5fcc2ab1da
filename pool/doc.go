// Package pool lends ready connections to Kafka brokers.
//
// A [Cluster] knows the bootstrap addresses and the brokers that Metadata lists. [Cluster.Acquire] and
// [Cluster.AcquireFor] return a connection as a [Lease]. The caller exchanges requests on it and releases it. A
// connection is ready if it has negotiated its versions and authenticated.
//
// These files lend connections:
//
//	cluster.go      the methods for callers: NewCluster, Acquire, Shun, Close
//	lease.go        a connection in the hands of a caller
//	want.go         which broker a caller accepts
//	queue.go        who gets which connection, when the pool dials, and who gets an error
//	yield.go        the share of callers that yield to lookups
//	lanes.go        which requests can wait inside a broker; overdue.go keeps them from piling up
//	alive.go        pings before requests, and replaces connections that a firewall has forgotten
//	connections.go  makes connections, takes them back, closes them
//	conn.go         a connection and its limits; session.go has those of its SASL session
//
// These files discover the brokers and their health:
//
//	discover.go     asks for Metadata, adds and removes brokers
//	background.go   Start, pings, warm connections, and when to renew or close idle ones
//	broker.go       one broker
//	health.go       when the pool avoids a broker, and for how long
//	activity.go     when a broker last responded, and how fast
//	identity.go     notices a broker of another cluster
//	cutoff.go       notices a broker that the others no longer list
//	lost.go         names the brokers that have stopped responding
//	probe.go        asks a broker whether it serves keys
//
// These files check addresses:
//
//	address_checks.go    checks where addresses lead, and lends the connection for a node id
//	address_whois.go     asks a broker for its id; address_whois_keys.go infers it from keys
//	address_mixed.go     compares clusters that have the same id, or none
//	address_problems.go  decides which addresses do not lead to their brokers
//
// All three groups use these files:
//
//	config.go       the configuration; sasl.go and errors.go name types of kafkaconn
//	state.go        the fields of a Cluster, and the lock that guards them
//	counters.go     the counts for Stats; requests.go those of requests
//	status.go       what operators see: Brokers, Known, Stats
//
// Package internal/kafkaconn has the connection itself: dial, TLS, SASL, negotiation, framing, exchange. It knows no
// pool, so a connection cannot touch the pool's lock.
//
// A dial belongs to the pool, and a wait belongs to the caller. If a caller is canceled, its dial continues for the
// next one. A free connection goes to the first waiter that it suits, whichever dial made it.
package pool
