package service

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// If a prefix changes the coordinator of no made-up key, it must be harmless for other keys too. Such prefixes exist: with
// two brokers that lead the partitions in turns, it only matters whether a hash is even.
func TestMadeUpKeysRevealPrefixesThatChangeACoordinator(t *testing.T) {
	const prefixesPerLayout = 300
	random := rand.New(rand.NewPCG(1, 2))
	randomWord := func() string {
		word := make([]byte, 1+random.IntN(24))
		for i := range word {
			word[i] = byte('a' + random.IntN(26))
		}
		return string(word)
	}
	realKeys := make([]string, 500)
	for i := range realKeys {
		realKeys[i] = randomWord()
	}

	layouts := []struct {
		name   string
		leader func(partition int32) int32
	}{
		{"2 brokers", func(p int32) int32 { return p % 2 }},
		{"3 brokers", func(p int32) int32 { return p % 3 }},
		{"4 brokers", func(p int32) int32 { return p % 4 }},
		{"a broker per partition", func(p int32) int32 { return p }},
		{"one broker leads all but the first", func(p int32) int32 { return min(p, 1) }},
		{"2 brokers, and one leader has moved", func(p int32) int32 {
			if p == 3 {
				return 0
			}
			return p % 2
		}},
		{"2 brokers at random", func(p int32) int32 {
			if p < 2 { // each broker leads at least one partition
				return p
			}
			return random.Int32N(2)
		}},
	}
	for _, count := range []int32{2, 3, 4, 16, 31, 32, 50, 62} {
		for _, layout := range layouts {
			topic := make([]partitions.Partition, count)
			for p := range count {
				topic[p].Leader = layout.leader(p)
			}
			for _, keyType := range []kafkawire.KeyType{kafkawire.KeyTypeGroup, kafkawire.KeyTypeTransaction} {
				name := fmt.Sprintf("%d partitions, %s, %v", count, layout.name, keyType)
				s, madeUp := newMadeUpSample(keyType, topic)
				require.True(t, s.isConclusive(s.chosen), name)

				leaderOf := func(key string) int32 { return topic[partitions.Of(keyType, key, count)].Leader }
				for range prefixesPerLayout {
					prefix := randomWord() + "-"
					moves := func(key string) bool { return leaderOf(prefix+key) != leaderOf(key) }
					if !slices.ContainsFunc(madeUp, moves) {
						require.False(t, slices.ContainsFunc(realKeys, moves), "%s: the made-up keys miss the prefix %q", name, prefix)
					}
				}
			}
		}
	}
}

// The sample came from a broker without an authorizer. But behind a load balancer, or after a restart, another connection
// to the same address can lead to a broker that has one.
func TestMadeUpKeysAreNotSentOnAConnectionToAnAuthorizer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := kafkatest.NewNetwork()
		broker := kafkatest.NewStubs(t, 1, kafkatest.StubConfig{Network: network, Release: "2.8.2"})[0]
		cluster, err := pool.NewCluster(pool.Config{Bootstrap: []string{broker.Addr()}, Dial: network.DialContext})
		require.NoError(t, err)
		defer cluster.Close(t.Context())
		finder := NewFinder(cluster, FinderConfig{})
		defer finder.Close(t.Context())
		broker.On(kafkawire.APIKeyDescribeACLs, func(r *kafkatest.Request) { r.Reply(new(kafkawire.DescribeACLsResponse)) })

		err = finder.checkMadeUpKeys(kafkawire.KeyTypeGroup, []partitions.Partition{{Leader: 1}, {Leader: 2}}, broker.Addr())
		require.ErrorContains(t, err, "authorizer")
		require.Empty(t, broker.Lookups())
	})
}
