package server

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"testing"
	"testing/synctest"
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

func TestClosingConnectionWaitsForASlowClientButNotForever(t *testing.T) {
	const pause = lingerSilence / 2
	for _, c := range []struct {
		name   string
		pieces int
		closes bool
		want   time.Duration
	}{
		{"the client closes", 10, true, 10 * pause},
		{"the client falls silent", 10, false, 10*pause + lingerSilence},
		{"the client never stops", 1000, false, readBodyTimeout},
	} {
		synctest.Test(t, func(t *testing.T) {
			ours, theirs := net.Pipe()
			defer time.Sleep(pause) // lets the client see the end
			defer ours.Close()
			go func() {
				for range c.pieces {
					time.Sleep(pause)
					if _, err := theirs.Write([]byte("more")); err != nil {
						return
					}
				}
				if c.closes {
					theirs.Close()
				}
			}()

			began := time.Now()
			discardInput(ours)

			require.Equal(t, c.want, time.Since(began), c.name)
		})
	}
}

// keepSending sends a request that the server refuses, and then its endless body, until the server closes the socket.
func keepSending(t *testing.T, r *runningServer) (closed <-chan struct{}) {
	t.Helper()
	socket, err := net.Dial("tcp", r.HTTPAddr().String())
	require.NoError(t, err)
	t.Cleanup(func() { socket.Close() })
	require.Equal(t, http.StatusNotFound, sendRaw(t, socket, "POST /nothing HTTP/1.0\r\nContent-Length: 1000000\r\n\r\n").status)

	done := make(chan struct{})
	go func() {
		defer close(done)
		for err == nil {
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

func TestConnectionClosesAtOnceAfterItsListener(t *testing.T) {
	t.Parallel()
	port, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	listener := newConnections(minConnections, nil).listener(port, restPort)
	client, err := net.Dial("tcp", port.Addr().String())
	require.NoError(t, err)
	defer client.Close()
	socket, err := listener.Accept()
	require.NoError(t, err)
	_, err = io.WriteString(client, "unread")
	require.NoError(t, err)
	_, err = socket.Read(make([]byte, 1))
	require.NoError(t, err)

	require.NoError(t, listener.Close())
	require.NoError(t, socket.Close())

	_, err = io.ReadAll(client)
	require.Error(t, err, "the reset shows that Close hasn't waited for the client's data")
}
