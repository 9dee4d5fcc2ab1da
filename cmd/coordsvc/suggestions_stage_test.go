package main

import (
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/coordsvc/coordsvc/internal/democluster"
	"github.com/coordsvc/coordsvc/internal/dns/dnstest"
	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// An advisingService serves a cluster in trouble under the name "eu". It also has a second cluster, so it rejects a call
// that has lost the name.
type advisingService struct {
	network network
	url     string
	grpc    *grpc.ClientConn
}

// A trouble starts a cluster about which coordsvc has advice, and a service for it.
type trouble func(*testing.T, network) *advisingService

// troubles returns each scene, and the setups whose suggestions no scene reaches.
func troubles() map[string]trouble {
	all := map[string]trouble{
		"read-only service": func(t *testing.T, n network) *advisingService {
			return n.serveAsEU(t, n.startStage(t, "empty").addresses(), "--lookup-read-only")
		},
		"same name for both types": func(t *testing.T, n network) *advisingService {
			layout := democluster.Layout{Brokers: 3, Groups: []string{"orders"}, TransactionalIDs: []string{"billing-daily"}}
			return n.serveAsEU(t, n.startLayout(t, layout).addresses())
		},
		"slow brokers": func(t *testing.T, n network) *advisingService {
			delay := func(_ int32, resp kafkawire.Response) {
				if _, isMetadata := resp.(*kafkawire.MetadataResponse); !isMetadata {
					time.Sleep(1500 * time.Millisecond)
				}
			}
			t.Cleanup(func() { time.Sleep(time.Minute) }) // the brokers may still be delaying responses
			return n.serveAsEU(t, n.startLayout(t, democluster.Layout{Brokers: 3, Groups: democluster.Names(20), Alter: delay}).addresses())
		},
		"no DNS": func(t *testing.T, n network) *advisingService {
			return n.namedBrokers(t, "kafka", dnstest.Dead).serveAsEU(t, "kafka-1:9092")
		},
		"no DNS for one broker": func(t *testing.T, n network) *advisingService {
			return n.namedBrokers(t, "kafka-2", dnstest.Dead).serveAsEU(t, "kafka-1:9092")
		},
		"no DNS for one address, and no route to the other": func(t *testing.T, n network) *advisingService {
			n = n.namedBrokers(t, "kafka", dnstest.Dead)
			n.Dial = func(ctx context.Context, protocol, address string) (net.Conn, error) {
				if address == "10.0.0.9:9092" {
					return nil, &net.OpError{Op: "dial", Net: protocol, Err: syscall.EHOSTUNREACH}
				}
				return n.memory.DialContext(ctx, protocol, address)
			}
			return n.serveAsEU(t, "kafka-1:9092,10.0.0.9:9092")
		},
		"unreachable advertised addresses": func(t *testing.T, n network) *advisingService {
			return n.serveAsEU(t, n.startLayout(t, advertisesClosedPorts).cluster.Addrs()[0])
		},
		"no discovery": func(t *testing.T, n network) *advisingService {
			return n.serveAsEU(t, n.startLayout(t, advertisesClosedPorts).cluster.Addrs()[0], "--kafka-discover-brokers=false")
		},
	}
	for scene := range scenes {
		all[scene] = func(t *testing.T, n network) *advisingService {
			return n.serveAsEU(t, n.startStage(t, scene).addresses())
		}
	}
	return all
}

var advertisesClosedPorts = democluster.Layout{Brokers: 3, Groups: democluster.Names(20), Alter: advertiseWrongPorts}

// inEachTrouble runs a test once for each of the troubles, and returns when all runs have ended.
func inEachTrouble(t *testing.T, test func(t *testing.T, name string, s *advisingService)) {
	inEveryNthTrouble(t, 1, test)
}

// inEveryNthTrouble is like inEachTrouble, but outside the full run, it takes only a sample of the troubles.
func inEveryNthTrouble(t *testing.T, nth int, test func(t *testing.T, name string, s *advisingService)) {
	all := troubles()
	t.Run("trouble", func(t *testing.T) {
		for _, name := range testenv.Sample(slices.Sorted(maps.Keys(all)), nth) {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				simulate(t, func(t *testing.T, n network) { test(t, name, all[name](t, n)) })
			})
		}
	})
}

func (s *stage) addresses() string { return strings.TrimPrefix(s.brokers, "--kafka-brokers=") }

func (n network) serveAsEU(t *testing.T, brokers string, flags ...string) *advisingService {
	settings := testenv.File(t, "config.yaml", fmt.Sprintf("clusters: {eu: {brokers: '%s'}, us: {brokers: '127.0.0.2:1'}}\n", brokers))
	args := []string{"serve", "--config", settings, "--grpc-address=127.0.0.1:0", "--http-address=127.0.0.1:0", "--admin-address=127.0.0.1:0", "--shutdown-drain-delay=0s"}
	b := n.start(t, append(args, flags...)...)
	t.Cleanup(func() { require.Equal(t, exitOK, b.end(t), b.err.String()) })

	target := "passthrough:///" + b.waitFor(t, `protocol=gRPC address=(\S+)`)[1]
	dial := func(ctx context.Context, address string) (net.Conn, error) { return n.Dial(ctx, "tcp", address) }
	conn, err := grpc.NewClient(target, grpc.WithContextDialer(dial), grpc.WithTransportCredentials(insecure.NewCredentials()))
	require.NoError(t, err)
	t.Cleanup(func() { conn.Close() })
	return &advisingService{network: n, url: "http://" + b.waitFor(t, `protocol=REST address=(\S+)`)[1], grpc: conn}
}
