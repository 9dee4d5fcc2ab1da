package main

import (
	"net"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/democluster"
	"github.com/coordsvc/coordsvc/kafkawire"
)

func TestBrokersCommandReportsASlowQuorumWithoutWaitingOrFailing(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, n network) {
		layout := democluster.Layout{Brokers: 3}
		layout.Listen = func(int32) (net.Listener, error) { return n.memory.Listen("tcp", "127.0.0.1:0") }
		layout.Alter = func(_ int32, resp kafkawire.Response) {
			if _, isQuorum := resp.(*kafkawire.DescribeQuorumResponse); isQuorum {
				time.Sleep(700 * time.Millisecond)
			}
		}
		brokers, err := democluster.Start(layout)
		require.NoError(t, err)
		t.Cleanup(brokers.Close)

		began := time.Now()
		got := n.coordsvc(t, "brokers", "--kafka-brokers", strings.Join(brokers.Addrs(), ","), "--timeout", "10s")
		require.Equal(t, exitOK, got.code, got.err)
		require.Contains(t, got.err, "coordsvc could not check which node is the active controller: ")
		require.Less(t, time.Since(began), 5*time.Second)
	})
}
