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

func TestAThirdLargeResultWaitsForTheEndOfACall(t *testing.T) {
	simulate(t, func(t *testing.T) {
		var l shared[listID, *keyList]
		large := &keyList{keys: make([]Key, 20_000)}
		get := func(list *keyList) (end func(), err error) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			ctx, end = BeginCall(ctx)
			_, err = l.get(ctx, listID{node: int32(len(list.keys))}, time.Now(), func() (*keyList, error) { return list, nil })
			return end, err
		}
		for range 3 {
			end, err := get(new(keyList))
			require.NoError(t, err, "small results do not count")
			defer end()
		}
		endFirst, err := get(large)
		require.NoError(t, err)
		endSecond, err := get(large)
		require.NoError(t, err)
		defer endSecond()
		end, err := get(large)
		end()
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.Equal(t, busyText, reason(err))
		endFirst()
		end, err = get(large)
		end()
		require.NoError(t, err)
		time.Sleep(linger) // the reader ends
	})
}
