package connlimit

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"time"
)

// ConnState is the ConnState hook of the REST and admin ports. net/http keeps a connection active until it has written
// the response, or with HTTP/2, all responses.
func (l *Limiter) ConnState(socket net.Conn, state http.ConnState) {
	l.mu.Lock()
	defer l.mu.Unlock()
	c := l.open[unwrap(socket)]
	if c == nil { // we have closed it
		return
	}

	switch {
	case state == http.StateActive && !c.active:
		c.active = true
		c.mayBeSending = false
		paceIfHTTP2(socket, c)
		l.beginCall(c)
	case state == http.StateIdle && c.active:
		c.active = false
		l.endCall(c)
	case state == http.StateClosed || state == http.StateHijacked:
		l.forget(c)
	}
}

// ConnContext is the ConnContext hook of the REST port. It lets a handler find the connection of its request.
func (l *Limiter) ConnContext(ctx context.Context, socket net.Conn) context.Context {
	l.mu.Lock()
	defer l.mu.Unlock()
	if c := l.open[unwrap(socket)]; c != nil {
		return context.WithValue(ctx, connectionKey{}, c)
	}
	return ctx
}

// NoteRESTCall tells the connection of r about the size of the request, and about the bytes of its response. HTTP/1.1
// needs no help with a large response, because its client sends nothing while it reads.
func NoteRESTCall(r *http.Request, responseBytes int) {
	if r.TLS != nil && mayBeLarge(r) {
		updateConnection(r.Context(), (*Limiter).countTwice)
	}
	if r.ProtoMajor == 2 {
		noteHTTP2Headers(r.Context(), HeadSize(r))
		keepOpenToSend(r.Context(), responseBytes)
	}
}

// NoteUnreadBody tells the connection of r that the server has responded without reading the whole body.
func NoteUnreadBody(r *http.Request) {
	isLong := r.ContentLength < 0 || r.ContentLength > largeRequestBytes
	if r.ProtoMajor == 1 && isLong {
		updateConnection(r.Context(), func(_ *Limiter, c *connection) { c.mayBeSending = true })
	}
}

// mayBeSending reports whether the client of socket may still be sending a body that the server hasn't read.
func (l *Limiter) mayBeSending(socket net.Conn) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	c := l.open[socket]
	return c != nil && c.mayBeSending
}

// Age returns how long the connection of r has been open, or 0 if no [Limiter] knows it.
func Age(r *http.Request) time.Duration {
	if c, ok := r.Context().Value(connectionKey{}).(*connection); ok {
		return time.Since(c.accepted)
	}
	return 0
}

// HoldsLongURL reports whether an HTTP/1 connection should close after r, because net/http would keep its URL in memory.
func HoldsLongURL(r *http.Request) bool { return len(r.RequestURI) >= longHeaderBytes }

// HeadSize returns the size of the request line and the headers, in bytes.
func HeadSize(r *http.Request) int {
	return len(r.Method) + len(r.RequestURI) + len(r.Proto) + headersSize(r.Header)
}

// headersSize returns the size of HTTP headers or of gRPC metadata, in bytes.
func headersSize(headers map[string][]string) int {
	size := 0
	for name, values := range headers {
		for _, value := range values {
			size += len(name) + len(value) + len(": \r\n")
		}
	}
	return size
}

func mayBeLarge(r *http.Request) bool {
	return r.ContentLength < 0 || r.ContentLength+int64(HeadSize(r)) > largeRequestBytes
}

// unwrap returns the socket that the listener has admitted.
func unwrap(socket net.Conn) net.Conn {
	if secured, ok := socket.(*tls.Conn); ok {
		socket = secured.NetConn()
	}
	if lingering, ok := socket.(*lingeringSocket); ok {
		return lingering.TCPConn
	}
	return socket
}
