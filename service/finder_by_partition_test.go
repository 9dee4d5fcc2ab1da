package service_test

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
	"github.com/coordsvc/coordsvc/service"
)

const partitionCount = 50

// partitionOf returns the partition that Apache Kafka assigns to an ASCII key.
func partitionOf(key string, count int32) int32 {
	var h int32
	for _, c := range []byte(key) {
		h = 31*h + int32(c)
	}
	return max(h, -h) % count
}

// leaderOf returns the index of the stub broker that leads a partition. The first broker leads nearly all partitions, as
// can happen after a rolling restart.
func leaderOf(partition int32) int32 {
	if partition < 45 {
		return 0
	}
	return 1 + partition%2
}

// A partitionedCluster has three brokers, and internal topics with 50 partitions each. As in Kafka, the coordinator of a
// key is the leader of the key's partition.
type partitionedCluster struct {
	*rig

	authorizer kafkawire.ErrorCode // what DescribeAcls returns
	denied     string              // a key that the authorizer refuses
	partition  func(key string) int32
}

// withPartitionedCluster runs a test on a partitionedCluster, and returns the Finder's debug log.
func withPartitionedCluster(t *testing.T, release string, test func(*partitionedCluster)) string {
	t.Helper()
	p := &partitionedCluster{authorizer: kafkawire.ErrSecurityDisabled, partition: func(key string) int32 { return partitionOf(key, partitionCount) }}
	var log strings.Builder
	logger := slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelDebug}))
	inSimulation(t, 3, release, service.FinderConfig{Logger: logger}, func(r *rig) {
		p.rig = r
		test(p)
	}, func(r *rig, _ *pool.Config) {
		p.rig = r
		for _, s := range r.stubs {
			s.SetCoordinator(p.coordinator)
			s.SetAPI(kafkawire.APIKeyDescribeACLs, kafkawire.VersionRange{Min: 0, Max: 1})
			s.On(kafkawire.APIKeyDescribeACLs, func(r *kafkatest.Request) {
				r.Reply(&kafkawire.DescribeACLsResponse{ErrorCode: p.authorizer})
			})
			s.On(kafkawire.APIKeyMetadata, replyWithInternalTopics)
		}
	})
	return log.String()
}

func (p *partitionedCluster) coordinator(_ kafkawire.KeyType, key string) kafkawire.Coordinator {
	if key == p.denied && p.authorizer != kafkawire.ErrSecurityDisabled {
		return kafkatest.NoCoordinator(kafkawire.ErrGroupAuthorizationFailed)
	}
	return kafkatest.CoordinatorAt(p.stubs[leaderOf(p.partition(key))].Broker())
}

func replyWithInternalTopics(r *kafkatest.Request) {
	var asked kafkawire.MetadataRequest
	resp := r.DefaultAnswer().(*kafkawire.MetadataResponse)
	if asked.Decode(r.Body, r.Version) == nil && (asked.AllTopics || len(asked.Topics) > 0) {
		resp.Topics = []kafkawire.MetadataTopic{{Name: "__consumer_offsets"}, {Name: "__transaction_state"}}
		for i := range resp.Topics {
			for n := range int32(partitionCount) {
				resp.Topics[i].Partitions = append(resp.Topics[i].Partitions, kafkawire.MetadataPartition{Partition: n, Leader: leaderOf(n) + 1, Replicas: []int32{1, 2, 3}})
			}
		}
	}
	r.Reply(resp)
}

// findAndCountSent looks up the keys, checks each result, and returns how many of them the Finder sent to brokers.
func (p *partitionedCluster) findAndCountSent(t kafkawire.KeyType, keys []string) (sent int) {
	p.t.Helper()
	p.forgetRequests()
	results, err := p.tryFind(5*time.Second, t, keys...)
	require.NoError(p.t, err)
	require.Len(p.t, results, len(keys))

	for i := range results {
		require.Equal(p.t, keys[i], results[i].Key)
		want := p.coordinator(t, keys[i])
		if want.ErrorCode != kafkawire.ErrNone {
			require.NotNil(p.t, results[i].Err, keys[i])
			require.Equal(p.t, want.ErrorCode, results[i].Err.Code, keys[i])
			continue
		}
		require.Nil(p.t, results[i].Err, keys[i])
		require.Equal(p.t, want.NodeID, results[i].Coordinator.NodeID, keys[i])
		require.NotEmpty(p.t, results[i].AnsweredBy)
	}

	for _, request := range p.lookups() {
		if !isMadeUp(request) {
			sent += len(request)
		}
	}
	return sent
}

