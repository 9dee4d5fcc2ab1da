package kafkatest

import (
	"context"
	"io"
	"net"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// connect returns both ends of a connection to broker:9092 on a new network.
func connect(t *testing.T) (client, server net.Conn) {
	t.Helper()
	network := NewNetwork()
	listener, err := network.Listen("tcp", "broker:9092")
	require.NoError(t, err)
	client, err = network.DialContext(t.Context(), "tcp", "broker:9092")
	require.NoError(t, err)
	server, err = listener.Accept()
	require.NoError(t, err)
	require.NoError(t, listener.Close())
	return client, server
}

func TestInMemoryConnCarriesBytesBothWays(t *testing.T) {
	client, server := connect(t)
	require.Equal(t, "broker:9092", client.RemoteAddr().String())
	require.Equal(t, client.LocalAddr(), server.RemoteAddr())

	for _, way := range []struct{ from, to net.Conn }{{client, server}, {server, client}} {
		_, err := way.from.Write([]byte("hello"))
		require.NoError(t, err)
		got := make([]byte, 5)
		_, err = io.ReadFull(way.to, got)
		require.NoError(t, err)
		require.Equal(t, "hello", string(got))
	}
}

func TestInMemoryNetworkRefusesDialsToAnAddressWithoutAListener(t *testing.T) {
	network := NewNetwork()
	_, err := network.DialContext(t.Context(), "tcp", "nobody:9092")
	require.ErrorIs(t, err, syscall.ECONNREFUSED)
	require.Equal(t, 1, network.Dials("nobody:9092"))

	listener, err := network.Listen("tcp", "broker:0")
	require.NoError(t, err)
	_, err = network.Listen("tcp", listener.Addr().String())
	require.ErrorIs(t, err, syscall.EADDRINUSE)
	require.NoError(t, listener.Close())
	_, err = network.DialContext(t.Context(), "tcp", listener.Addr().String())
	require.ErrorIs(t, err, syscall.ECONNREFUSED)
	_, err = listener.Accept()
	require.ErrorIs(t, err, net.ErrClosed)
}

func TestDialToAnUnresponsiveAddressBlocksUntilTheContextDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := NewNetwork()
		network.SetSilent("broker:9092", true)
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		start := time.Now()
		_, err := network.DialContext(ctx, "tcp", "broker:9092")
		var netErr net.Error
		require.ErrorAs(t, err, &netErr)
		require.True(t, netErr.Timeout())
		require.Equal(t, 5*time.Second, time.Since(start))
	})
}

// The client's reads and writes fail with the same errors as on TCP after either end closes the connection.
func TestInMemoryConnectionReturnsTheSameErrorsAsTCPAfterACloseOrReset(t *testing.T) {
	buf := make([]byte, 16)
	tests := []struct {
		name  string
		end   func(client, server net.Conn)
		read  error // from the client's Read
		write error // from the client's Write
		first string
	}{
		{"peer closed", func(_, s net.Conn) { s.Close() }, io.EOF, syscall.EPIPE, "last words"},
		{"peer reset", func(_, s net.Conn) { s.(*memConn).Reset() }, syscall.ECONNRESET, syscall.ECONNRESET, ""},
		{"closed here", func(c, _ net.Conn) { c.Close() }, net.ErrClosed, net.ErrClosed, ""},
		{"closed here after peer", func(c, s net.Conn) { s.Close(); c.Close() }, net.ErrClosed, net.ErrClosed, ""},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			client, server := connect(t)
			_, err := server.Write([]byte("last words"))
			require.NoError(t, err)
			test.end(client, server)
			if test.first != "" {
				n, err := client.Read(buf)
				require.NoError(t, err)
				require.Equal(t, test.first, string(buf[:n]))
			}
			_, err = client.Read(buf)
			require.ErrorIs(t, err, test.read)
			_, err = client.Write(buf)
			require.ErrorIs(t, err, test.write)
		})
	}
}

func TestInMemoryConnTimesOutReadsAndWritesAtTheDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client, server := connect(t)
		start := time.Now()
		require.NoError(t, client.SetDeadline(start.Add(time.Second)))
		_, err := client.Read(make([]byte, 1))
		require.ErrorIs(t, err, os.ErrDeadlineExceeded)
		_, err = client.Write(make([]byte, socketBuffer+1))
		require.ErrorIs(t, err, os.ErrDeadlineExceeded)
		require.Equal(t, time.Second, time.Since(start))

		// A new deadline also applies to a read that is already blocked.
		require.NoError(t, client.SetDeadline(time.Time{}))
		go func() {
			time.Sleep(time.Second)
			client.SetReadDeadline(time.Now())
		}()
		_, err = client.Read(make([]byte, 1))
		require.ErrorIs(t, err, os.ErrDeadlineExceeded)

		// A deadline that is cleared before it expires has no effect.
		require.NoError(t, client.SetReadDeadline(time.Now().Add(time.Second)))
		require.NoError(t, client.SetReadDeadline(time.Time{}))
		go func() {
			time.Sleep(time.Minute)
			server.Write([]byte{1})
		}()
		_, err = client.Read(make([]byte, 1))
		require.NoError(t, err)
	})
}

// A write blocks when the buffer is full, and continues when the peer reads.
func TestInMemoryConnDeliversAWriteLargerThanItsBuffer(t *testing.T) {
	client, server := connect(t)
	sent := make(chan error, 1)
	go func() {
		_, err := client.Write(make([]byte, 3*socketBuffer))
		client.Close()
		sent <- err
	}()
	got, err := io.Copy(io.Discard, server)
	require.NoError(t, err)
	require.NoError(t, <-sent)
	require.EqualValues(t, 3*socketBuffer, got)
}

// A connection that nobody accepts or resets would make a stopped broker look like a hung one.
func TestDialIsRefusedOrResetIfTheListenerClosesAtTheSameTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for range 50 {
			network := NewNetwork()
			listener, err := network.Listen("tcp", "broker:9092")
			require.NoError(t, err)

			// Dial the listener while it closes. Each turn has about an even chance of leaving a connection in the backlog.
			conn, err := network.DialContext(closingContext{t.Context(), listener}, "tcp", "broker:9092")
			if err != nil {
				require.ErrorIs(t, err, syscall.ECONNREFUSED)
				continue
			}
			require.NoError(t, conn.SetDeadline(time.Now().Add(time.Second)))
			_, err = conn.Read(make([]byte, 1))
			require.ErrorIs(t, err, syscall.ECONNRESET)
		}
	})
}

// A closingContext closes a listener when a dial begins to wait for a place in its backlog.
type closingContext struct {
	context.Context
	listener net.Listener
}

func (c closingContext) Done() <-chan struct{} {
	c.listener.Close()
	return c.Context.Done()
}
