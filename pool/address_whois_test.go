package pool

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// brokersDenyingConfigs starts three brokers that deny DescribeConfigs, which the pool normally uses to learn a broker's
// node id. The pool then falls back on OffsetFetch: a broker that accepts this request must be the group's coordinator,
// whose id is known. The function "code" chooses the error code of each OffsetFetch response.
func brokersDenyingConfigs(t *testing.T, network *kafkatest.Network, code func(node, coordinator int32) kafkawire.ErrorCode) []*kafkatest.Stub {
	cfg := identifiableConfig(network)
	cfg.APIs[kafkawire.APIKeyOffsetFetch] = kafkawire.Supported(kafkawire.APIKeyOffsetFetch)
	stubs := kafkatest.NewStubs(t, 3, cfg)
	for _, s := range stubs {
		s.On(kafkawire.APIKeyDescribeConfigs, denyConfigs)
		s.On(kafkawire.APIKeyOffsetFetch, func(r *kafkatest.Request) {
			var req kafkawire.OffsetFetchRequest
			if req.Decode(r.Body, r.Version) == nil {
				r.Reply(&kafkawire.OffsetFetchResponse{GroupID: req.GroupID, ErrorCode: code(s.Broker().NodeID, s.Coordinator(kafkawire.KeyTypeGroup, req.GroupID).NodeID)})
			}
		})
	}
	return stubs
}

func serveOwnGroups(node, coordinator int32) kafkawire.ErrorCode {
	if node == coordinator {
		return kafkawire.ErrNone
	}
	return kafkawire.ErrNotCoordinator
}

func denyGroups(_, _ int32) kafkawire.ErrorCode { return kafkawire.ErrGroupAuthorizationFailed }

func countRequests(stubs []*kafkatest.Stub, key kafkawire.APIKey) (n int) {
	for _, s := range stubs {
		n += s.Count(key)
	}
	return n
}

// rejectWrongNodeIDs makes each broker reject an ApiVersions request that is meant for another node id, as Kafka 4.4 does.
func rejectWrongNodeIDs(stubs []*kafkatest.Stub) {
	for i, s := range stubs {
		s.On(apiVersions, func(r *kafkatest.Request) {
			var req kafkawire.APIVersionsRequest
			if req.Decode(r.Body, r.Version) == nil && req.ClusterID != nil && req.NodeID != int32(i+1) {
				r.Reply(&kafkawire.APIVersionsResponse{ErrorCode: kafkawire.ErrRebootstrapRequired})
			} else {
				kafkatest.Default(r)
			}
		})
	}
}

func TestPoolDetectsSwappedBrokerAddressesEvenIfDescribeConfigsIsDenied(t *testing.T) {
	for name, start := range map[string]func(*testing.T, *kafkatest.Network) []*kafkatest.Stub{
		"by OffsetFetch": func(t *testing.T, network *kafkatest.Network) []*kafkatest.Stub {
			return brokersDenyingConfigs(t, network, serveOwnGroups)
		},
		"by ApiVersions": func(t *testing.T, network *kafkatest.Network) []*kafkatest.Stub {
			stubs := brokersDenyingConfigs(t, network, denyGroups)
			rejectWrongNodeIDs(stubs)
			return stubs
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulated(t, func(t *testing.T, network *kafkatest.Network) {
				stubs := start(t, network)
				advertise(stubs, "broker-2", "broker-1", "broker-3")
				c := newCluster(t, network, kafkatest.Addrs(stubs[0]), oneConnection)
				c.Start()
				time.Sleep(time.Second)

				c.CheckAddresses(t.Context())
				require.Len(t, c.AddressProblems(), 2)
				require.Equal(t, "broker 1 advertises broker-2:9092, but this address leads to broker 2", problemAt(t, c, 1).Message)

				probes := countRequests(stubs, kafkawire.APIKeyOffsetFetch)
				requireReachable(t, c, 3)
				require.True(t, c.Identified(3))
				require.Equal(t, probes, countRequests(stubs, kafkawire.APIKeyOffsetFetch), "the pool checks the node id once per connection")
			})
		})
	}
}

func TestCoordinatorChangeIsNotMistakenForAWrongBrokerAddress(t *testing.T) {
	// The pool can identify a broker by the groups that it serves, because only a group's coordinator should answer
	// OffsetFetch. Suppose that a group has just moved from broker 1 to broker 2, but broker 1 still answers for it. The
	// pool could then mistake broker 1 for broker 2.
	keeps := func(node, coordinator int32) kafkawire.ErrorCode { return serveOwnGroups(node+1, coordinator) }
	for name, code := range map[string]func(age time.Duration, node, coordinator int32) kafkawire.ErrorCode{
		"leaders move": func(age time.Duration, node, coordinator int32) kafkawire.ErrorCode {
			if age < settlePause {
				return keeps(node, coordinator)
			}
			return kafkawire.ErrNotCoordinator
		},
		"the broker is loading one partition, and still serves a moved one": func(_ time.Duration, node, coordinator int32) kafkawire.ErrorCode {
			if node == coordinator {
				return kafkawire.ErrCoordinatorLoadInProgress
			}
			return keeps(node, coordinator)
		},
		"it leads nothing":              func(time.Duration, int32, int32) kafkawire.ErrorCode { return kafkawire.ErrNotCoordinator },
		"the broker serves every group": func(time.Duration, int32, int32) kafkawire.ErrorCode { return kafkawire.ErrNone },
	} {
		t.Run(name, func(t *testing.T) {
			simulated(t, func(t *testing.T, network *kafkatest.Network) {
				began := time.Now()
				stubs := brokersDenyingConfigs(t, network, func(node, coordinator int32) kafkawire.ErrorCode { return code(time.Since(began), node, coordinator) })
				c := newCluster(t, network, kafkatest.Addrs(stubs[0]))

				requireReachable(t, c, 1)
				require.Empty(t, c.AddressProblems())
				if name == "it leads nothing" {
					require.Zero(t, countRequests(stubs, findCoordinator), "FindCoordinator could create __consumer_offsets")
				}
			})
		})
	}
}

func TestPoolStopsAskingBrokersForTheirNodeIDIfAnACLForbidsIt(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stubs := brokersDenyingConfigs(t, network, denyGroups)
		c := newCluster(t, network, kafkatest.Addrs(stubs[0]))
		for node := range int32(3) {
			requireReachable(t, c, node+1)
			require.False(t, c.Identified(node+1))
		}
		require.True(t, c.IDsDenied())
		require.Equal(t, 1, countRequests(stubs, kafkawire.APIKeyOffsetFetch))
	})
}

func TestPoolIdentifiesAnOpenConnectionAfterTheACLWasGranted(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stubs := brokersDenyingConfigs(t, network, denyGroups)
		c := newCluster(t, network, kafkatest.Addrs(stubs[0]), oneConnection)
		c.Start()
		requireReachable(t, c, 1)
		require.False(t, c.Identified(1))

		stubs[0].On(kafkawire.APIKeyDescribeConfigs, kafkatest.Default)
		accepted := stubs[0].Accepted()
		time.Sleep(askAgainAfter + time.Second)
		requireReachable(t, c, 1)
		require.True(t, c.Identified(1))
		require.Equal(t, accepted, stubs[0].Accepted())
	})
}
