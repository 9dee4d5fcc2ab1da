package service

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
)

// FinderConfig has the limits of a Finder. A zero field takes its default.
type FinderConfig struct {
	// ChunkKeys is the maximum number of keys per request, from FindCoordinator v4 on.
	// Default 500. With more, a key costs a broker no less, and others wait longer.
	ChunkKeys int
	// PipelineWindow is the maximum number of requests in flight on one connection to a
	// broker that takes one key per request (v0 to v3). Default 32.
	PipelineWindow int
	// RequestTimeout is how long one exchange with a broker may take. Default 10s.
	RequestTimeout time.Duration
	// MaxWaitingKeys is the maximum number of keys that all calls together wait for. Find
	// refuses a call that would exceed it. Default 1,000,000.
	MaxWaitingKeys int
	// Observer and Tracer get what the Finder does, for metrics and spans. Default: none.
	Observer Observer
	Tracer   Tracer
	// Logger gets defects, and at debug level each batch and retry, but never a key. Default: none.
	Logger *slog.Logger
}

func (c FinderConfig) withDefaults() FinderConfig {
	if c.ChunkKeys <= 0 {
		c.ChunkKeys = 500
	}
	if c.PipelineWindow <= 0 {
		c.PipelineWindow = 32
	}
	if c.RequestTimeout <= 0 {
		c.RequestTimeout = 10 * time.Second
	}
	if c.MaxWaitingKeys <= 0 {
		c.MaxWaitingKeys = 1_000_000
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	return c
}

// Errors that fail a whole call before it looks up any key.
var (
	// ErrTooManyWaiting means that the call would exceed FinderConfig.MaxWaitingKeys.
	ErrTooManyWaiting = errors.New("too many keys are waiting for the brokers")
	// ErrFinderClosed means that Close was called.
	ErrFinderClosed = errors.New("the finder is closed")
)

// A Finder asks Kafka which brokers coordinate keys. It keeps no results. Concurrent calls
// share requests instead; see the package comment.
type Finder struct {
	cluster *pool.Cluster
	cfg     FinderConfig
	verbose bool         // the Logger takes debug lines
	waiting atomic.Int64 // keys that calls wait for

	// stop cancels what waits or is in flight; work counts the goroutines.
	stop   context.Context
	cancel context.CancelFunc
	work   sync.WaitGroup

	pending     map[kafkawire.KeyType]*pending
	byPartition *byPartition

	// mu guards everything else in this package that batches and calls share. It is held
	// for moments only.
	mu         sync.Mutex
	closed     bool
	answeredAt time.Time // the last response to a lookup
}

// NewFinder returns a Finder for the cluster, which remains the caller's: close the
// Finder first, the cluster afterwards.
func NewFinder(cluster *pool.Cluster, cfg FinderConfig) *Finder {
	f := &Finder{cluster: cluster, cfg: cfg.withDefaults()}
	f.verbose = f.cfg.Logger.Enabled(context.Background(), slog.LevelDebug)
	f.stop, f.cancel = context.WithCancel(context.Background())
	f.pending = map[kafkawire.KeyType]*pending{
		kafkawire.KeyTypeGroup:       newPending(f, kafkawire.KeyTypeGroup),
		kafkawire.KeyTypeTransaction: newPending(f, kafkawire.KeyTypeTransaction),
		kafkawire.KeyTypeShare:       newPending(f, kafkawire.KeyTypeShare),
	}
	f.byPartition = newByPartition(f)
	return f
}

// Find looks up the keys and returns one result for each, in their order, duplicates
// included. It waits until every key has a final result, or until ctx is canceled or
// reaches its deadline. After the deadline, a key without a final result reports its last
// error, or DEADLINE_EXCEEDED.
//
// The error is ErrTooManyWaiting, ErrFinderClosed, context.Canceled, or says which key or
// key type no request can carry; errors.Is finds kafkawire.ErrKeyTooLong and
// kafkawire.ErrKeyType. All other errors are in the results.
func (f *Finder) Find(ctx context.Context, t kafkawire.KeyType, keys []string) ([]Result, error) {
	p := f.pending[t]
	if p == nil {
		return nil, fmt.Errorf("%w: %v", kafkawire.ErrKeyType, t)
	}
	for i, key := range keys {
		if len(key) > kafkawire.MaxKeyLength {
			return nil, fmt.Errorf("key %d: %w: %d bytes, at most %d", i, kafkawire.ErrKeyTooLong, len(key), kafkawire.MaxKeyLength)
		}
	}
	if len(keys) == 0 {
		return nil, nil
	}
	defer f.waiting.Add(-int64(len(keys)))
	if f.waiting.Add(int64(len(keys))) > int64(f.cfg.MaxWaitingKeys) {
		return nil, ErrTooManyWaiting
	}
	results, err := f.byPartition.find(ctx, p, keys)
	if err != nil {
		return nil, err
	}
	f.answered(t, results)
	return results, nil
}

// findEach sends every key of the call, and waits for the results.
func (f *Finder) findEach(ctx context.Context, p *pending, c *call) ([]Result, error) {
	c.traced = f.traced(ctx)
	if !f.begin(p, c) {
		return nil, ErrFinderClosed
	}
	if c.wait(ctx) {
		return c.results, nil
	}
	results := f.leave(p, c)
	if errors.Is(ctx.Err(), context.Canceled) {
		return nil, ctx.Err()
	}
	return results, nil
}

func (f *Finder) begin(p *pending, c *call) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.closed {
		return false
	}
	p.add(c)
	return true
}

