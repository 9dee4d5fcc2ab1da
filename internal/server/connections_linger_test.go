package server

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// nginx asks to close each connection, and takes an instance for dead if it is reset. Python's clients send the whole body
// before they read the response.
func TestRefusedClientCanFinishSendingAndThenReadTheResponse(t *testing.T) {
	t.Parallel()
	r := start(t, &fakeService{}, func(c *Config) { c.MaxMessageBytes = 4096 })
	const find = "POST /v1/coordinators:find HTTP/1.1\r\nContent-Type: application/json\r\n"
	const closing = "Connection: close\r\n"

	for _, c := range []struct {
		name, head   string
		size, status int
	}{
		{"no route", "POST /nothing HTTP/1.0\r\n", 100_000, http.StatusNotFound},
		{"too large", find + closing, 100_000, http.StatusRequestEntityTooLarge},
		{"too large, on a connection to keep", find, 9 << 20, http.StatusRequestEntityTooLarge},
		{"not waiting for permission", find + closing + "Expect: 100-continue\r\n", 100_000, http.StatusRequestEntityTooLarge},
		{"refused by net/http", find + closing + "Authorization: Bearer \x1b[0m\r\n", 100_000, http.StatusBadRequest},
		{"console", "PUT /console/lookup HTTP/1.0\r\n", 100_000, http.StatusMethodNotAllowed},
		{"body ignored", "OPTIONS /v1/brokers HTTP/1.0\r\n", 100_000, http.StatusNoContent},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			socket, err := net.Dial("tcp", r.HTTPAddr().String())
			require.NoError(t, err)
			defer socket.Close()

			_, err = fmt.Fprintf(socket, "%sHost: x\r\nContent-Length: %d\r\n\r\n%s", c.head, c.size, make([]byte, c.size))
			require.NoError(t, err)
			received := bufio.NewReader(socket)
			response, err := http.ReadResponse(received, nil)
			require.NoError(t, err)
			defer response.Body.Close()
			require.Equal(t, c.status, response.StatusCode)

			_, err = io.Copy(io.Discard, received)
			require.NoError(t, err, "the connection must end without a reset")
		})
	}
}

// A TCP proxy may close both directions when ours ends, and a client that is still sending would lose the response.
func TestRefusalOfALongBodyLeavesBothDirectionsOpen(t *testing.T) {
	t.Parallel()
	r := start(t, &fakeService{})

	for name, head := range map[string]string{
		"a long body":           "POST /nothing HTTP/1.1\r\nContent-Length: 1000000\r\n",
		"a connection to close": "POST /nothing HTTP/1.1\r\nContent-Length: 100000\r\nConnection: close\r\n",
		"the console":           "PUT /console/lookup HTTP/1.1\r\nContent-Length: 1000000\r\n",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			socket, err := net.Dial("tcp", r.HTTPAddr().String())
			require.NoError(t, err)
			defer socket.Close()

			began := time.Now()
			require.GreaterOrEqual(t, sendRaw(t, socket, head+"Host: x\r\n\r\n").status, http.StatusBadRequest)
			_, err = io.Copy(io.Discard, socket)

			require.NoError(t, err)
			require.GreaterOrEqual(t, time.Since(began), lingerSilence)
		})
	}
}

// An HTTP/1.0 response ends with the connection. These clients never fall silent, so they would miss their deadline if the
// server lingered first.
func TestOurDirectionEndsAtOnceUnlessALongBodyIsUnread(t *testing.T) {
	t.Parallel()
	r := start(t, &fakeService{})

	for path, body := range map[string]string{"/nothing": "{}", "/v1/coordinators:find": strings.Repeat("x", 2*largeRequestBytes)} {
		socket, err := net.Dial("tcp", r.HTTPAddr().String())
		require.NoError(t, err)
		defer socket.Close()
		sendRaw(t, socket, fmt.Sprintf("POST %s HTTP/1.0\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n%s", path, len(body), body))
		sendUntilClosed(socket)

		_, err = io.Copy(io.Discard, socket)
		require.NotErrorIs(t, err, os.ErrDeadlineExceeded, path)
	}
}

// keepSending sends a request that the server refuses, and then its endless body, until the server closes the socket.
func keepSending(t *testing.T, r *runningServer) (closed <-chan struct{}) {
	t.Helper()
	socket, err := net.Dial("tcp", r.HTTPAddr().String())
	require.NoError(t, err)
	t.Cleanup(func() { socket.Close() })
	require.Equal(t, http.StatusNotFound, sendRaw(t, socket, "POST /nothing HTTP/1.0\r\nContent-Length: 1000000\r\n\r\n").status)
	return sendUntilClosed(socket)
}

func sendUntilClosed(socket net.Conn) (closed <-chan struct{}) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		for err := error(nil); err == nil; {
			time.Sleep(10 * time.Millisecond)
			_, err = socket.Write([]byte("more"))
		}
	}()
	return done
}

func TestClosingConnectionGivesWayAtTheLimit(t *testing.T) {
	t.Parallel()
	s := startLimited(t, &fakeService{}, 1, transport{})
	closed := keepSending(t, s.runningServer)

	s.leak(t, transport{})

	<-closed
	require.Contains(t, s.log.String(), "closes idle ones")
}
