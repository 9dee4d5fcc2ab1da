package kafkaconn

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestFrameReaderDoesNotAllocateTheAnnouncedSizeUpFront(t *testing.T) {
	f := frameReader{src: bytes.NewReader([]byte{1, 0, 0, 0, 'a', 'b'})} // the size prefix announces 16 MiB
	_, err := f.next(maxFrame)
	require.ErrorIs(t, err, io.EOF)
	require.LessOrEqual(t, len(f.buf), firstBuffer)
}

func TestNonKafkaResponseGivesAnErrorWithCauseAndAdvice(t *testing.T) {
	for greeting, want := range map[string][2]string{
		"HTTP/1.1 400\r\n": {`this is an HTTP server and not a Kafka broker (it answers with "HTTP/1.1 400")`, "check the port in kafka.brokers"},
		"J\x00\x00\x00\x0a8.0": {fmt.Sprintf("this is not a Kafka broker (it announces a response of 1241513984 bytes; the maximum is %d)", maxFrameUnproven),
			"check the host and the port in kafka.brokers"},
	} {
		f := frameReader{src: strings.NewReader(greeting), addrSetting: "kafka.brokers"}
		_, err := f.next(maxFrameUnproven)
		cause, advice := Parts(err)
		require.Equal(t, want, [2]string{cause, advice})
	}
}

func TestFrameReaderReassemblesSmallAndLargeFramesFromPartialReads(t *testing.T) {
	var stream []byte
	var want [][]byte
	for i, size := range []int{4, 4092, 4093, 100, 70_000, 4, 300_000, 12, 12} {
		frame := bytes.Repeat([]byte{byte(i)}, size)
		stream = append(stream, byte(size>>24), byte(size>>16), byte(size>>8), byte(size))
		stream = append(stream, frame...)
		want = append(want, frame)
	}
	for _, piece := range []int{1, 3, 1000, 1 << 20} {
		f := frameReader{src: &chunkedReader{bytes.NewReader(stream), piece}}
		for _, frame := range want {
			got, err := f.next(maxFrame)
			require.NoError(t, err)
			require.True(t, bytes.Equal(frame, got))
		}
		_, err := f.next(maxFrame)
		require.ErrorIs(t, err, io.EOF)
		f.shrink()
		require.LessOrEqual(t, len(f.buf), keptBuffer)
	}
}

// A chunkedReader returns at most n bytes from each Read.
type chunkedReader struct {
	io.Reader
	n int
}

func (p *chunkedReader) Read(b []byte) (int, error) { return p.Reader.Read(b[:min(len(b), p.n)]) }

func FuzzFrameReader(f *testing.F) {
	f.Add([]byte{0, 0, 0, 4, 1, 2, 3, 4}, 1)
	f.Add([]byte("HTTP/1.1 200 OK\r\n\r\n"), 3)
	f.Add([]byte{0x15, 3, 3, 0, 2, 2, 40}, 7)

	f.Fuzz(func(t *testing.T, stream []byte, piece int) {
		r := frameReader{src: &chunkedReader{bytes.NewReader(stream), max(1, piece)}}
		read := 0
		for {
			frame, err := r.next(1 << 16)
			if err != nil {
				var wrong frameError
				if !errors.Is(err, io.EOF) && !errors.As(err, &wrong) {
					t.Fatalf("unexpected error %v", err)
				}
				return
			}
			if !bytes.Equal(frame, stream[read+4:read+4+len(frame)]) {
				t.Fatalf("frame at %d is wrong", read)
			}
			read += 4 + len(frame)
		}
	})
}
