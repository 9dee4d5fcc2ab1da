package reads

import (
	"context"
	"runtime"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
	"weak"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestCallerCanSkipTheDelayThatBatchesConcurrentFetches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := NewShared[int, string](Unlimited())
		took := func(ctx context.Context) time.Duration {
			began := time.Now()
			_, err := l.Get(ctx, 0, began, func(context.Context, *Account) (string, error) { return "list", nil })
			require.NoError(t, err)
			return time.Since(began)
		}
		require.Zero(t, took(WithoutLinger(t.Context())))
		require.Zero(t, took(WithoutLinger(t.Context())), "right after another list")
		require.Equal(t, linger, took(t.Context()))
		time.Sleep(2 * linger) // let the goroutine in Shared.run exit
	})
}

// A call must fail with a memory error while other running calls hold the maximum number of copies of the
// same large list. Once one of those calls ends, a retry must succeed. The maximum is two copies
// (maxLargeResults), or one if memory is scarce.
func TestCallIsRefusedWhileOtherCallsHoldTooManyLargeResponsesInMemory(t *testing.T) {
	const large = 2 * largeResult
	for memory, copies := range map[int64]int{100 * large: maxLargeResults, 2 * large: 1} {
		synctest.Test(t, func(t *testing.T) {
			m := NewMemory(memory)
			lists := NewShared[int64, string](m)
			get := func(bytes int64) (end func() *MemoryError, err error) {
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				defer cancel()
				ctx, end = m.BeginCall(ctx)
				_, err = lists.Get(ctx, bytes, time.Now(), func(ctx context.Context, a *Account) (string, error) {
					assert.Nil(t, a.take(ctx, bytes, 0))
					return "list", nil
				})
				return end, err
			}

			var ends []func() *MemoryError
			for _, bytes := range append([]int64{1, 1, 1}, slices.Repeat([]int64{large}, copies)...) {
				end, err := get(bytes)
				require.NoError(t, err)
				ends = append(ends, end)
			}

			end, _ := get(large)
			require.ErrorContains(t, end(), "other calls have used up")

			require.Nil(t, ends[3]())
			end, err := get(large)
			require.NoError(t, err)

			for _, end := range append(ends, end) {
				require.Nil(t, end())
			}
			time.Sleep(2 * linger) // let the goroutine in Shared.run exit
			synctest.Wait()
			require.Zero(t, m.used)
		})
	}
}

func TestReservingTooMuchMemoryCancelsTheCallUnlessTheReservationIsOptional(t *testing.T) {
	ctx, end := NewMemory(10).BeginCall(t.Context())
	require.Error(t, Reserve(Optional(ctx), 11))
	require.NoError(t, ctx.Err())
	require.NoError(t, Reserve(ctx, 6))
	require.Error(t, Reserve(ctx, 6))
	require.Error(t, ctx.Err())
	require.Equal(t, &MemoryError{Need: 12, Max: 10}, end())
}

func TestLargeListCallsDoNotBlockOtherCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := NewMemory(100 * largeResult)
		lists := NewShared[int, string](m)
		var ends []func() *MemoryError
		get := func(ctx context.Context) error {
			ctx, cancel := context.WithTimeout(ctx, time.Second)
			defer cancel()
			ctx, end := m.BeginCall(ctx)
			ends = append(ends, end)
			_, err := lists.Get(ctx, 0, time.Now(), func(ctx context.Context, a *Account) (string, error) {
				assert.Nil(t, a.take(ctx, 2*largeResult, 0))
				return "list", nil
			})
			return err
		}

		for _, ctx := range []context.Context{ForList(t.Context()), t.Context()} {
			for range maxLargeResults {
				require.NoError(t, get(ctx))
			}
			require.ErrorContains(t, get(ctx), "other calls have used up")
		}

		for _, end := range ends {
			end()
		}
		time.Sleep(2 * linger) // let the goroutines in Shared.run exit
		synctest.Wait()
		require.Zero(t, m.used)
		require.False(t, lists.heldByLists(0))
	})
}

// Each call to Get passes its own fetch function. If a call wants newer data than the running fetch can
// give, Get must fetch again with that call's function. The earlier function could hold stale information,
// such as an old list of brokers.
func TestCacheFetchesAgainIfTheFetchInProgressStartedBeforeTheCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := NewShared[int, int](Unlimited())
		var calls sync.WaitGroup
		for call := range 3 {
			calls.Go(func() {
				got, err := s.Get(t.Context(), 0, time.Now(), func(context.Context, *Account) (int, error) {
					time.Sleep(time.Second)
					return call, nil
				})
				assert.NoError(t, err)
				assert.Equal(t, call, got)
			})
			time.Sleep(900 * time.Millisecond)
		}
		calls.Wait()
		time.Sleep(2 * linger) // let the goroutine in Shared.run exit
	})
}

// The function passed to Get may capture a lot of memory, such as all topics of the cluster, even if its result is small.
// Caching the result must not keep that memory alive.
func TestCacheDoesNotRetainMemoryCapturedByTheLoaderFunction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		shared := NewShared[int, byte](Unlimited())
		topics := new([largeResult]byte)
		watched := weak.Make(topics)

		_, err := shared.Get(t.Context(), 0, time.Now(), func(context.Context, *Account) (byte, error) { return topics[0], nil })
		require.NoError(t, err)
		time.Sleep(2 * linger) // let the goroutine in Shared.run exit

		runtime.GC()
		require.True(t, watched.Value() == nil)
		require.Len(t, shared.latest, 1)
	})
}
