package pool

import (
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestBrokerCountsAsStalledAfterRequestsTimeOutOnTwoNewConnections(t *testing.T) {
	silent := &Error{Kind: Timeout, Err: os.ErrDeadlineExceeded}
	dialTimeout := &Error{Kind: Unreachable, Err: os.ErrDeadlineExceeded}
	refused := &Error{Kind: Unreachable, Err: syscall.ECONNREFUSED}

	for name, c := range map[string]struct {
		connections []error // the result of one connection per second; nil means that the broker responds
		want        time.Duration
	}{
		"one is silent":                       {[]error{silent}, 0},
		"one is silent, then dials time out":  {[]error{silent, dialTimeout, dialTimeout}, 0},
		"two are silent":                      {[]error{silent, silent}, 2 * time.Second},
		"two are silent, then dials time out": {[]error{silent, silent, dialTimeout}, 3 * time.Second},
		"a response resets the count":         {[]error{silent, silent, nil, silent}, 0},
		"a refusal resets the count":          {[]error{silent, silent, refused, silent}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cluster := &Cluster{clock: clock{time.Now()}}
				b := &broker{activity: &activity{clock: cluster.clock, clusterServedAt: &cluster.respondedAt}}

				for _, err := range c.connections {
					now := cluster.clock.now()
					cluster.respondedAt.Store(now) // the other brokers keep responding
					if err == nil {
						b.activity.Responded(true)
					} else {
						cluster.noteStall(b, now, err)
					}
					time.Sleep(time.Second)
				}

				require.Equal(t, c.want, b.stalledFor(cluster.clock.now()))
			})
		})
	}
}
