package service

import (
	"log/slog"
	"time"
)

// FinderConfig holds the limits of a Finder. A zero field takes its default.
type FinderConfig struct {
	// ChunkKeys is the maximum number of keys per request, from FindCoordinator v4 on. The default is 500. A larger
	// request saves the broker no work per key, and makes its other clients wait longer.
	ChunkKeys int
	// PipelineWindow is the maximum number of requests in flight on one connection to a broker that takes one key per
	// request (v0 to v3). The default is 32.
	PipelineWindow int
	// RequestTimeout is the longest that the Finder waits for a broker to answer one batch of keys. The default is 10s.
	RequestTimeout time.Duration
	// MaxWaitingKeys limits the total number of keys in all calls in progress. Every key of a call counts until the call
	// returns. [Finder.Find] refuses a call that would exceed the limit. The default is 1,000,000.
	MaxWaitingKeys int
	// Observer and Tracer turn what the Finder does into metrics and spans. Both are optional.
	Observer Observer
	Tracer   Tracer
	// Logger receives internal errors, and at debug level each batch and retry. The Finder never logs a key. By
	// default it logs nothing.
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
