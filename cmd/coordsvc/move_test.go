package main

import (
	"context"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/democluster"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// A balancer simulates a load balancer: a bootstrap address that no broker advertises. It sends new connections to its
// targets in round-robin order.
type balancer struct {
	targets atomic.Pointer[[]string]
	dials   atomic.Int64
}

func (b *balancer) pointTo(targets ...string) { b.targets.Store(&targets) }

// insertBalancer puts a simulated load balancer in front of the brokers, and makes its address the only bootstrap address.
func (s *stage) insertBalancer(t *testing.T) *balancer {
	t.Helper()

	b := new(balancer)
	b.pointTo(s.cluster.Addrs()...)

	own := s.network.freeAddress(t)
	s.brokers = "--kafka-brokers=" + own

	dial := s.network.Dial
	s.network.Dial = func(ctx context.Context, protocol, addr string) (net.Conn, error) {
		if addr == own {
			targets := *b.targets.Load()
			addr = targets[int(b.dials.Add(1))%len(targets)]
		}

		return dial(ctx, protocol, addr)
	}

	return b
}

// startGreenCluster starts a second cluster, which has one broker and the cluster id "green". It returns the broker's
// address and a counter of its FindCoordinator responses.
func (n network) startGreenCluster(t *testing.T) (addr string, lookups *atomic.Int32) {
	t.Helper()

	lookups = new(atomic.Int32)
	green := n.startLayout(t, democluster.Layout{Brokers: 1, Voters: []int32{1}, Unused: true, Alter: func(_ int32, resp kafkawire.Response) {
		switch resp := resp.(type) {
		case *kafkawire.MetadataResponse:
			resp.ClusterID = "green"
		case *kafkawire.FindCoordinatorResponse:
			lookups.Add(1)
		}
	}})

	return green.cluster.Addrs()[0], lookups
}

func TestServiceWarnsIfTheBootstrapAddressMovesToAnotherCluster(t *testing.T) {
	t.Parallel()

	simulate(t, func(t *testing.T, n network) {
		s := n.startStage(t, "staging")
		lb := s.insertBalancer(t)
		green, _ := n.startGreenCluster(t)
		s.serve(t, "--admin-key-partitions-interval=0s")
		before := s.runViaService(t, "lookup", "orders")

		requireState := func(gauge string, isWhole bool) {
			_, metrics := n.get(t, s.admin+"/metrics")
			require.Contains(t, metrics, "\ncoordsvc_mixed_clusters "+gauge+"\n")
			require.Equal(t, isWhole, s.runViaService(t, "is-whole").code == exitOK)
		}
		requireState("0", true)

		lb.pointTo(green)
		time.Sleep(time.Minute)
		requireState("1", false)
		require.Contains(t, s.runViaService(t, "ok-to-stop", "1", "-o", "json").out, "MIXED_CLUSTERS")

		verdict := s.runViaService(t, "ok-to-stop", "1")
		require.Equal(t, 1, strings.Count(verdict.out+verdict.err, `"green"`), verdict)

		_, page := n.get(t, s.url+"/console/ok-to-stop?nodeIds=1")
		require.Contains(t, copyAs.ReplaceAllString(page, ""), "now lead to another cluster")

		after := s.runViaService(t, "lookup", "orders")
		require.Equal(t, before.out, after.out)
		require.Regexp(t, `"green" .* "coordsvc-demo" .* restart coordsvc to switch`, after.err)

		lb.pointTo(s.cluster.Addrs()...)
		time.Sleep(25 * time.Second)
		requireState("0", true)
		require.Equal(t, before, s.runViaService(t, "lookup", "orders"))
	})
}

func TestServiceDropsItsCachedStateWhenItSwitchesClusters(t *testing.T) {
	t.Parallel()

	simulate(t, func(t *testing.T, n network) {
		s := n.startStage(t, "staging")
		lb := s.insertBalancer(t)
		green, lookups := n.startGreenCluster(t)
		s.serve(t)
		require.Equal(t, exitOK, s.runViaService(t, "lookup", "orders", "--read-only").code)
		require.Equal(t, "1\n2\n3\n", s.runViaService(t, "brokers", "-o", "name").out)

		lb.pointTo(green)
		require.NoError(t, s.cluster.Change(democluster.State{Crashed: []int32{1, 2, 3}}))
		for end := time.Now().Add(30 * time.Second); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
			n.get(t, s.url+"/v1/coordinators?keys=orders&readOnly=true")
		}

		require.Contains(t, s.runViaService(t, "lookup", "orders", "--read-only", "-o", "json").out, "INTERNAL_TOPIC_MISSING")
		require.Zero(t, lookups.Load(), "FindCoordinator must not be sent, because it would create the topic")
		require.NotRegexp(t, `"nodeId":\s*[23]`, s.runViaService(t, "brokers", "-o", "json").out)
	})
}

