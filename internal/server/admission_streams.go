package server

import (
	"context"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	healthv1 "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/peer"
)

// streamsPerConnection limits the open health streams of a connection, and separately its reflection streams. There is a
// limit because each open stream takes memory, and anybody can open a health stream without authentication.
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
	of  map[streamGroup]int
}

// A streamGroup identifies the streams that share a limit. The health streams have a limit of their own, because a proxy
// sends one for each of its clients over the same connection, and they would leave no room for reflection.
type streamGroup struct {
	client        string // the address, which identifies the connection
	isHealthWatch bool
}

func newOpenStreams(maxStreams int) *openStreams {
	return &openStreams{max: maxStreams, of: map[streamGroup]int{}}
}

// enter admits a stream. The caller must call leave when the stream ends.
func (o *openStreams) enter(ctx context.Context) (leave func(), err error) {
	method, _ := grpc.Method(ctx)
	group := streamGroup{isHealthWatch: method == healthv1.Health_Watch_FullMethodName}
	if p, ok := peer.FromContext(ctx); ok && p.Addr != nil {
		group.client = p.Addr.String()
	}

	o.mu.Lock()
	defer o.mu.Unlock()
	if o.of[group] >= o.max {
		return nil, o.refusal(group)
	}
	o.of[group]++
	return func() {
		o.mu.Lock()
		defer o.mu.Unlock()
		if o.of[group]--; o.of[group] == 0 {
			delete(o.of, group)
		}
	}, nil
}

// refusal returns the error for a stream beyond the limit. For a health stream, the code is UNIMPLEMENTED, which makes a
// client stop watching and send its calls. After any other code, the client would send no calls at all (gRFC A17).
func (o *openStreams) refusal(group streamGroup) error {
	code := codes.ResourceExhausted
	if group.isHealthWatch {
		code = codes.Unimplemented
	}
	return refuse(code, "TOO_MANY_STREAMS", "this connection already has %d open streams of this kind, which is the limit", o.max)
}
