package connlimit

import (
	"context"
	"io"
	"log/slog"
	"net"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestEndingOurDirectionWaitsOnlyForAClientThatMayBeSending(t *testing.T) {
	port, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	conns := New(10, 10, slog.New(slog.DiscardHandler))
	listener := conns.Listener(port, RESTPort)
	defer listener.Close()

	post := func(length int64) *http.Request { return &http.Request{ProtoMajor: 1, ContentLength: length} }
	for _, c := range []struct {
		name         string
		request      *http.Request
		isFollowedUp bool
		leavesUnread string
	}{
		{"a long body", post(largeRequestBytes + 1), false, ""},
		{"a body of unknown length", post(-1), false, ""},
		{"a short body", post(largeRequestBytes), false, "more"},
		{"a long body before the latest request", post(largeRequestBytes + 1), true, "more"},
	} {
		theirs, err := net.Dial("tcp", port.Addr().String())
		require.NoError(t, err)
		_, err = io.WriteString(theirs, "more")
		require.NoError(t, err)
		require.NoError(t, theirs.Close())
		ours, err := listener.Accept()
		require.NoError(t, err)

		NoteUnreadBody(c.request.WithContext(conns.ConnContext(t.Context(), ours)))
		if c.isFollowedUp {
			conns.ConnState(ours, http.StateActive)
		}
		require.NoError(t, ours.(*lingeringSocket).CloseWrite())

		unread, err := io.ReadAll(ours)
		require.NoError(t, err)
		require.Equal(t, c.leavesUnread, string(unread), c.name)
		require.NoError(t, ours.Close())
	}
}

func TestClosingConnectionWaitsForASlowClientButNotForever(t *testing.T) {
	const pause = 300 * time.Millisecond
	for _, c := range []struct {
		name         string
		pieces, size int
		closes       bool
		stopsAfter   time.Duration
		want         time.Duration
	}{
		{"the client closes", 10, 1, true, time.Hour, 10 * pause},
		{"the client falls silent", 10, 1, false, time.Hour, 10*pause + lingerSilence},
		{"the client never stops", 1000, 1, false, time.Hour, MaxReceiveTime.Truncate(pause) + pause},
		{"the client sends too much", 1000, maxLingerBytes / 16, false, time.Hour, 16 * pause},
		{"the server stops", 1000, 1, false, pause + pause/2, 2 * pause},
		{"the server has stopped", 1000, 1, false, 0, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			ours, theirs := net.Pipe()
			defer time.Sleep(pause) // lets the client see the end
			defer ours.Close()
			go func() {
				piece := make([]byte, c.size)
				for range c.pieces {
					time.Sleep(pause)
					if _, err := theirs.Write(piece); err != nil {
						return
					}
				}
				if c.closes {
					theirs.Close()
				}
			}()
			ctx, cancel := context.WithTimeout(t.Context(), c.stopsAfter)
			defer cancel()

			began := time.Now()
			discardInput(ctx, ours)

			require.Equal(t, c.want, time.Since(began), c.name)
		})
	}
}
