package inspect

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestWithoutLinger(t *testing.T) {
	simulate(t, func(t *testing.T) {
		var l shared[listID, *keyList]
		took := func(ctx context.Context) time.Duration {
			began := time.Now()
			_, err := l.get(ctx, listID{}, began, func() (*keyList, error) { return new(keyList), nil })
			require.NoError(t, err)
			return time.Since(began)
		}
		require.Zero(t, took(WithoutLinger(t.Context())))
		require.Zero(t, took(WithoutLinger(t.Context())), "right after another list")
		require.Equal(t, linger, took(t.Context()))
	})
}
