package kafkatest

import (
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// This file has the handlers that tests need most often. They can be nested, as in First(2, After(time.Second,
// Hangup)).

// Silent never answers; the connection stays open.
func Silent(*Request) {}

// Hangup closes the connection instead of responding.
func Hangup(r *Request) { r.Conn.Close() }

// At uses h for requests in which any key starts with prefix, and Default for all other requests.
func At(prefix string, h Handler) Handler {
	return func(r *Request) {
		if slices.ContainsFunc(r.Keys, func(key string) bool { return strings.HasPrefix(key, prefix) }) {
			h(r)
			return
		}
		Default(r)
	}
}

// Reset resets the connection instead of responding.
func Reset(r *Request) { r.Conn.Reset() }

// Raw sends the bytes b instead of a response.
func Raw(b []byte) Handler {
	return func(r *Request) { r.Conn.Write(b) }
}

// After waits for d and then calls h, unless the connection closes first.
func After(d time.Duration, h Handler) Handler {
	return func(r *Request) {
		if r.Conn.Sleep(d) {
			h(r)
		}
	}
}

// Distant runs next one round trip after the request has arrived. Unlike with [After], pipelined requests share the delay.
func Distant(roundTrip time.Duration, next Handler) Handler {
	return func(r *Request) {
		if r.Conn.Sleep(roundTrip - time.Since(r.Arrived)) {
			next(r)
		}
	}
}

// InPieces splits the response from h into writes of n bytes.
func InPieces(n int, h Handler) Handler {
	return func(r *Request) {
		r.Conn.Split(n)
		defer r.Conn.Split(0)
		h(r)
	}
}

// First uses h for the first n requests, counted across all connections, and Default after that.
func First(n int, h Handler) Handler {
	var seen atomic.Int64
	return func(r *Request) {
		if seen.Add(1) <= int64(n) {
			h(r)
			return
		}
		Default(r)
	}
}

// Fail returns the given error code for every key of a FindCoordinator request.
func Fail(code kafkawire.ErrorCode) Handler {
	return Alter(func(row *kafkawire.Coordinator) {
		key := row.Key
		*row = NoCoordinator(code)
		row.Key = key
	})
}

// Alter sends the default FindCoordinator response, after calling f to change the result for each key.
func Alter(f func(row *kafkawire.Coordinator)) Handler {
	return func(r *Request) {
		answer, ok := r.DefaultAnswer().(*kafkawire.FindCoordinatorResponse)
		if !ok {
			Default(r)
			return
		}
		for i := range answer.Coordinators {
			f(&answer.Coordinators[i])
		}
		r.Reply(answer)
	}
}

// Gate delays responses until the test opens it.
type Gate struct {
	once sync.Once
	open chan struct{}
}

// NewGate returns a closed gate.
func NewGate() *Gate { return &Gate{open: make(chan struct{})} }

// Hold calls h once the gate is open, unless the connection closes first. Use [Stub.Await] to wait until the requests
// have arrived.
func (g *Gate) Hold(h Handler) Handler {
	return func(r *Request) {
		select {
		case <-g.open:
			h(r)
		case <-r.Conn.Done():
		}
	}
}

// Open releases the responses that the gate is holding, and lets later responses through at once.
func (g *Gate) Open() { g.once.Do(func() { close(g.open) }) }