func TestServiceKeepsCachedMetadataAfterAKafkaOutage(t *testing.T) {
	t.Parallel()

	simulate(t, func(t *testing.T, n network) {
		var topicReads atomic.Int32
		s := n.startLayout(t, democluster.Layout{Brokers: 3, Alter: func(_ int32, resp kafkawire.Response) {
			if m, ok := resp.(*kafkawire.MetadataResponse); ok && len(m.Topics) > 0 {
				topicReads.Add(1)
			}
		}})
		s.insertBalancer(t)
		s.serve(t, "--admin-key-partitions-interval=0s")
		require.Equal(t, exitOK, s.runViaService(t, "lookup", "orders", "--read-only").code)
		time.Sleep(time.Second)

		require.NoError(t, s.cluster.Change(democluster.State{Crashed: []int32{1, 2, 3}}))
		time.Sleep(time.Minute)
		require.NoError(t, s.cluster.Change(democluster.State{Down: []int32{3}}))
		time.Sleep(10 * time.Second)

		topicReads.Store(0)
		require.Equal(t, exitOK, s.runViaService(t, "lookup", "orders", "--read-only").code)
		require.Zero(t, topicReads.Load())
		require.Regexp(t, `"departed":\s*\[\s*\{\s*"nodeId":\s*3`, s.runViaService(t, "brokers", "-o", "json").out)
	})
}

// requireSameAnswers checks that two services give the same results, in three rounds. The service "balanced" bootstraps
// through a load balancer, and "direct" connects straight to the brokers. The pause before each round gives "balanced"
// time to check the load balancer's address in the background.
func requireSameAnswers(t *testing.T, balanced, direct *stage) {
	t.Helper()

	for range 3 {
		time.Sleep(25 * time.Second)

		for _, path := range []string{"lookup orders", "is-whole", "ok-to-stop 2"} {
			want := direct.runViaService(t, splitArgs(path)...)
			got := balanced.runViaService(t, splitArgs(path)...)

			require.Equal(t, want.code, got.code, got)
			require.Equal(t, want.out+want.err, strings.ReplaceAll(got.out+got.err, balanced.url, direct.url))
		}
	}
}

func TestLoadBalancerDoesNotAffectResultsWhileBrokersRestart(t *testing.T) {
	t.Parallel()

	simulate(t, func(t *testing.T, n network) {
		direct := n.startStage(t, "staging")
		balanced := *direct
		balanced.insertBalancer(t)
		direct.serve(t)
		balanced.serve(t)
		time.Sleep(time.Second)

		for _, down := range [][]int32{{1}, nil, {2}, nil, {3}, nil} {
			require.NoError(t, direct.cluster.Change(democluster.State{Down: down}))
			requireSameAnswers(t, &balanced, direct)
		}

		require.Equal(t, exitOK, balanced.runViaService(t, "brokers").code)
	})
}

func TestBootstrapBrokerWithStaleMetadataDoesNotChangeTheResults(t *testing.T) {
	t.Parallel()

	simulate(t, func(t *testing.T, n network) {
		var isCutOff atomic.Bool
		direct := n.startLayout(t, democluster.Layout{Brokers: 3, Alter: func(node int32, resp kafkawire.Response) {
			if m, ok := resp.(*kafkawire.MetadataResponse); ok && isCutOff.Load() && node != 3 {
				m.Brokers = slices.DeleteFunc(slices.Clone(m.Brokers), func(b kafkawire.MetadataBroker) bool { return b.NodeID == 3 })
			}
		}})
		balanced := *direct
		lb := balanced.insertBalancer(t)
		direct.serve(t)
		balanced.serve(t)
		time.Sleep(time.Second)

		isCutOff.Store(true)
		lb.pointTo(direct.cluster.Addrs()[2])
		requireSameAnswers(t, &balanced, direct)

		isCutOff.Store(false)
		requireSameAnswers(t, &balanced, direct)
	})
}