func isMadeUp(request []string) bool { return strings.HasPrefix(request[0], pool.MadeUpKey) }

func manyKeys(n int) []string {
	keys := make([]string, n)
	for i := range keys {
		keys[i] = fmt.Sprintf("group-%d", i)
	}
	return keys
}

func TestLargeLookupInfersMostCoordinatorsByHashingKeysToPartitions(t *testing.T) {
	for _, release := range []string{"4.4.0", "2.4.1", "1.1.1"} {
		t.Run(release, func(t *testing.T) {
			withPartitionedCluster(t, release, func(p *partitionedCluster) {
				for _, keyType := range []kafkawire.KeyType{kafkawire.KeyTypeGroup, kafkawire.KeyTypeTransaction} {
					require.LessOrEqual(t, p.findAndCountSent(keyType, manyKeys(10_000)), 2*partitionCount)
				}
				require.Equal(t, 100, p.findAndCountSent(kafkawire.KeyTypeGroup, manyKeys(100)), "a small call sends all of its keys")
				duplicates := slices.Concat(manyKeys(300), manyKeys(300))
				require.LessOrEqual(t, p.findAndCountSent(kafkawire.KeyTypeGroup, duplicates), 2*partitionCount)
				one := slices.DeleteFunc(manyKeys(20_000), func(key string) bool { return p.partition(key) != 43 })
				require.Greater(t, len(one), 200)
				require.Equal(t, len(one), p.findAndCountSent(kafkawire.KeyTypeGroup, one), "all keys are sent if they share one partition, because a sample can't confirm the hash function then")
			})
		})
	}
}

// An authorizer may deny one key and allow other keys of the same partition, so one key's result doesn't apply to the
// others.
func TestLookupSendsEveryKeyToKafkaIfTheClusterHasAnAuthorizer(t *testing.T) {
	withPartitionedCluster(t, "4.4.0", func(p *partitionedCluster) {
		p.authorizer, p.denied = kafkawire.ErrClusterAuthorizationFailed, "group-777"
		require.Equal(t, 1000, p.findAndCountSent(kafkawire.KeyTypeGroup, manyKeys(1000)))
		require.Equal(t, 1000, p.findAndCountSent(kafkawire.KeyTypeGroup, manyKeys(1000)))
	})
}

// The Finder can derive one key's coordinator from another's only if it knows how the brokers map keys to partitions. Here
// the brokers use an unexpected hash function or partition count, so the Finder must send all 1,000 keys to Kafka.
func TestLookupSendsEveryKeyToKafkaIfKeysHashToUnexpectedPartitions(t *testing.T) {
	for name, partition := range map[string]func(string) int32{
		"another hash function":    func(key string) int32 { return int32(len(key)+int(key[len(key)-1])) % partitionCount },
		"one partition fewer":      func(key string) int32 { return partitionOf(key, partitionCount-1) },
		"twice as many partitions": func(key string) int32 { return partitionOf(key, 2*partitionCount) },
		"far fewer partitions":     func(key string) int32 { return partitionOf(key, 7) },
	} {
		t.Run(name, func(t *testing.T) {
			log := withPartitionedCluster(t, "4.4.0", func(p *partitionedCluster) {
				p.findAndCountSent(kafkawire.KeyTypeGroup, manyKeys(1000)) // the made-up keys pass, so only the sample can notice the change
				p.partition = partition
				require.Equal(t, 1000, p.findAndCountSent(kafkawire.KeyTypeGroup, manyKeys(1000)))
			})
			require.Contains(t, log, "the brokers assign keys to partitions by other rules")
			require.Regexp(t, `keys=1000 sent=\d+ remaining=\d+`, log)
		})
	}
}

// For a large call, the Finder first looks up a sample of the keys (see [byPartition]). If one key of that sample gets no
// response, the call's other keys must still succeed.
func TestOneUnansweredKeyDoesNotFailTheOtherKeysOfALargeLookup(t *testing.T) {
	withPartitionedCluster(t, "4.4.0", func(p *partitionedCluster) {
		keys := manyKeys(1000)
		p.onLookup(func(r *kafkatest.Request) {
			if !slices.Contains(r.Keys, keys[0]) {
				kafkatest.Default(r)
			}
		})
		results := p.find(5*time.Second, keys...)
		require.NotNil(t, results[0].Err)
		p.requireFound(results[1:])
	})
}
