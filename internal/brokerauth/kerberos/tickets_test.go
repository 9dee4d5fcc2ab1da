package kerberos

import (
	"errors"
	"log/slog"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
)

func TestTicketExpiresOnTimeAfterASystemSleepOrAClockRollback(t *testing.T) {
	issue := func() (*ticket, error) {
		now := time.Now()
		reply := &messages.KDCRepFields{DecryptedEncPart: messages.EncKDCRepPart{AuthTime: now, EndTime: now.Add(time.Hour)}}
		return newTicket(principal{}, reply, now), nil
	}

	for name, after := range map[string]func(testing.TB, time.Time, time.Duration) time.Time{
		"the machine slept":           testenv.AfterSleep,
		"the wall clock was set back": testenv.AfterClockSetBack,
	} {
		t.Run(name, func(t *testing.T) {
			cache := &tickets{logger: slog.New(slog.DiscardHandler), slots: map[slotID]*ticket{}}
			first, err := cache.get(t.Context(), slotID{}, issue)
			require.NoError(t, err)

			ticketAfter := func(d time.Duration) *ticket {
				first.refreshAt = after(t, first.refreshAt, d)
				first.expires = after(t, first.expires, d)

				got, err := cache.get(t.Context(), slotID{}, issue)
				require.NoError(t, err)
				return got
			}

			require.Same(t, first, ticketAfter(10*time.Minute), "a fresh ticket is kept")
			require.NotSame(t, first, ticketAfter(time.Hour), "an expired ticket is replaced")
		})
	}
}

func TestFailedTicketRefreshesForManyBrokersLogOnlyOneWarning(t *testing.T) {
	var log testenv.Buffer
	cache := &tickets{logger: slog.New(slog.NewTextHandler(&log, nil)), slots: map[slotID]*ticket{}}
	old := &ticket{refreshAt: time.Now().Add(-time.Minute), expires: time.Now().Add(time.Hour)}

	for broker := range 150 {
		id := slotID{server: strconv.Itoa(broker)}
		cache.slots[id] = old

		got, refresh := cache.begin(id, func() (*ticket, error) { return nil, errors.New("the KDC is down") })
		<-refresh

		require.Same(t, old, got)
	}

	require.Equal(t, 1, strings.Count(log.String(), "cannot get a new Kerberos ticket"))
}
