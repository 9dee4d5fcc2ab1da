package main

import (
	"context"
	"net"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// The bootstrap address is a load balancer that no broker advertises, so the service normally keeps no connection to it.
// After the load balancer has been down, the service must still notice that it is back.
func TestServiceRetriesTheBootstrapAddressAfterAnOutage(t *testing.T) {
	t.Parallel()

	simulate(t, func(t *testing.T, n network) {
		s := n.startStage(t, "staging")
		link := s.insertLink(0)
		dial := s.network.Dial
		balancer := n.freeAddress(t)
		s.brokers = "--kafka-brokers=" + balancer

		var isDown atomic.Bool
		var refused atomic.Int32
		s.network.Dial = func(ctx context.Context, protocol, addr string) (net.Conn, error) {
			switch {
			case addr != balancer:
				return dial(ctx, protocol, addr)
			case isDown.Load():
				refused.Add(1)
				return nil, syscall.ECONNREFUSED
			default:
				return dial(ctx, protocol, s.cluster.Addrs()[0])
			}
		}

		requireExitAfter := func(wait time.Duration, want int) {
			time.Sleep(wait)
			got := s.runViaService(t, "brokers")
			require.Equal(t, want, got.code, got)
		}

		s.serve(t)
		requireExitAfter(5*time.Minute, exitOK)

		isDown.Store(true)
		link.set(fault{"Metadata", closed, 0, always, 0})
		time.Sleep(8 * time.Second)
		link.set(fault{})
		requireExitAfter(10*time.Second, exitFailed)

		refused.Store(0)
		requireExitAfter(time.Minute, exitFailed)
		require.LessOrEqual(t, refused.Load(), int32(5), "dials per minute")

		isDown.Store(false)
		requireExitAfter(25*time.Second, exitOK)
		requireExitAfter(5*time.Minute, exitOK) // by now, the pool has closed its idle connection to the load balancer
	})
}
