package kafkawire

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Only the brokers of the tests and the demo encode responses, so encoding a response may allocate twice.
func TestEncodingARequestIntoALargeEnoughBufferAllocatesNothing(t *testing.T) {
	buffer := make([]byte, 0, 1<<20)
	eachVersion(t, func(t *testing.T, m message, v Version) {
		filled, _ := sample(t, m, v)
		header := RequestHeader{Version: v, CorrelationID: 7, ClientID: "coordsvc"}
		var err error
		allocs := testing.AllocsPerRun(100, func() {
			if m.response {
				_, err = AppendResponse(buffer[:0], 7, v, filled.(Response))
				return
			}
			_, err = AppendRequest(buffer[:0], header, filled.(Request))
		})
		require.NoError(t, err)
		require.LessOrEqual(t, int(allocs), 2*oneIf(m.response))
	})
	batch := &FindCoordinatorRequest{Keys: manyKeys(500)}
	require.Zero(t, testing.AllocsPerRun(100, func() {
		frame, err := AppendRequest(buffer[:0], RequestHeader{Version: 6, ClientID: "coordsvc"}, batch)
		if err != nil || len(frame) < 500 {
			t.Fatal(err)
		}
	}))
}

// Decoding a FindCoordinator response takes at most eight allocations, even if it contains 100,000 coordinators.
func TestDecodingAFindCoordinatorResponseAllocatesLittle(t *testing.T) {
	for v := FirstBatched; v <= Supported(APIKeyFindCoordinator).Max; v++ {
		for _, rows := range []int{0, 1, 50, 10_000, 100_000} {
			body := batchResponseBody(t, rows, v)
			require.LessOrEqual(t, decodeAllocations(t, rows, func() (*FindCoordinatorResponse, error) {
				answer := new(FindCoordinatorResponse)
				return answer, answer.DecodeFor(body, v, rows)
			}), 8.0, "v%d, %d rows", v, rows)
		}
	}
}

// decodeAllocations returns the average number of allocations per call of decode, after one warm-up call. It fails the
// test unless each response has the given number of coordinators (rows).
func decodeAllocations(t *testing.T, rows int, decode func() (*FindCoordinatorResponse, error)) float64 {
	return testing.AllocsPerRun(5, func() {
		if answer, err := decode(); err != nil || len(answer.Coordinators) != rows {
			t.Fatal(len(answer.Coordinators), err)
		}
	})
}

func manyKeys(n int) []string {
	keys := make([]string, n)
	for i := range keys {
		keys[i] = fmt.Sprintf("consumer-group-%05d", i)
	}
	return keys
}

// batchResponseBody returns an encoded FindCoordinator response with the given number of coordinators (rows), none of
// which has an error.
func batchResponseBody(t testing.TB, rows int, v Version) []byte {
	t.Helper()
	answer := &FindCoordinatorResponse{}
	for i, key := range manyKeys(rows) {
		node := int32(i%3) + 1
		answer.Coordinators = append(answer.Coordinators, Coordinator{Key: key, NodeID: node, Host: hostOf(node), Port: 9092})
	}
	body, err := encodeAny(answer, nil, v)
	require.NoError(t, err)
	return body
}

func hostOf(node int32) string { return fmt.Sprintf("kafka-%d.kafka.svc.cluster.local", node) }

// These benchmarks compare kafkawire with franz-go's kmsg. Compare only numbers from the same run of this command:
//
//	go test -bench . -run '^$' ./kafkawire
//
// The "unsafe/kmsg" case uses kmsg's UnsafeReadFrom, which doesn't copy strings. The decoded strings are then valid only
// until the input buffer is reused.

func BenchmarkDecodeFindCoordinator(b *testing.B) {
	for _, rows := range []int{1, 500, 10_000} {
		body, keys := batchResponseBody(b, rows, 6), manyKeys(rows)
		ours, theirs := new(FindCoordinatorResponse), kmsg.NewPtrFindCoordinatorResponse()
		theirs.Version = 6
		check := func(b *testing.B, i int, key string, node int32, host string) {
			if want := int32(i%3) + 1; key != keys[i] || node != want || host != hostOf(want) {
				b.Fatalf("wrong coordinator for %s: node %d at %q", key, node, host)
			}
		}

		for _, way := range []struct {
			name   string
			decode func() error
			kmsg   bool
		}{
			{"kafkawire", func() error { return ours.DecodeFor(body, 6, rows) }, false},
			{"kmsg", func() error { return theirs.ReadFrom(body) }, true},
			{"unsafe/kmsg", func() error { return theirs.UnsafeReadFrom(body) }, true},
		} {
			b.Run(fmt.Sprintf("rows=%d/%s", rows, way.name), func(b *testing.B) {
				b.ReportAllocs()
				b.SetBytes(int64(len(body)))
				for b.Loop() {
					if err := way.decode(); err != nil {
						b.Fatal(err)
					}
				}

				for i := range keys {
					if way.kmsg {
						row := &theirs.Coordinators[i]
						check(b, i, row.Key, row.NodeID, row.Host)
					} else {
						row := &ours.Coordinators[i]
						check(b, i, row.Key, row.NodeID, row.Host)
					}
				}
			})
		}
	}
}

func BenchmarkEncodeFindCoordinator(b *testing.B) {
	for _, keys := range []int{1, 500} {
		buffer := make([]byte, 0, 1<<20)
		b.Run(fmt.Sprintf("keys=%d/kafkawire", keys), func(b *testing.B) {
			request := &FindCoordinatorRequest{Keys: manyKeys(keys)}
			header := RequestHeader{Version: 6, ClientID: "coordsvc"}
			b.ReportAllocs()
			for b.Loop() {
				if _, err := AppendRequest(buffer[:0], header, request); err != nil {
					b.Fatal(err)
				}
			}
		})

		b.Run(fmt.Sprintf("keys=%d/kmsg", keys), func(b *testing.B) {
			request := kmsg.NewPtrFindCoordinatorRequest()
			request.Version, request.CoordinatorKeys = 6, manyKeys(keys)
			formatter := kmsg.NewRequestFormatter(kmsg.FormatterClientID("coordsvc"))
			b.ReportAllocs()
			for b.Loop() {
				formatter.AppendRequest(buffer[:0], request, 7)
			}
		})
	}
}
