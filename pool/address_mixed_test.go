package pool

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// A side is what the broker behind a bootstrap address says. It lists only itself.
type side struct {
	node      int32
	noID      bool
	listeners string // "" means that an ACL hides the settings
	topics    []kafkawire.MetadataTopic
}

func (s side) start(t *testing.T, network *kafkatest.Network, addr string) *kafkatest.Stub {
	cfg := telling(network)
	cfg.Addr, cfg.Node = addr, max(1, s.node)
	stub := kafkatest.NewStub(t, cfg)
	if s.noID {
		stub.SetClusterID("")
	}
	stub.On(metadata, func(r *kafkatest.Request) {
		resp := r.DefaultAnswer().(*kafkawire.MetadataResponse)
		resp.Topics = s.topics
		r.Reply(resp)
	})
	stub.On(kafkawire.APIKeyDescribeConfigs, func(r *kafkatest.Request) {
		if s.listeners == "" {
			denyConfigs(r)
			return
		}
		resp := r.DefaultAnswer().(*kafkawire.DescribeConfigsResponse)
		resp.Resources[0].Settings = append(resp.Resources[0].Settings, kafkawire.ConfigSetting{Name: "advertised.listeners", Value: s.listeners})
		r.Reply(resp)
	})
	return stub
}

func topic(name string, id byte) []kafkawire.MetadataTopic {
	return []kafkawire.MetadataTopic{{Name: name, TopicID: [16]byte{id}}}
}

func TestAddressesThatListNoBrokerInCommon(t *testing.T) {
	const (
		both   = "IN://east:9092, OUT://WEST:9092"
		proven = "so they belong to different clusters;"
		seen   = "so they belong to different clusters, or a broker is cut off from the others;"
	)
	for name, test := range map[string]struct {
		east, west side
		want       string
	}{
		"other listeners":          {side{listeners: "A://east:9092"}, side{listeners: "A://west:9092"}, proven},
		"a copy of the disks":      {side{listeners: "A://east:9092", topics: topic("t", 1)}, side{listeners: "A://west:9092", topics: topic("t", 1)}, proven},
		"other ids of topics":      {side{topics: topic("t", 1)}, side{topics: topic("t", 2)}, seen},
		"other topics without ids": {side{topics: topic("t", 0)}, side{topics: topic("u", 0)}, seen},
		"one is empty":             {side{}, side{topics: topic("t", 1)}, seen},
		"other node ids":           {side{}, side{node: 2}, seen},
		"no cluster ids":           {side{noID: true}, side{noID: true}, seen},

		"two listeners":                      {side{listeners: both}, side{listeners: both, topics: topic("new", 1)}, ""},
		"two listeners with hidden settings": {side{topics: topic("t", 0)}, side{topics: topic("t", 0)}, ""},
		"two listeners, and nothing visible": {side{}, side{}, ""},
		"a proxy that rewrites addresses":    {side{listeners: "A://east:9092"}, side{listeners: "A://east:9092"}, ""},
		"two such proxies":                   {side{listeners: "A://kafka:9092"}, side{listeners: "A://kafka:9092"}, ""},
		"a broker that is cut off": {
			side{listeners: "A://east:9092", topics: append(topic("t", 1), topic("new", 2)...)}, side{node: 2, listeners: "A://west:9092", topics: topic("t", 1)}, "",
		},
	} {
		t.Run(name, func(t *testing.T) {
			for _, discover := range []bool{true, false} {
				simulated(t, func(t *testing.T, network *kafkatest.Network) {
					stubs := []*kafkatest.Stub{test.east.start(t, network, "east:9092"), test.west.start(t, network, "west:9092")}
					c := newCluster(t, network, kafkatest.Addrs(stubs...), func(cfg *Config) { cfg.DiscoverBrokers = discover })
					c.Start()
					for range 2 {
						if c.CheckBootstrap(t.Context()); test.want == "" {
							require.Empty(t, c.AddressProblems())
						} else {
							require.Contains(t, onlyProblem(t, c, MixedClusters).Message, "(east:9092 lists east:9092; west:9092 lists west:9092), "+test.want)
						}
						time.Sleep(time.Minute)
					}
					if test.east.listeners == "" {
						require.Equal(t, 1, stubs[0].Count(kafkawire.APIKeyDescribeConfigs)+stubs[1].Count(kafkawire.APIKeyDescribeConfigs), "denials")
					}
				})
			}
		})
	}
}

func TestNewTopicDoesNotSplitACluster(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stubs := []*kafkatest.Stub{side{topics: topic("new", 1)}.start(t, network, "east:9092"), side{}.start(t, network, "west:9092")}
		time.AfterFunc(comparePause/2, func() {
			stubs[1].On(metadata, func(r *kafkatest.Request) {
				resp := r.DefaultAnswer().(*kafkawire.MetadataResponse)
				resp.Topics = topic("new", 1)
				r.Reply(resp)
			})
		})
		c := newCluster(t, network, kafkatest.Addrs(stubs...))
		c.CheckBootstrap(t.Context())
		require.Empty(t, c.AddressProblems())
	})
}

func TestProblemOfDifferentListsEnds(t *testing.T) {
	for name, end := range map[string]func(east, west *kafkatest.Stub){
		"the broker joins": func(east, west *kafkatest.Stub) { west.SetBrokers(east.Broker(), west.Broker()) },
		"the broker stops": func(_, west *kafkatest.Stub) { west.Down() },
	} {
		t.Run(name, func(t *testing.T) {
			simulated(t, func(t *testing.T, network *kafkatest.Network) {
				east, west := side{}.start(t, network, "east:9092"), side{node: 2}.start(t, network, "west:9092")
				c := newCluster(t, network, kafkatest.Addrs(east, west))
				c.Start()
				time.Sleep(2 * refreshInterval)
				onlyProblem(t, c, MixedClusters)
				end(east, west)
				time.Sleep(3 * compareAgainAfter)
				require.Empty(t, c.AddressProblems())
			})
		})
	}
}
