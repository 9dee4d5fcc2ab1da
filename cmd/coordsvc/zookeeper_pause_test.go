package main

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// A zooKeeperBroker is a fake broker that never answers a request for topic configs while ZooKeeper is down.
type zooKeeperBroker struct {
	network

	stub    *kafkatest.Stub
	cache   string
	tmp     string
	topic   string // the only topic
	down    atomic.Bool
	blocked atomic.Int32 // how many threads have been blocked
}

func withZooKeeperDown(t *testing.T, test func(*testing.T, *zooKeeperBroker)) {
	t.Parallel()
	simulate(t, func(t *testing.T, n network) {
		b := &zooKeeperBroker{network: n, stub: n.stub(t, kafkatest.StubConfig{Release: "2.7.2"}), cache: t.TempDir(), tmp: t.TempDir(), topic: "__consumer_offsets"}
		b.down.Store(true)
		const leaderAndIsr = 4 // only a broker that uses ZooKeeper offers this API
		b.stub.SetAPI(leaderAndIsr, kafkawire.VersionRange{Max: 4})
		for _, key := range []kafkawire.APIKey{kafkawire.APIKeyDescribeACLs, kafkawire.APIKeyDescribeConfigs, kafkawire.APIKeyListGroups, kafkawire.APIKeyOffsetFetch} {
			b.stub.SetAPI(key, kafkawire.Supported(key))
		}
		b.stub.On(kafkawire.APIKeyMetadata, func(r *kafkatest.Request) {
			resp := r.DefaultAnswer().(*kafkawire.MetadataResponse)
			only := []int32{b.stub.Broker().NodeID}
			resp.Topics = []kafkawire.MetadataTopic{{Name: b.topic, Partitions: []kafkawire.MetadataPartition{{Leader: only[0], Replicas: only, ISR: only}}}}
			r.Reply(resp)
		})
		b.stub.On(kafkawire.APIKeyDescribeACLs, func(r *kafkatest.Request) {
			r.Reply(&kafkawire.DescribeACLsResponse{ErrorCode: kafkawire.ErrSecurityDisabled})
		})
		b.stub.On(kafkawire.APIKeyListGroups, func(r *kafkatest.Request) { r.Reply(new(kafkawire.ListGroupsResponse)) })
		b.stub.On(kafkawire.APIKeyOffsetFetch, func(r *kafkatest.Request) { r.Reply(new(kafkawire.OffsetFetchResponse)) })
		b.stub.On(kafkawire.APIKeyDescribeConfigs, b.describeConfigs)
		test(t, b)
	})
}

func (b *zooKeeperBroker) describeConfigs(r *kafkatest.Request) {
	switch {
	case r.DefaultAnswer() != nil: // broker configs don't need ZooKeeper
		kafkatest.Default(r)
	case b.down.Load():
		b.block(r)
	default:
		time.Sleep(20 * time.Millisecond)
		settings := []kafkawire.ConfigSetting{{Name: "min.insync.replicas", Value: "1"}}
		r.Reply(&kafkawire.DescribeConfigsResponse{Resources: []kafkawire.DescribedConfigs{{Name: b.topic, Settings: settings}}})
	}
}

func (b *zooKeeperBroker) block(r *kafkatest.Request) {
	b.blocked.Add(1)
	kafkatest.NewGate().Hold(kafkatest.Hangup)(r)
}

func (b *zooKeeperBroker) environ() []string {
	return []string{"XDG_CACHE_HOME=" + b.cache, "TMPDIR=" + b.tmp, "COORDSVC_KAFKA_BROKERS=" + b.stub.Addr()}
}

func (b *zooKeeperBroker) run(t *testing.T, command string) outcome {
	t.Helper()
	return commandLine{network: b.network, args: splitArgs(command), env: b.environ()}.run(t)
}

// runFor interrupts the command after the given time.
func (b *zooKeeperBroker) runFor(t *testing.T, command string, d time.Duration) {
	ctx, cancel := context.WithCancel(t.Context())
	defer time.AfterFunc(d, cancel).Stop()
	run(ctx, splitArgs("coordsvc "+command), streams{nil, io.Discard, io.Discard}, b.environ(), b.Network)
}

func (b *zooKeeperBroker) markers(t *testing.T) []string {
	paths, err := filepath.Glob(filepath.Join(b.cache, "coordsvc", "*", "*"))
	require.NoError(t, err)
	return paths
}

