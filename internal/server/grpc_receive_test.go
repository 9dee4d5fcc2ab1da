package server

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"encoding/base64"
	"encoding/binary"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	spb "google.golang.org/genproto/googleapis/rpc/status"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
)

// sendMessages sends the raw messages on one FindCoordinators stream and returns the response. If halfClose is true, it
// closes the sending side after the last message.
func sendMessages(t *testing.T, r *runningServer, messages []string, halfClose bool, opts ...grpc.CallOption) (*coordsvcv1.FindCoordinatorsResponse, error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	stream, err := r.conn.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true},
		coordsvcv1.CoordinatorService_FindCoordinators_FullMethodName, append(opts, grpc.ForceCodec(rawCodec{}))...)
	require.NoError(t, err)
	for _, m := range messages {
		if stream.SendMsg(m) != nil {
			break // the server has already responded
		}
	}
	if halfClose {
		require.NoError(t, stream.CloseSend())
	}
	resp := new(coordsvcv1.FindCoordinatorsResponse)
	return resp, stream.RecvMsg(resp)
}

// TestReceive checks how the server handles gRPC requests that are oversized, malformed or too slow, or that don't consist
// of exactly one message. It also fails if grpc-go's stream type no longer implements messageStream.
func TestReceive(t *testing.T) {
	t.Parallel()
	const most = 100_000
	limits := &limitCounter{counts: map[string]int{}}
	limited := func(c *Config) { c.MaxMessageBytes, c.OnLimit = most, limits.met }
	r := start(t, &fakeService{}, limited)
	hasty := start(t, &fakeService{}, limited, func(c *Config) { c.bodyTimeout = time.Second }) // a server that times out quickly, for cases that leave the stream open

	good, err := proto.Marshal(&coordsvcv1.FindCoordinatorsRequest{Keys: []string{"orders", "", "orders"}})
	require.NoError(t, err)
	largest, err := proto.Marshal(&coordsvcv1.FindCoordinatorsRequest{Keys: []string{strings.Repeat("k", most-4)}})
	require.NoError(t, err)
	require.Len(t, largest, most)
	zipped := grpc.UseCompressor("gzip")

	for _, c := range []struct {
		name     string
		messages []string
		open     bool // the client does not half-close
		opts     []grpc.CallOption
		want     codes.Code
		reason   string
		text     string
	}{
		{name: "one message", messages: []string{string(good)}},
		{name: "the empty message", messages: []string{""}},
		{name: "the largest message", messages: []string{string(largest)}},
		{name: "the largest message, compressed", messages: []string{string(largest)}, opts: []grpc.CallOption{zipped}},
		{name: "one byte over the limit", messages: []string{string(largest) + "x"}, want: codes.ResourceExhausted, reason: "REQUEST_TOO_LARGE", text: "of 100001 bytes"},
		{name: "one byte over the limit, compressed", messages: []string{string(largest) + "x"}, opts: []grpc.CallOption{zipped}, want: codes.ResourceExhausted, reason: "REQUEST_TOO_LARGE", text: "exceeds the limit of 100000 bytes"},
		{name: "2 MiB of zeros compressed to 2 KiB", messages: []string{strings.Repeat("\x00", 2<<20)}, opts: []grpc.CallOption{zipped}, want: codes.ResourceExhausted, reason: "REQUEST_TOO_LARGE"},
		{name: "no message", want: codes.InvalidArgument, reason: "INCOMPLETE_BODY"},
		{name: "two messages", messages: []string{string(good), string(good)}, want: codes.InvalidArgument, reason: "MALFORMED_REQUEST", text: "more than one message"},
		{name: "invalid protobuf", messages: []string{"\x0a\xff"}, want: codes.InvalidArgument, reason: "MALFORMED_REQUEST", text: "not a coordsvc.v1.FindCoordinatorsRequest"},
		{name: "invalid UTF-8", messages: []string{"\x12\x01\xff"}, want: codes.InvalidArgument, reason: "MALFORMED_REQUEST", text: "UTF-8"},
		{name: "no message, stream left open", open: true, want: codes.DeadlineExceeded, reason: "REQUEST_TOO_SLOW"},
		{name: "one message, stream left open", messages: []string{string(good)}, open: true, want: codes.DeadlineExceeded, reason: "REQUEST_TOO_SLOW", text: "within 1s"},
	} {
		t.Run(c.name, func(t *testing.T) {
			server := r
			if c.open {
				server = hasty
			}

			resp, err := sendMessages(t, server, c.messages, !c.open, c.opts...)
			require.Equal(t, c.want, status.Code(err), "%v", err)
			if c.want != codes.OK {
				require.Equal(t, c.reason, errorInfoOf(status.Convert(err)).GetReason(), "%v", err)
				require.ErrorContains(t, err, c.text)
				return
			}

			sent := new(coordsvcv1.FindCoordinatorsRequest)
			require.NoError(t, proto.Unmarshal([]byte(c.messages[0]), sent))
			require.Len(t, resp.GetResults(), len(sent.GetKeys()))
		})
	}

	require.Equal(t, 3, limits.count(LimitMessageBytes))
	for _, server := range []*runningServer{r, hasty} {
		require.Eventually(t, func() bool { return server.inFlight.count() == 0 && server.memory.used.Load() == 0 }, time.Minute, time.Millisecond)
	}
}

