//go:build linux

package test

import (
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"syscall"
	"time"
)

func unreadRESTAnswers(address string) error {
	conn, err := net.Dial("tcp", address)
	if err != nil {
		return err
	}
	defer conn.Close()

	body := `{"keys":["` + strings.Join(attackKeys(), `","`) + `"]}`
	for range 10 {
		_ = conn.SetWriteDeadline(time.Now().Add(time.Second))
		if _, err := fmt.Fprintf(conn, "POST /v1/coordinators:find HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n%s", len(body), body); err != nil {
			return nil
		}
	}
	time.Sleep(time.Second)
	return nil
}

func oddRequests(address string) error {
	const post = "POST /v1/coordinators:find HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\n"
	deep := strings.Repeat("[", 1<<20)

	for _, c := range []struct{ raw, want string }{
		{post + "Content-Length: 3\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\nGET /v1/brokers HTTP/1.1\r\nHost: x\r\n\r\n", "400"}, // request smuggling: the chunked body is empty, hence the 400
		{post + "Content-Length: 3\r\nContent-Length: 30\r\n\r\n{}", "400"},
		{post + "Transfer-Encoding: chunked\r\nTransfer-Encoding: identity\r\n\r\n0\r\n\r\n", "501"},
		{post + "Transfer-Encoding : chunked\r\n\r\n0\r\n\r\n", "400"},
		{post + "Transfer-Encoding: chunked\r\n\r\nfffffffffffffffff\r\n", "400"},
		{post + fmt.Sprintf("Content-Length: %d\r\n\r\n{\"keys\":%s", len(deep)+8, deep), "400"},
		{post + "Content-Length: 25\r\n\r\n{\"keys\":[],\"keys\":[\"a\"]}\n", "400"},
		{post + "Content-Length: 14\r\n\r\n{\"keys\":[\"\xff\"]}", "400"},
		{post + "Content-Length: 17\r\n\r\n{\"keys\":[\"a\"]}{}\n", "400"},
		{post + "Content-Encoding: gzip\r\nContent-Length: 2\r\n\r\n{}", "415"},
		{post + "X-HTTP-Method-Override: GET\r\nContent-Length: 14\r\n\r\n{\"keys\":[\"a\"]}", "200"},
		{"GET /v1/coordinators/GROUP/../../../etc/passwd HTTP/1.1\r\nHost: x\r\n\r\n", "404"},
		{"GET /docs/../../etc/passwd HTTP/1.1\r\nHost: x\r\n\r\n", "404"},
		{"GET /docs/..%2f..%2fetc/passwd HTTP/1.1\r\nHost: x\r\n\r\n", "404"},
		{"GET http://elsewhere/v1/brokers HTTP/1.1\r\nHost: x\r\n\r\n", "200"},
		{"GET /v1/brokers HTTP/1.1\r\nHost: x\r\nHost: y\r\n\r\n", "400"},
		{"GET /v1/brokers HTTP/1.1\r\nHost: x\r\nGrpc-Metadata-Authorization: Bearer x\r\n\r\n", "200"},
		{"GET /v1/brokers HTTP/1.1\r\nHost: x\r\n" + strings.Repeat("a: b\r\n", 50_000) + "\r\n", "431"},
		{"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", "404"},
	} {
		got, err := statusLineFor(address, c.raw)
		if err != nil || !strings.HasPrefix(got, "HTTP/1.1 "+c.want) {
			return fmt.Errorf("%.80q: %.60q %w, want %s", c.raw, got, err, c.want)
		}
	}
	return nil
}

func largeHeaders(address string) error {
	got, err := statusLineFor(address, "GET /readyz HTTP/1.1\r\nHost: x\r\nX-Large: "+strings.Repeat("x", 4<<20)+"\r\n\r\n")

	// The server closes the connection without reading the whole request, so a reset can arrive in place of the response.
	if got == "HTTP/1.1 431" || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, io.EOF) {
		return nil
	}
	return fmt.Errorf("%q %w, want 431", got, err)
}

func sendSlowly(address string) error {
	conn, err := net.Dial("tcp", address)
	if err != nil {
		return err
	}
	defer conn.Close()
	for range 8 { // takes 0.8 s, well within the server's 5 s timeout for headers
		if _, err := io.WriteString(conn, "G"); err != nil {
			return nil
		}
		time.Sleep(100 * time.Millisecond)
	}
	return nil
}

// statusLineFor sends raw bytes and returns the start of the response's status line, such as "HTTP/1.1 400".
func statusLineFor(address, raw string) (string, error) {
	conn, err := net.Dial("tcp", address)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(time.Minute))
	go func() { _, _ = io.WriteString(conn, raw) }()
	status := make([]byte, len("HTTP/1.1 400"))
	_, err = io.ReadFull(conn, status)
	return string(status), err
}