func TestCommandsShareOneBackoffWhileZooKeeperIsDown(t *testing.T) {
	withZooKeeperDown(t, func(t *testing.T, b *zooKeeperBroker) {
		b.run(t, "explain shop")
		for _, command := range []string{"is-whole", "partitions", "explain shop"} {
			got := b.run(t, command)
			require.Contains(t, got.out+got.err, "if you delete "+b.cache, command)
		}
		require.EqualValues(t, 1, b.blocked.Load())

		for range 24 {
			time.Sleep(time.Hour)
			require.Equal(t, exitFailed, b.run(t, "is-whole").code)
		}
		require.EqualValues(t, 7, b.blocked.Load(), "a broker has eight threads")
	})
}

func TestHealthCommandFailsDuringThePauseEvenWithoutInternalTopics(t *testing.T) {
	withZooKeeperDown(t, func(t *testing.T, b *zooKeeperBroker) {
		b.topic = "orders"
		require.Equal(t, exitFailed, b.run(t, "is-whole").code)
		got := b.run(t, "is-whole")
		require.Equal(t, exitFailed, got.code, got)
		require.Contains(t, got.out+got.err, "if you delete "+b.cache)
		require.EqualValues(t, 1, b.blocked.Load())
	})
}

func TestConcurrentCommandsBlockOneThreadAndPassOnceZooKeeperIsBack(t *testing.T) {
	withZooKeeperDown(t, func(t *testing.T, b *zooKeeperBroker) {
		runTen := func(code int) {
			var commands sync.WaitGroup
			for range 10 {
				commands.Go(func() {
					got := b.run(t, "is-whole")
					assert.Equal(t, code, got.code, got)
				})
			}
			commands.Wait()
		}
		runTen(exitFailed)
		require.EqualValues(t, 1, b.blocked.Load())

		b.down.Store(false)
		time.Sleep(30 * time.Second)
		runTen(exitOK)
		require.Empty(t, b.markers(t))
	})
}

func TestInterruptedCommandsBlockOneThread(t *testing.T) {
	withZooKeeperDown(t, func(t *testing.T, b *zooKeeperBroker) {
		for range 10 {
			b.runFor(t, "is-whole", 100*time.Millisecond)
		}
		require.EqualValues(t, 1, b.blocked.Load())
	})
}

func TestInterruptedCommandBeginsNoPauseIfZooKeeperIsUp(t *testing.T) {
	withZooKeeperDown(t, func(t *testing.T, b *zooKeeperBroker) {
		b.down.Store(false)
		for d := time.Millisecond; d < 100*time.Millisecond; d += 7 * time.Millisecond {
			b.runFor(t, "is-whole", d)
			require.Empty(t, b.markers(t), d)
		}
	})
}

func TestWaitSitsOutThePause(t *testing.T) {
	withZooKeeperDown(t, func(t *testing.T, b *zooKeeperBroker) {
		b.run(t, "is-whole")
		b.down.Store(false)

		got := b.run(t, "is-whole --wait 1m --stable-for 0s")
		require.Equal(t, exitOK, got.code, got)
		require.Empty(t, b.markers(t))
	})
}

func TestCommandsThatNeedNoTopicConfigsWorkWhileZooKeeperIsDown(t *testing.T) {
	withZooKeeperDown(t, func(t *testing.T, b *zooKeeperBroker) {
		for pauses := range 2 {
			for _, command := range []string{"keys", "lookup shop", "watch shop --wait 2s", "brokers", "clusters"} {
				got := b.run(t, command)
				require.Equal(t, exitOK, got.code, "%s: %v", command, got)
				require.NotContains(t, got.err, "ZooKeeper", command)
			}
			require.EqualValues(t, pauses, b.blocked.Load())
			require.Len(t, b.markers(t), pauses, "a successful lookup neither begins nor ends a pause")
			b.run(t, "is-whole")
		}
	})
}

func TestLookupsThatCreateATopicShareTheBackoff(t *testing.T) {
	withZooKeeperDown(t, func(t *testing.T, b *zooKeeperBroker) {
		b.stub.On(kafkawire.APIKeyFindCoordinator, b.block)
		for range 3 {
			require.Equal(t, exitFailed, b.run(t, "lookup -t transaction billing").code)
		}
		b.run(t, "is-whole")
		require.EqualValues(t, 1, b.blocked.Load())
	})
}