func TestGRPCAcceptsGzipAndRejectsCorruptOrTruncatedMessages(t *testing.T) {
	r := start(t, &fakeService{})
	var zipped bytes.Buffer
	w := gzip.NewWriter(&zipped)
	_, _ = w.Write([]byte("\x12\x06orders"))
	require.NoError(t, w.Close())

	for name, c := range map[string]struct {
		encoding string
		frame    []byte
		want     string // the status code and the reason
	}{
		"gzip":                                {"gzip", frameOf(1, zipped.Bytes()), "0 "},
		"gzip declared, message uncompressed": {"gzip", frameOf(0, []byte("\x12\x06orders")), "0 "},
		"truncated gzip":                      {"gzip", frameOf(1, zipped.Bytes()[:12]), "3 MALFORMED_REQUEST"},
		"marked as compressed, but not gzip":  {"gzip", frameOf(1, []byte("orders")), "3 MALFORMED_REQUEST"},
		"gzip without Grpc-Encoding":          {"", frameOf(1, zipped.Bytes()), "3 MALFORMED_REQUEST"},
		"shorter than the declared length":    {"", frameOf(0, []byte("\x12\x06orders"))[:8], "3 INCOMPLETE_BODY"},
		"half a header":                       {"", []byte{0, 0}, "3 INCOMPLETE_BODY"},
	} {
		t.Run(name, func(t *testing.T) { require.Equal(t, c.want, rawGRPC(t, r, c.encoding, c.frame)) })
	}

	require.Eventually(t, func() bool { return r.inFlight.count() == 0 && r.memory.used.Load() == 0 }, time.Minute, time.Millisecond)
}

// frameOf returns the message with gRPC's five-byte prefix, which holds the compression flag and the length.
func frameOf(compressed byte, message []byte) []byte {
	return append(binary.BigEndian.AppendUint32([]byte{compressed}, uint32(len(message))), message...)
}

