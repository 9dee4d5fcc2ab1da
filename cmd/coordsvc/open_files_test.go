package main

import (
	"context"
	"net"
	"os"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/democluster"
)

const outOfFiles = "coordsvc itself has too many open files"

// failDials makes every dial to the given addresses fail with errno. To let the dials succeed again, set the returned
// boolean to false.
func (s *stage) failDials(errno syscall.Errno, addrs ...string) *atomic.Bool {
	isFailing := new(atomic.Bool)
	isFailing.Store(true)

	dial := s.network.Dial
	s.network.Dial = func(ctx context.Context, protocol, addr string) (net.Conn, error) {
		if isFailing.Load() && slices.Contains(addrs, addr) {
			return nil, &net.OpError{Op: "dial", Net: protocol, Err: os.NewSyscallError("socket", errno)}
		}

		return dial(ctx, protocol, addr)
	}

	return isFailing
}

// startWithUnreadableQuorum starts a cluster in which coordsvc lacks permission to describe the controller quorum. So
// coordsvc can't learn from the quorum whether a broker is up, and has to connect to that broker to find out. The same is
// true on a ZooKeeper cluster.
func (n network) startWithUnreadableQuorum(t *testing.T, brokers int32) *stage {
	t.Helper()

	layout := democluster.Scene("hidden-quorum")
	layout.Brokers = brokers
	return n.startLayout(t, layout)
}

func TestCommandsDoNotBlameBrokersForTooManyOpenFiles(t *testing.T) {
	for _, command := range []string{"is-whole", "ok-to-stop 1", "brokers", "partitions", "keys", "explain group-0 group-1 group-2 group-3 group-4"} {
		for _, brokers := range []int32{3, 150} {
			simulate(t, func(t *testing.T, n network) {
				s := n.startWithUnreadableQuorum(t, brokers)
				s.failDials(syscall.EMFILE, s.cluster.Addrs()[1:]...)

				got := s.run(t, splitArgs(command)...)
				require.NotEqual(t, exitOK, got.code, got)
				require.Contains(t, got.out+got.err, outOfFiles, command)
				require.NotRegexp(t, `(?i)\b(down|silent|restart|start|hung|crashed|not responding|address-map)\b`, got.out+got.err, command)
			})
		}
	}
}

func TestTooManyOpenFilesIsNotReportedAsAKafkaOutage(t *testing.T) {
	for errno, wantOutage := range map[syscall.Errno]bool{syscall.EMFILE: false, syscall.ENFILE: false, syscall.ECONNREFUSED: true} {
		simulate(t, func(t *testing.T, n network) {
			s := n.startWithUnreadableQuorum(t, 3)
			isFailing := s.failDials(errno, s.cluster.Addrs()[1])
			isFailing.Store(false)
			s.serve(t, "--pool-max-lifetime=1m")
			time.Sleep(10 * time.Second)

			isFailing.Store(true)
			time.Sleep(3 * time.Minute)

			_, metrics := n.get(t, s.admin+"/metrics")
			got := s.runViaService(t, "is-whole", "--ignore-quorum", "-o", "json")
			lookup := s.runViaService(t, append([]string{"lookup", "-o", "json"}, democluster.Names(20)...)...)
			require.Equal(t, exitOK, lookup.code, lookup)
			if wantOutage {
				require.Regexp(t, `"outage":\s*true`, got.out)
				require.Regexp(t, `state="not_served"} [1-9]`, metrics)
				require.Contains(t, lookup.out, `"warning"`)
			} else {
				require.Regexp(t, `"outage":\s*false`, got.out)
				require.Contains(t, got.out, "has too many open files")
				require.NotRegexp(t, `state="(not_served|no_coordinator|commits_fail)"} [1-9]`, metrics)
				require.NotContains(t, lookup.out, `"warning"`)
			}

			isFailing.Store(false)
			time.Sleep(5 * time.Second)
			require.Equal(t, exitOK, s.runViaService(t, "is-whole", "--ignore-quorum").code)
		})
	}
}

func TestTooManyOpenFilesIsNotReportedAsAWrongBrokerAddress(t *testing.T) {
	simulate(t, func(t *testing.T, n network) {
		s := n.startStage(t, "staging")
		s.failDials(syscall.EMFILE, s.cluster.Addrs()[1])
		s.serve(t)
		time.Sleep(2 * time.Minute)

		got := s.runViaService(t, "brokers")
		require.Contains(t, got.out, outOfFiles)
		require.NotContains(t, got.out, "address-map")
	})
}

func TestTooManyOpenFilesIsNotReportedAsADNSFailure(t *testing.T) {
	simulate(t, func(t *testing.T, n network) {
		n = n.namedBrokers(t, "kafka", func(_ context.Context, host string) ([]string, error) {
			return nil, &net.DNSError{Name: host, Err: "dial udp 10.0.0.53:53: socket: " + syscall.EMFILE.Error()}
		})

		got := n.coordsvc(t, "lookup", "orders", "--kafka-brokers", "kafka-1:9092")
		require.Equal(t, exitUnreachable, got.code)
		require.Contains(t, got.err, outOfFiles)
		require.NotRegexp(t, "DNS|resolv.conf|brokers are running", got.err)
	})
}
