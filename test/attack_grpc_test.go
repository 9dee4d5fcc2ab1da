//go:build linux

package test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"strings"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/protobuf/proto"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
)

// An attacker is an HTTP/2 connection on which a test writes individual frames, so that it can misuse the protocol.
type attacker struct {
	net.Conn
	*http2.Framer

	headers bytes.Buffer
	encoder *hpack.Encoder
	stream  uint32
}

func attack(address string, settings ...http2.Setting) (*attacker, error) {
	conn, err := net.Dial("tcp", address)
	if err != nil {
		return nil, err
	}
	_ = conn.SetDeadline(time.Now().Add(30 * time.Second))
	a := &attacker{Conn: conn, Framer: http2.NewFramer(conn, conn), stream: 1}
	a.encoder = hpack.NewEncoder(&a.headers)
	if _, err := io.WriteString(conn, http2.ClientPreface); err != nil {
		return nil, err
	}
	return a, a.WriteSettings(settings...)
}

// open starts a FindCoordinators call on a new stream. It uses a.stream as the stream's id, and adds 2 to a.stream,
// because an HTTP/2 client uses only odd ids.
func (a *attacker) open(endHeaders bool, more ...hpack.HeaderField) error {
	a.headers.Reset()
	for _, f := range append([]hpack.HeaderField{
		{Name: ":method", Value: "POST"},
		{Name: ":scheme", Value: "http"},
		{Name: ":path", Value: coordsvcv1.CoordinatorService_FindCoordinators_FullMethodName},
		{Name: ":authority", Value: "coordsvc"},
		{Name: "content-type", Value: "application/grpc"},
		{Name: "te", Value: "trailers"},
	}, more...) {
		_ = a.encoder.WriteField(f)
	}
	a.stream += 2
	return a.WriteHeaders(http2.HeadersFrameParam{StreamID: a.stream - 2, BlockFragment: a.headers.Bytes(), EndHeaders: endHeaders})
}

// read discards the server's frames until the connection ends.
func (a *attacker) read() {
	for {
		if _, err := a.ReadFrame(); err != nil {
			return
		}
	}
}

func rapidReset(address string) error {
	a, err := attack(address)
	if err != nil {
		return err
	}
	defer a.Close()

	go a.read()
	for range 10_000 {
		if a.open(true) != nil || a.WriteRSTStream(a.stream-2, http2.ErrCodeCancel) != nil {
			return nil // the server has closed the connection
		}
	}
	return nil
}

func endlessContinuation(address string) error {
	a, err := attack(address)
	if err != nil {
		return err
	}
	defer a.Close()

	go a.read()
	if err := a.open(false); err != nil {
		return err
	}
	for range 2_000 {
		a.headers.Reset()
		_ = a.encoder.WriteField(hpack.HeaderField{Name: "x-more", Value: strings.Repeat("x", 8<<10), Sensitive: true})
		if a.WriteContinuation(a.stream-2, false, a.headers.Bytes()) != nil {
			return nil
		}
	}
	return fmt.Errorf("the server accepted 16 MB of headers")
}

func headerBomb(address string) error {
	a, err := attack(address)
	if err != nil {
		return err
	}
	defer a.Close()

	go a.read()
	// This field fits into HPACK's dynamic table, so each repetition takes only one byte on the wire.
	large := hpack.HeaderField{Name: "x-large", Value: strings.Repeat("x", 3<<10)}
	for range 200 {
		fields := make([]hpack.HeaderField, 2_000)
		for i := range fields {
			fields[i] = large
		}
		if a.open(true, fields...) != nil {
			return nil
		}
	}
	return nil
}

func pingFlood(address string) error {
	a, err := attack(address)
	if err != nil {
		return err
	}
	defer a.Close()

	go a.read()
	for range 50_000 {
		if a.WritePing(false, [8]byte{}) != nil {
			return nil
		}
	}
	return nil
}

func settingsFlood(address string) error {
	a, err := attack(address)
	if err != nil {
		return err
	}
	defer a.Close()

	_ = a.SetWriteDeadline(time.Now().Add(3 * time.Second))
	for range 200_000 {
		if a.WriteSettings(http2.Setting{ID: http2.SettingMaxFrameSize, Val: 1 << 14}) != nil {
			return nil
		}
	}
	return nil
}

func callsWithoutMessage(address string) error {
	a, err := attack(address)
	if err != nil {
		return err
	}
	defer a.Close()

	go a.read()
	for range 400 {
		if err := a.open(true); err != nil {
			return err
		}
	}
	time.Sleep(200 * time.Millisecond)
	return nil
}

func unreadAnswers(address string) error {
	many, err := proto.Marshal(&coordsvcv1.FindCoordinatorsRequest{Keys: attackKeys()})
	if err != nil {
		return err
	}
	message := append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(many))), many...)

	a, err := attack(address, http2.Setting{ID: http2.SettingInitialWindowSize, Val: 0})
	if err != nil {
		return err
	}
	defer a.Close()

	go a.read()
	for range 10 {
		if err := a.open(true); err != nil {
			return err
		}
		for rest := message; len(rest) > 0; {
			n := min(len(rest), 1<<14)
			if err := a.WriteData(a.stream-2, n == len(rest), rest[:n]); err != nil {
				return err
			}
			rest = rest[n:]
		}
	}
	time.Sleep(time.Second)
	return nil
}
