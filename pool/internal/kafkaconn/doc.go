// Package kafkaconn makes and uses one connection to a Kafka broker. It knows nothing about the pool:
// [Dialer.Connect] returns a ready connection, and the caller decides who uses it, how often, and for how long.
//
// This package uses these terms:
//
//   - The negotiation finds out which API versions a server supports. It may take several connections.
//   - A connection is ready once it has completed TLS, the negotiation, SASL and its [Check].
//   - An exchange writes one or more requests to a connection, and reads their responses.
//   - A frame is one response on the wire: a size of four bytes, and then that many bytes.
//   - A server is silent if it has accepted the connection, but sends no response.
//   - Advice is the part of an error message that tells the operator what to do (see [Advise]).
//
// Read the files in this order:
//
//	dialer.go     the steps from a dial to a ready connection
//	addresses.go  tries the IP addresses of a host name
//	tls.go        the TLS handshake; tls_errors.go says what its failures mean
//	negotiate.go  which ApiVersions request to send, and what to fall back to
//	versions.go   the API versions that a connection may use
//	sasl.go       authentication; mechanisms.go, scram.go and gssapi.go have the mechanisms
//	conn.go       a connection, and what its owner can learn about it
//	exchange.go   writes requests and reads responses, pipelined
//	wait.go       how long to wait for a response, and what its absence means
//	frame.go      cuts the stream into frames, and recognizes servers that are not Kafka
//	peek_*.go     checks whether an idle connection is still open
//	errors.go     the kinds of errors; text.go makes text from a server safe to print
package kafkaconn
