// Package kafkaconn makes and uses one connection to a Kafka broker. It knows no pool: [Dialer.Connect]
// returns a connection that is ready, and the caller decides who uses it, how often, and for how long.
//
// Read the files in this order:
//
//	dialer.go     the steps from a dial to a ready connection
//	addresses.go  tries the addresses of a name
//	tls.go        the TLS handshake; tls_errors.go says what its failures mean
//	negotiate.go  which ApiVersions request to send, and what to fall back to
//	versions.go   what a connection may send
//	sasl.go       authentication; scram.go has the one mechanism with several steps
//	conn.go       a connection, and what its owner can learn about it
//	exchange.go   writes requests and reads responses, pipelined
//	wait.go       how long to wait for a response, and what its absence means
//	frame.go      cuts the stream into frames, and recognizes servers that are not Kafka
//	peek_*.go     looks whether an idle connection is still open
//	errors.go     the kinds of errors; text.go makes the text of a peer fit to print
package kafkaconn