// A lookup can't be stuck creating a topic that exists, but the topic doesn't show that ZooKeeper works either.
func TestLostLookupNeitherBeginsNorEndsAPauseIfItsTopicExists(t *testing.T) {
	for name, lose := range map[string]kafkatest.Handler{"no response": func(*kafkatest.Request) {}, "lost connection": kafkatest.After(400*time.Millisecond, kafkatest.Hangup)} {
		t.Run(name, func(t *testing.T) {
			withZooKeeperDown(t, func(t *testing.T, b *zooKeeperBroker) {
				for pauses := range 2 {
					var lost atomic.Bool
					b.stub.On(kafkawire.APIKeyFindCoordinator, func(r *kafkatest.Request) {
						if lost.CompareAndSwap(false, true) {
							lose(r)
						} else {
							kafkatest.Default(r)
						}
					})

					got := b.run(t, "lookup shop")
					require.Equal(t, exitOK, got.code, got)
					require.Len(t, b.markers(t), pauses)

					b.run(t, "is-whole")
					time.Sleep(time.Minute)
				}
			})
		})
	}
}

func TestCommandsWithoutAWritableCacheShareTheBackoff(t *testing.T) {
	withZooKeeperDown(t, func(t *testing.T, b *zooKeeperBroker) {
		b.cache = ""
		require.Contains(t, b.run(t, "is-whole").out, "ZooKeeper is probably down")
		for _, b.cache = range []string{"", testenv.File(t, "file", "not a directory")} {
			require.Contains(t, b.run(t, "is-whole").out, "if you delete "+b.tmp)
		}
		require.EqualValues(t, 1, b.blocked.Load())

		b.down.Store(false)
		time.Sleep(30 * time.Second)
		got := b.run(t, "is-whole")
		require.Equal(t, exitOK, got.code, got)
	})
}

func TestCommandsDoNotClaimAnOutageDuringTheBackoff(t *testing.T) {
	withZooKeeperDown(t, func(t *testing.T, b *zooKeeperBroker) {
		require.Contains(t, b.run(t, "is-whole").out, "is not healthy, because ZooKeeper is probably down")
		b.down.Store(false)

		for _, command := range []string{"is-whole", "is-whole --no-strict --ignore-quorum", "is-whole --ignore-topic=*"} {
			got := b.run(t, command)
			require.Equal(t, exitFailed, got.code, got)
			require.Contains(t, got.out, "cannot tell whether cluster stub is healthy")
			require.Contains(t, got.out, "Check that ZooKeeper is up")
		}
		require.NotContains(t, b.run(t, "is-whole -o json").out, `"known":true`)
		for _, command := range []string{"is-whole", "partitions", "explain shop", "lookup -t transaction billing"} {
			got := b.run(t, command+" -o json")
			require.Contains(t, got.out, "holding back requests that need ZooKeeper", command)
			require.NotRegexp(t, `probably down|can't shrink`, got.out+got.err, command)
		}
	})
}

func TestCommandsThatDoNotNeedZooKeeperCreateNoDirectory(t *testing.T) {
	withZooKeeperDown(t, func(t *testing.T, b *zooKeeperBroker) {
		require.Equal(t, exitOK, b.run(t, "keys").code)
		require.NoDirExists(t, filepath.Join(b.cache, "coordsvc"))
	})
}

func TestCommandsWorkWithoutAnyWritableDirectory(t *testing.T) {
	withZooKeeperDown(t, func(t *testing.T, b *zooKeeperBroker) {
		b.cache = testenv.File(t, "file", "not a directory")
		b.tmp = b.cache
		require.Contains(t, b.run(t, "is-whole").out, "ZooKeeper is probably down")

		b.down.Store(false)
		got := b.run(t, "is-whole")
		require.Equal(t, exitOK, got.code, got)
		require.NotContains(t, got.err, b.cache)
	})
}

func TestServiceWritesNothingToTheCache(t *testing.T) {
	withZooKeeperDown(t, func(t *testing.T, b *zooKeeperBroker) {
		b.runFor(t, "serve", time.Minute)

		require.EqualValues(t, 1, b.blocked.Load())
		entries, err := os.ReadDir(b.cache)
		require.NoError(t, err)
		require.Empty(t, entries)
	})
}
