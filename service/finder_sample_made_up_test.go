package service_test

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/kafkawire"
)

const (
	// sampleSize is the size of a call's sample on a partitionedCluster, and also the number of made-up keys.
	sampleSize = 2 * partitionCount
	// afterPause is long enough for a pause in sampling to end.
	afterPause = 11 * time.Second
)

// countMadeUp returns how many made-up keys the brokers have received since the last call began.
func (p *partitionedCluster) countMadeUp() (n int) {
	for _, request := range p.lookups() {
		if isMadeUp(request) {
			n += len(request)
		}
	}
	return n
}

// onMadeUp sets the handler for the requests with made-up keys.
func (p *partitionedCluster) onMadeUp(h kafkatest.Handler) {
	p.onLookup(func(r *kafkatest.Request) {
		if isMadeUp(r.Keys) {
			h(r)
			return
		}
		kafkatest.Default(r)
	})
}

// addPrefix imitates a proxy that puts a prefix before each key. It returns 1,000 keys. The prefix leaves the first 400 in
// their partitions, and those are enough for a sample.
func (p *partitionedCluster) addPrefix() (keys []string) {
	p.partition = func(key string) int32 { return partitionOf("heidi-"+key, partitionCount) }
	for n := range 400 {
		keys = append(keys, fmt.Sprintf("cart-%03d", n))
	}
	return append(keys, manyKeys(600)...)
}

func TestLookupSendsEveryKeyToKafkaIfAPrefixMovesOnlySomeKeys(t *testing.T) {
	for _, release := range []string{"4.4.0", "2.4.1"} {
		for _, keyType := range []kafkawire.KeyType{kafkawire.KeyTypeGroup, kafkawire.KeyTypeTransaction} {
			t.Run(fmt.Sprint(release, " ", keyType), func(t *testing.T) {
				withPartitionedCluster(t, release, func(p *partitionedCluster) {
					keys := p.addPrefix()
					require.Equal(t, len(keys), p.findAndCountSent(keyType, keys))
					require.Equal(t, sampleSize, p.countMadeUp())

					require.Equal(t, len(keys), p.findAndCountSent(keyType, keys))
					require.Zero(t, p.countMadeUp(), "the next call doesn't repeat the check")
				})
			})
		}
	}
}

func TestMadeUpKeysAreSentOncePerMinute(t *testing.T) {
	withPartitionedCluster(t, "4.4.0", func(p *partitionedCluster) {
		require.Equal(t, sampleSize, p.findAndCountSent(kafkawire.KeyTypeGroup, manyKeys(1000)))
		require.Equal(t, sampleSize, p.countMadeUp())

		time.Sleep(50 * time.Second)
		require.Equal(t, sampleSize, p.findAndCountSent(kafkawire.KeyTypeGroup, manyKeys(1000)))
		require.Len(t, p.lookups(), 1, "the sample is the only request")

		time.Sleep(11 * time.Second)
		keys := p.addPrefix()
		require.Equal(t, len(keys), p.findAndCountSent(kafkawire.KeyTypeGroup, keys))
	})
}

func TestClusterWithAnAuthorizerGetsNoMadeUpKey(t *testing.T) {
	withPartitionedCluster(t, "4.4.0", func(p *partitionedCluster) {
		p.authorizer = kafkawire.ErrNone
		p.findAndCountSent(kafkawire.KeyTypeGroup, manyKeys(1000))
		require.Zero(t, p.countMadeUp())
	})
}

// A broker that doesn't know the internal topic tries to create it for each lookup, and may wait for ZooKeeper meanwhile.
func TestMadeUpKeysGoOnlyToABrokerThatHasJustReturnedACoordinator(t *testing.T) {
	for knowsTopic := range 3 {
		withPartitionedCluster(t, "2.4.1", func(p *partitionedCluster) {
			p.onLookup(kafkatest.Fail(kafkawire.ErrCoordinatorNotAvailable))
			p.stubs[knowsTopic].On(kafkawire.APIKeyFindCoordinator, kafkatest.Default)
			p.findAndCountSent(kafkawire.KeyTypeGroup, manyKeys(200))
			for i, s := range p.stubs {
				require.Equal(t, i == knowsTopic, slices.ContainsFunc(s.Lookups(), isMadeUp))
			}
		})
	}
}

func TestFailedCheckOfMadeUpKeysOnlyPausesSampling(t *testing.T) {
	for name, fault := range map[string]kafkatest.Handler{
		"errors":      kafkatest.Fail(kafkawire.ErrCoordinatorNotAvailable),
		"no response": kafkatest.Silent,
		"one leader has moved": kafkatest.Alter(func(row *kafkawire.Coordinator) {
			if partitionOf(row.Key, partitionCount) == 0 {
				row.NodeID = 2
			}
		}),
	} {
		t.Run(name, func(t *testing.T) {
			withPartitionedCluster(t, "4.4.0", func(p *partitionedCluster) {
				p.onMadeUp(fault)
				require.Equal(t, 1000, p.findAndCountSent(kafkawire.KeyTypeGroup, manyKeys(1000)))

				p.onMadeUp(kafkatest.Default)
				time.Sleep(2 * afterPause) // an unanswered request has to time out first
				require.Equal(t, sampleSize, p.findAndCountSent(kafkawire.KeyTypeGroup, manyKeys(1000)))
			})
		})
	}
}

func TestCheckOfMadeUpKeysOutlivesTheCallThatBeganIt(t *testing.T) {
	withPartitionedCluster(t, "4.4.0", func(p *partitionedCluster) {
		p.onMadeUp(kafkatest.After(3*time.Second, kafkatest.Default))
		require.Equal(t, 1000, p.findAndCountSent(kafkawire.KeyTypeGroup, manyKeys(1000)))

		time.Sleep(3 * time.Second)
		require.Equal(t, sampleSize, p.findAndCountSent(kafkawire.KeyTypeGroup, manyKeys(1000)))
		require.Zero(t, p.countMadeUp())
	})
}

// Old Kafka needs a request for each made-up key, and the pipeline window applies to those requests too.
func TestMadeUpKeysStayWithinThePipelineWindow(t *testing.T) {
	const roundTrip = 100 * time.Millisecond
	const defaultWindow = 32
	withPartitionedCluster(t, "2.4.1", func(p *partitionedCluster) {
		var mu sync.Mutex
		arrivals := map[int64]int{} // requests by their time of arrival
		p.onMadeUp(func(r *kafkatest.Request) {
			mu.Lock()
			arrivals[r.Arrived.UnixNano()]++
			mu.Unlock()
			time.Sleep(time.Until(r.Arrived.Add(roundTrip)))
			kafkatest.Default(r)
		})
		require.Equal(t, sampleSize, p.findAndCountSent(kafkawire.KeyTypeGroup, manyKeys(1000)))

		mu.Lock()
		defer mu.Unlock()
		require.Equal(t, defaultWindow, slices.Max(slices.Collect(maps.Values(arrivals))))
	})
}
