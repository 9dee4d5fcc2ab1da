package server

import (
	"bytes"
	"compress/gzip"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/mem"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
)

func TestCompressedCallReservesMemoryForItsRealSize(t *testing.T) {
	r := start(t, &fakeService{}, func(c *Config) { c.MaxMemory = minMemory(c.largestCall()) })
	otherCalls := r.memory.max * 3 / 4
	r.memory.used.Add(otherCalls)
	find := func(key string) error {
		_, err := r.grpc.FindCoordinators(t.Context(), &coordsvcv1.FindCoordinatorsRequest{Keys: []string{key}}, grpc.UseCompressor("gzip"))
		return err
	}

	require.NoError(t, find("orders"), "a small call must fit although large calls have used up their share")
	require.Equal(t, "OVERLOADED", reasonOf(find(strings.Repeat("k", 1<<20))))
	require.Eventually(t, func() bool { return r.memory.used.Load() == otherCalls }, time.Minute, time.Millisecond)
}

func TestDecompressionStopsAtTheFirstLimitThatItReaches(t *testing.T) {
	const maxMessageBytes = 1 << 20
	l := &limiter{maxMessageBytes: maxMessageBytes}

	var compressed bytes.Buffer
	w := gzip.NewWriter(&compressed)
	w.Write(make([]byte, 2*maxMessageBytes))
	w.Flush() // the stream lacks its end, so reading all of it would fail with MALFORMED_REQUEST

	for reason, available := range map[string]int64{"REQUEST_TOO_LARGE": 64 << 20, "OVERLOADED": 1 << 20} {
		reserved := &reservation{of: &memory{quota{max: available}}}

		_, err := l.decompress("gzip", mem.BufferSlice{mem.SliceBuffer(compressed.Bytes())}, reserved)

		require.Equal(t, reason, reasonOf(err))
		require.LessOrEqual(t, reserved.taken, int64(memoryPerByte*(maxMessageBytes+1)))
	}
}

func TestReservingReaderReservesEachByteOnce(t *testing.T) {
	const size = 10_000

	for _, declared := range []int64{0, 700, size} {
		reserved := &reservation{of: &memory{quota{max: 1 << 20}}}
		require.NoError(t, reserved.take(memoryPerByte*declared))

		_, err := io.ReadAll(&reservingReader{from: bytes.NewReader(make([]byte, size)), memory: reserved, reserved: declared})

		require.NoError(t, err)
		require.EqualValues(t, memoryPerByte*size, reserved.taken)
	}
}

func TestLargestCallFitsIntoTheLowestMemoryLimit(t *testing.T) {
	const most = 100_000
	newServer := func(t *testing.T) *runningServer {
		return start(t, &fakeService{}, func(c *Config) {
			c.MaxMessageBytes, c.MaxKeys = most, 1
			c.MaxMemory = minMemory(c.largestCall())
		})
	}

	t.Run("gzip", func(t *testing.T) {
		req := &coordsvcv1.FindCoordinatorsRequest{Keys: []string{strings.Repeat("k", most-4)}}
		_, err := newServer(t).grpc.FindCoordinators(t.Context(), req, grpc.UseCompressor("gzip"))
		require.NoError(t, err)
	})

	text := `{"keys":["` + strings.Repeat("k", most-len(`{"keys":[""]}`)) + `"]}`
	for name, body := range map[string]io.Reader{"known length": strings.NewReader(text), "chunked": io.MultiReader(strings.NewReader(text))} {
		t.Run(name, func(t *testing.T) {
			resp, err := http.Post("http://"+newServer(t).HTTPAddr().String()+"/v1/coordinators:find", jsonContentType, body)
			require.NoError(t, err)
			require.NoError(t, resp.Body.Close())
			require.Equal(t, http.StatusOK, resp.StatusCode)
		})
	}
}
