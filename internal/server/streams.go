package server

import (
	"context"
	"fmt"
	"sync"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/peer"
)

// streamsPerConnection limits the open health and reflection streams of a connection. A client needs only one or two.
// There is a limit because each open stream takes memory, and anybody can open a health stream without authentication.
const streamsPerConnection = 16

// checksPerConnection limits how many health check requests the server reads from one connection at a time.
// Further requests are refused. The limit is needed because anybody can begin such a request without
// authentication, and then send it slowly.
const checksPerConnection = 32

// openStreams limits how many health and reflection calls each connection may have open at once. The server uses one
// instance to enforce [streamsPerConnection], and another to enforce [checksPerConnection].
type openStreams struct {
	max int
	mu  sync.Mutex
	of  map[string]int
}

func newOpenStreams(maxStreams int) *openStreams {
	return &openStreams{max: maxStreams, of: map[string]int{}}
}

// enter admits a stream. The caller must call leave when the stream ends.
func (o *openStreams) enter(ctx context.Context) (leave func(), err error) {
	// The client's address identifies the connection.
	client := ""
	if p, ok := peer.FromContext(ctx); ok && p.Addr != nil {
		client = p.Addr.String()
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.of[client] >= o.max {
		return nil, newStatus(codes.ResourceExhausted, "TOO_MANY_STREAMS", fmt.Sprintf(
			"this connection already has %d open health or reflection streams, which is the limit; close one first", o.max)).Err()
	}
	o.of[client]++
	return func() {
		o.mu.Lock()
		defer o.mu.Unlock()
		if o.of[client]--; o.of[client] == 0 {
			delete(o.of, client)
		}
	}, nil
}
