package server

import (
	"time"

	"github.com/coordsvc/coordsvc/internal/server/connlimit"
)

// These limits are fixed, because nobody needs to change them.
const (
	// maxHeaderBytes limits the headers of a request, including its URL, on the gRPC and REST ports. It leaves room for a
	// URL with the longest key, whose 32,767 bytes become 98,301 bytes if all of them are percent-encoded.
	maxHeaderBytes = 128 << 10

	// maxConcurrentStreams limits the concurrent calls on one HTTP/2 connection, for gRPC and for REST. Most clients let
	// further calls wait, but Java's HttpClient fails them.
	maxConcurrentStreams = 1000

	// maxOtherMessageBytes limits a message on a gRPC health or reflection stream, and maxCheckBytes limits the request
	// of a unary health check. They are small, because these messages contain only names.
	maxOtherMessageBytes = 64 << 10
	maxCheckBytes        = 4 << 10

	// These are the HTTP/2 flow control windows of the gRPC port, in bytes. streamWindow limits how much a client may send
	// on one stream before we read it. connWindow limits only the data in transit on a connection. Bytes stop counting
	// against connWindow when they arrive, even if we haven't read them. With a 10 ms round trip, connWindow allows
	// 400 MB/s.
	streamWindow = 64 << 10
	connWindow   = 4 << 20

	// tlsReadBuffer replaces grpc-go's read buffer of 32 KiB if TLS is on, because each connection then keeps that buffer
	// even while it is idle. A small buffer costs no system calls, because crypto/tls has one of its own.
	tlsReadBuffer = 1 << 10

	// maxFrameBytes limits an HTTP/2 frame on the REST port, because an idle connection keeps a buffer for the largest frame
	// that it has read. net/http would allow 1 MiB.
	maxFrameBytes = 16 << 10

	// streamWorkers is the number of goroutines that grpc-go reuses for calls, which saves growing a new stack for each
	// call. If all of them are busy, a call gets a new goroutine.
	streamWorkers = 64

	// readHeaderTimeout and readBodyTimeout limit how long a client may take to send the headers and the body. The
	// shorter busyBodyTimeout replaces readBodyTimeout while more than half of limits.max-calls-in-flight is in use.
	readHeaderTimeout = 5 * time.Second
	readBodyTimeout   = connlimit.MaxReceiveTime
	busyBodyTimeout   = 2 * time.Second

	// writeSlack is the time that an HTTP request gets for writing its response, on top of the time for reading the body and
	// running the call. It must be enough for the largest response.
	writeSlack = connlimit.MaxSendTime

	adminIdleTimeout = 2 * time.Minute

	// minKeepaliveInterval is the shortest allowed interval between a client's pings. grpc-go disconnects a client that
	// pings more often (too_many_pings). grpc-go's default minimum is five minutes, which would disconnect ordinary clients.
	minKeepaliveInterval = 10 * time.Second

	// The server pings a gRPC client that has been silent for pingAfter, and closes the connection if no response comes
	// within pingTimeout. grpc-go also closes the connection if the client reads nothing for pingTimeout.
	pingAfter   = time.Minute
	pingTimeout = 20 * time.Second

	// When a gRPC connection reaches its maximum age, its calls get MaxTimeout plus ageGraceSlack to finish.
	ageGraceSlack = 5 * time.Second
)