// rawGRPC sends the given bytes as the HTTP/2 body of a gRPC call, and returns the status code and the error reason of the
// response, separated by a space.
func rawGRPC(t *testing.T, r *runningServer, compression string, body []byte) string {
	t.Helper()
	transport := &http.Transport{Protocols: new(http.Protocols)}
	transport.Protocols.SetUnencryptedHTTP2(true)
	defer transport.CloseIdleConnections()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodPost,
		"http://"+r.GRPCAddr().String()+coordsvcv1.CoordinatorService_FindCoordinators_FullMethodName, bytes.NewReader(body))
	require.NoError(t, err)
	req.Header.Set("Content-Type", "application/grpc")
	req.Header.Set("Te", "trailers")
	if compression != "" {
		req.Header.Set("Grpc-Encoding", compression)
	}

	resp, err := transport.RoundTrip(req)
	require.NoError(t, err)
	_, err = io.Copy(io.Discard, resp.Body)
	require.NoError(t, err)
	require.NoError(t, resp.Body.Close())

	code := cmp.Or(resp.Header.Get("Grpc-Status"), resp.Trailer.Get("Grpc-Status"))
	details, err := base64.RawStdEncoding.DecodeString(cmp.Or(resp.Header.Get("Grpc-Status-Details-Bin"), resp.Trailer.Get("Grpc-Status-Details-Bin")))
	require.NoError(t, err)
	answered := new(spb.Status)
	require.NoError(t, proto.Unmarshal(details, answered))
	return code + " " + errorInfoOf(status.FromProto(answered)).GetReason()
}

// FuzzCountEntries checks that countEntries finds the same number of keys as proto.Unmarshal in every valid message.
func FuzzCountEntries(f *testing.F) {
	for _, keys := range [][]string{nil, {""}, {"a", "b"}, {strings.Repeat("k", 127), strings.Repeat("k", 128), "x"}} {
		message, err := proto.Marshal(&coordsvcv1.FindCoordinatorsRequest{KeyType: coordsvcv1.KeyType_SHARE, Keys: keys})
		require.NoError(f, err)
		f.Add(message)
	}
	f.Add([]byte("\x92\x00\x01a\x12\x00\x12\x05ab")) // an overlong tag, and a length that points past the end
	f.Fuzz(func(t *testing.T, message []byte) {
		req := new(coordsvcv1.FindCoordinatorsRequest)
		if proto.Unmarshal(message, req) == nil {
			require.Equal(t, len(req.GetKeys()), countEntries(message, keysField))
		}
	})
}

// Each gRPC call has a timer that ends its stream if the request doesn't arrive in time. With fast and slow calls running at
// once, no call may be refused before its own timeout has expired.
func TestEachConcurrentGRPCCallGetsTheFullTimeoutToSendItsRequest(t *testing.T) {
	t.Parallel()
	const limit = 100 * time.Millisecond
	r := start(t, &fakeService{}, func(c *Config) { c.bodyTimeout = limit })
	good, err := proto.Marshal(&coordsvcv1.FindCoordinatorsRequest{Keys: []string{"orders"}})
	require.NoError(t, err)

	const never = -1
	call := func(pause time.Duration) (took time.Duration, err error) {
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		defer cancel()
		began := time.Now()
		stream, err := r.conn.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true},
			coordsvcv1.CoordinatorService_FindCoordinators_FullMethodName, grpc.ForceCodec(rawCodec{}))
		if err != nil {
			return 0, err
		}
		time.Sleep(pause)
		if pause != never && stream.SendMsg(string(good)) == nil {
			_ = stream.CloseSend()
		}
		err = stream.RecvMsg(new(coordsvcv1.FindCoordinatorsResponse))
		return time.Since(began), err
	}

	var calls sync.WaitGroup
	ends := time.Now().Add(2 * time.Second)
	for i := range 60 {
		calls.Go(func() {
			for n := i; time.Now().Before(ends); n++ {
				pause := [...]time.Duration{0, 0, 0, limit / 2, limit, never}[n%6]
				took, err := call(pause)
				hasTimedOut := reasonOf(err) == "REQUEST_TOO_SLOW" || reasonOf(err) == "OVERLOADED" // the latter if the CPU is busy
				switch {
				case err == nil && pause == never:
					t.Error("a call succeeded although it sent no message")
				case err != nil && !hasTimedOut:
					t.Error(err)
				case err != nil && took < limit:
					t.Errorf("a call was refused as too slow after %v, but the timeout is %v", took, limit)
				}
			}
		})
	}
	calls.Wait()
}
