package outage

import (
	"io"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestBackoffDoublesUpToALimitAndStartsOverAfterReset(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var backoff Backoff
		for range 2 {
			for _, seconds := range []time.Duration{1, 2, 4, 8, 10, 10} {
				for range 3 { // simultaneous failures count as one
					require.Equal(t, io.EOF, backoff.Fail(io.EOF, 0))
				}
				time.Sleep(seconds*time.Second - time.Nanosecond)
				require.Equal(t, io.EOF, backoff.Err())
				time.Sleep(time.Nanosecond)
				require.NoError(t, backoff.Err())
			}
			backoff.Reset()
		}
		require.EqualError(t, backoff.Fail(io.EOF, time.Minute), "EOF (because of its Retry-After header, coordsvc pauses for 1m0s)")
	})
}

func TestRetryAfterHeaderIsParsedAsSecondsOrADateAndCappedAtTwoMinutes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		in := func(d time.Duration) string { return time.Now().Add(d).UTC().Format(http.TimeFormat) }
		for value, want := range map[string]time.Duration{
			"":                      0,
			"soon":                  0,
			"-5":                    0,
			"30":                    30 * time.Second,
			"3600":                  2 * time.Minute,
			"999999999999999999999": 2 * time.Minute,
			in(-time.Hour):          0,
			in(time.Minute):         time.Minute,
			in(time.Hour):           2 * time.Minute,
		} {
			require.Equal(t, want, RetryAfter(http.Header{"Retry-After": {value}}), value)
		}
	})
}
