package pool

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// secretive returns three brokers that hide their settings. code is their response to a probe.
func secretive(t *testing.T, network *kafkatest.Network, code func(node, coordinator int32) kafkawire.ErrorCode) []*kafkatest.Stub {
	cfg := telling(network)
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

func ownKeys(node, coordinator int32) kafkawire.ErrorCode {
	if node == coordinator {
		return kafkawire.ErrNone
	}
	return kafkawire.ErrNotCoordinator
}

func denyGroups(_, _ int32) kafkawire.ErrorCode { return kafkawire.ErrGroupAuthorizationFailed }

func total(stubs []*kafkatest.Stub, key kafkawire.APIKey) (n int) {
	for _, s := range stubs {
		n += s.Count(key)
	}
	return n
}

// checkIDs makes the brokers respond as Kafka 4.4 does.
func checkIDs(stubs []*kafkatest.Stub) {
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

func TestWrongBrokerWithoutItsSettings(t *testing.T) {
	for name, start := range map[string]func(*testing.T, *kafkatest.Network) []*kafkatest.Stub{
		"by groups": func(t *testing.T, network *kafkatest.Network) []*kafkatest.Stub {
			return secretive(t, network, ownKeys)
		},
		"by ApiVersions": func(t *testing.T, network *kafkatest.Network) []*kafkatest.Stub {
			stubs := secretive(t, network, denyGroups)
			checkIDs(stubs)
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
				probes := total(stubs, kafkawire.APIKeyOffsetFetch)
				reach(t, c, 3)
				require.True(t, c.Identified(3))
				require.Equal(t, probes, total(stubs, kafkawire.APIKeyOffsetFetch), "once per connection")
			})
		})
	}
}

func TestKeysRaiseNoFalseAlarm(t *testing.T) {
	// keeps is a broker that has lost all its partitions to broker 2, and still serves them.
	keeps := func(node, coordinator int32) kafkawire.ErrorCode { return ownKeys(node+1, coordinator) }
	for name, code := range map[string]func(age time.Duration, node, coordinator int32) kafkawire.ErrorCode{
		"leaders move": func(age time.Duration, node, coordinator int32) kafkawire.ErrorCode {
			if age < settlePause {
				return keeps(node, coordinator)
			}
			return kafkawire.ErrNotCoordinator
		},
		"it loads one partition, and keeps another": func(_ time.Duration, node, coordinator int32) kafkawire.ErrorCode {
			if node == coordinator {
				return kafkawire.ErrCoordinatorLoadInProgress
			}
			return keeps(node, coordinator)
		},
		"it leads nothing":      func(time.Duration, int32, int32) kafkawire.ErrorCode { return kafkawire.ErrNotCoordinator },
		"it serves every group": func(time.Duration, int32, int32) kafkawire.ErrorCode { return kafkawire.ErrNone },
	} {
		t.Run(name, func(t *testing.T) {
			simulated(t, func(t *testing.T, network *kafkatest.Network) {
				began := time.Now()
				stubs := secretive(t, network, func(node, coordinator int32) kafkawire.ErrorCode { return code(time.Since(began), node, coordinator) })
				c := newCluster(t, network, kafkatest.Addrs(stubs[0]))
				reach(t, c, 1)
				require.Empty(t, c.AddressProblems())
				if name == "it leads nothing" {
					require.Zero(t, total(stubs, findCoordinator), "a lookup may create the topic")
				}
			})
		})
	}
}

func TestDeniedProbesAreNotRepeated(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stubs := secretive(t, network, denyGroups)
		c := newCluster(t, network, kafkatest.Addrs(stubs[0]))
		for node := range int32(3) {
			reach(t, c, node+1)
			require.False(t, c.Identified(node+1))
		}
		require.True(t, c.IDsDenied())
		require.Equal(t, 1, total(stubs, kafkawire.APIKeyOffsetFetch))
	})
}