// leave ends a call before all of its results are final, and returns them as they are.
func (f *Finder) leave(p *pending, c *call) []Result {
	f.mu.Lock()
	defer f.mu.Unlock()
	results := c.results
	if c.missing == 0 { // the last one came meanwhile
		return results
	}
	c.left, c.results, c.traced = true, nil, nil // lookups may keep the call for a while
	p.fresh.leave(results)
	p.suspects.leave(results)
	found := len(results) - c.missing
	var late *LookupError
	for i := range results {
		r := &results[i]
		// If brokers answered other keys of this call, OVERLOADED only means that its own keys used all connections.
		if r.Err == nil && !r.final || r.Err != nil && r.Err.Reason == ReasonOverloaded && found > 0 {
			if late == nil {
				late = timeoutFailure(f.cluster.NameQuota(context.DeadlineExceeded, pool.Want{}), p.whyLate(found, len(results)))
			}
			r.Err = late
		}
	}
	return results
}

// whyLate says why a call's deadline came before all of its results. Finder.mu is held.
func (p *pending) whyLate(found, keys int) string {
	if found == 0 {
		return p.f.describeBrokers()
	}
	text := fmt.Sprintf("%d of the %d keys were answered by then", found, keys)
	if p.single {
		text += "; the broker accepts only one key per request, because it doesn't support FindCoordinator v4"
	}
	return text
}

// wait waits for d, until done is closed, or until the Finder is.
func (f *Finder) wait(d time.Duration, done <-chan struct{}) {
	if d <= 0 {
		return
	}
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-done:
	case <-f.stop.Done():
	}
}

// A timeLimit is a context that has a deadline but does not end there, so it needs no
// timer of its own. Find and connections watch the deadline themselves.
type timeLimit struct {
	context.Context
	ends time.Time
}

// Deadline implements [context.Context].
func (l timeLimit) Deadline() (time.Time, bool) { return l.ends, true }

// brokersNamed is the maximum number of brokers that an error names.
const brokersNamed = 3

// errorStays is how long the last error of a connected broker may explain its silence.
const errorStays = 30 * time.Second

// describeBrokers returns the state of the brokers, for a call that got no response: which
// cannot be reached and why, and which are connected but silent.
func (f *Finder) describeBrokers() string {
	brokers := f.cluster.Brokers()
	var said []string
	for i := range brokers[:min(len(brokers), brokersNamed)] {
		b := &brokers[i]
		addr := net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port)))
		switch {
		case b.Reachable, b.Open > 0 && (b.LastError == nil || b.Recovered || time.Since(b.LastError.Time) > errorStays):
			// It may be suspect, for nothing but its silence.
			said = append(said, addr+" is connected and has not answered")
		case b.LastError != nil:
			said = append(said, b.LastError.Message)
		default:
			said = append(said, "coordsvc is still connecting to "+addr)
		}
	}
	if more := len(brokers) - len(said); more > 0 {
		said = append(said, fmt.Sprintf("and %d more", more))
	}
	return strings.Join(said, "; ")
}

// Close refuses new calls, ends those that wait with SHUTTING_DOWN, and waits until no
// batch is in flight, or until ctx ends. Then it returns the error of ctx.
func (f *Finder) Close(ctx context.Context) error {
	f.shut()
	done := make(chan struct{})
	go func() {
		f.work.Wait()
		close(done)
	}()
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (f *Finder) shut() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.closed = true
	f.cancel()
	for _, p := range f.pending {
		for _, l := range append(p.fresh.takeAll(), p.suspects.takeAll()...) {
			l.deliver(Result{Err: failure(ReasonShuttingDown, "")})
		}
	}
}
