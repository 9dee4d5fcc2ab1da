// Package poll repeats a call until its response is final.
package poll

import (
	"context"
	"time"
)

// Until calls ask, with a pause between the calls, until isFinal accepts the response. It stops at the first error. Once
// the deadline has passed, it returns the latest response.
func Until[T any](ctx context.Context, deadline time.Time, pause time.Duration, ask func() (*T, error), isFinal func(*T) bool) (*T, error) {
	for {
		resp, err := ask()
		if err != nil || isFinal(resp) || time.Now().After(deadline) {
			return resp, err
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}
