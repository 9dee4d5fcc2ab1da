package inspect

import (
	"context"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// lookUp trusts the response. The tests of package service cover invalid ones.
func lookUp(ctx context.Context, lease *pool.Lease, t kafkawire.KeyType, keys []string) (found []Found, err error) {
	var resp kafkawire.FindCoordinatorResponse
	err = lease.Do(ctx, &kafkawire.FindCoordinatorRequest{KeyType: t, Keys: keys}, &resp)
	for _, c := range resp.Coordinators {
		f := Found{Coordinator: c}
		if c.ErrorCode != kafkawire.ErrNone {
			f.NodeID, f.Err = kafkawire.NoNode, codeError(c.ErrorCode)
		}
		found = append(found, f)
	}
	return found, err
}

func question(t kafkawire.KeyType, keys ...string) Question {
	return Question{KeyType: t, Keys: keys, LookUp: lookUp}
}

// lead makes lookups return the leaders of the key's partitions.
func (s *script) lead(t *testing.T, i *Inspector) {
	view, err := i.View(t.Context(), kafkawire.KeyTypeGroup)
	require.NoError(t, err)
	for _, stub := range s.stubs {
		s.serves(stub)
		stub.SetCoordinator(func(_ kafkawire.KeyType, key string) kafkawire.Coordinator {
			return kafkatest.CoordinatorAt(s.stubs[view.Topics[0].Of(key).Index].Broker())
		})
	}
}

// unused makes the cluster one without an internal topic.
func (s *script) unused() {
	s.topics = nil
	for _, stub := range s.stubs {
		s.serves(stub, slices.Repeat([]kafkawire.ErrorCode{kafkawire.ErrNotCoordinator}, 10)...)
	}
}

// The key "g1" lives in partition 2, which broker 3 leads.
func TestFindings(t *testing.T) {
	offline := kafkawire.MetadataPartition{Partition: 2, Leader: kafkawire.NoNode, Replicas: []int32{3}, ISR: []int32{3}, OfflineReplicas: []int32{3}}
	returns := func(s *script, c kafkawire.Coordinator) {
		for _, stub := range s.stubs {
			stub.SetCoordinator(func(kafkawire.KeyType, string) kafkawire.Coordinator { return c })
		}
	}
	for want, change := range map[Finding]func(s *script){
		Serving: func(*script) {},
		BrokerStarting: func(s *script) {
			for _, stub := range s.stubs {
				stub.On(kafkawire.APIKeyMetadata, func(r *kafkatest.Request) { r.Reply(&kafkawire.MetadataResponse{ClusterID: "stub"}) })
			}
		},
		NotAllowed:   func(s *script) { returns(s, kafkatest.NoCoordinator(kafkawire.ErrGroupAuthorizationFailed)) },
		TopicMissing: func(s *script) { s.unused() },
		TopicCannotBeCreated: func(s *script) {
			s.unused()
			s.minInSync.Settings = []kafkawire.ConfigSetting{{Name: "offsets.topic.replication.factor", Value: "4"}}
		},
		NoLeader: func(s *script) {
			offline.ErrorCode = kafkawire.ErrLeaderNotAvailable
			s.topics[1].Partitions[2] = offline
			returns(s, kafkatest.NoCoordinator(kafkawire.ErrCoordinatorNotAvailable))
		},
		ListenerMissing: func(s *script) {
			offline.ErrorCode = kafkawire.ErrListenerNotFound
			s.topics[1].Partitions[2] = offline
			returns(s, kafkatest.NoCoordinator(kafkawire.ErrCoordinatorNotAvailable))
		},
		PartitionsChanged: func(s *script) { returns(s, kafkatest.CoordinatorAt(s.stubs[0].Broker())) },
		Unreachable:       func(s *script) { s.stubs[2].Down() },
		Loading:           func(s *script) { s.serves(s.stubs[2], kafkawire.ErrCoordinatorLoadInProgress) },
		NotServing:        func(s *script) { s.serves(s.stubs[2], kafkawire.ErrNotCoordinator) },
		CommitsFail:       func(s *script) { s.topics[1].Partitions[2].ISR = []int32{3} },
	} {
		t.Run(string(want), func(t *testing.T) {
			simulate(t, func(t *testing.T) {
				s := newScript(t)
				i := s.inspector(t)
				s.lead(t, i)
				change(s)
				all, err := i.Explain(t.Context(), question(kafkawire.KeyTypeGroup, "g1", "g1"))
				require.NoError(t, err)
				require.Len(t, all, 2)
				require.Equal(t, want, all[0].Finding)
				require.Equal(t, want, all[1].Finding)
				if all[0].Partition != nil {
					require.EqualValues(t, 2, all[0].Partition.Index)
				}
			})
		})
	}
}

// KRaft places replicas on stopped brokers too, but lists them only from Kafka 4.0 on.
func TestStoppedBrokersMayCountForAMissingTopic(t *testing.T) {
	const apiLeaderAndIsr = 4
	for _, zooKeeper := range []bool{false, true} {
		simulate(t, func(t *testing.T) {
			s := newScript(t)
			s.topics = nil
			s.minInSync.Settings = []kafkawire.ConfigSetting{{Name: "offsets.topic.replication.factor", Value: "4"}}
			for _, stub := range s.stubs {
				stub.RemoveAPI(kafkawire.APIKeyDescribeCluster)
				if stub.RemoveAPI(apiLeaderAndIsr); zooKeeper {
					stub.SetAPI(apiLeaderAndIsr, kafkawire.VersionRange{Max: 7})
				}
			}
			i, view := s.view(t)
			e := i.explainMissing(t.Context(), view, &view.Topics[0])
			require.Equal(t, TopicCannotBeCreated, e.Finding)
			require.Equal(t, !zooKeeper, e.StoppedNotSeen)
		})
	}
}

// Kafka refuses to describe the empty transactional id. That says nothing about the other ids
// in its partition.
func TestEmptyTransactionalID(t *testing.T) {
	s := newScript(t)
	s.topics[1].Name = "__transaction_state"
	for _, stub := range s.stubs {
		s.offer(stub, kafkawire.APIKeyDescribeTransactions, 0)
		stub.SetCoordinator(func(kafkawire.KeyType, string) kafkawire.Coordinator {
			return kafkatest.CoordinatorAt(s.stubs[0].Broker())
		})
		stub.On(kafkawire.APIKeyDescribeTransactions, func(r *kafkatest.Request) {
			var req kafkawire.DescribeTransactionsRequest
			if req.Decode(r.Body, r.Version) != nil {
				r.Conn.Close()
				return
			}
			described := kafkawire.DescribedTransaction{ID: req.TransactionalIDs[0], ErrorCode: kafkawire.ErrTransactionalIDNotFound}
			if described.ID == "" {
				described.ErrorCode = kafkawire.ErrInvalidRequest
			}
			r.Reply(&kafkawire.DescribeTransactionsResponse{Transactions: []kafkawire.DescribedTransaction{described}})
		})
	}
	all, err := s.inspector(t).Explain(t.Context(), question(kafkawire.KeyTypeTransaction, "", "polygenelubricants"))
	require.NoError(t, err)
	for _, e := range all {
		require.EqualValues(t, 0, e.Partition.Index)
		require.Equal(t, Serving, e.Finding)
	}
	require.Equal(t, partitions.Of(kafkawire.KeyTypeTransaction, "", 1<<30), partitions.Of(kafkawire.KeyTypeTransaction, likeEmpty, 1<<30))
}

// While a leader moves, brokers disagree for a moment. That is not a wrong number of
// partitions.
func TestMovingLeaderIsNotAChangedPartitionCount(t *testing.T) {
	simulate(t, func(t *testing.T) {
		s := newScript(t)
		i := s.inspector(t)
		s.lead(t, i)
		for _, stub := range s.stubs {
			stub.On(kafkawire.APIKeyFindCoordinator, kafkatest.First(1, kafkatest.Fail(kafkawire.ErrCoordinatorNotAvailable)))
		}
		all, err := i.Explain(t.Context(), question(kafkawire.KeyTypeGroup, "g1"))
		require.NoError(t, err)
		require.Equal(t, Serving, all[0].Finding)
	})
}

// KRaft places replicas also on brokers that are registered and do not run.
func TestFencedBrokersCanGetReplicas(t *testing.T) {
	s := newScript(t)
	s.unused()
	s.minInSync.Settings = []kafkawire.ConfigSetting{{Name: "offsets.topic.replication.factor", Value: "4"}}
	for _, stub := range s.stubs {
		s.offer(stub, kafkawire.APIKeyDescribeCluster, 2)
		stub.On(kafkawire.APIKeyDescribeCluster, func(r *kafkatest.Request) {
			r.Reply(&kafkawire.DescribeClusterResponse{Brokers: make([]kafkawire.ClusterBroker, 4)})
		})
	}
	all, err := s.inspector(t).Explain(t.Context(), question(kafkawire.KeyTypeGroup, "g1"))
	require.NoError(t, err)
	require.Equal(t, TopicMissing, all[0].Finding)
}

func TestTopicExistsAlthoughItIsHidden(t *testing.T) {
	s := newScript(t)
	s.topics[1] = kafkawire.MetadataTopic{Name: "__consumer_offsets", ErrorCode: kafkawire.ErrTopicAuthorizationFailed}
	for _, stub := range s.stubs {
		s.serves(stub, kafkawire.ErrNotCoordinator, kafkawire.ErrNotCoordinator)
	}
	i := s.inspector(t)
	absence, err := i.TopicAbsent(t.Context(), kafkawire.KeyTypeGroup, []string{"g1"})
	require.NoError(t, err)
	require.True(t, absence.Hidden, "no broker serves the key")

	s.serves(s.stubs[2])
	absence, err = i.TopicAbsent(t.Context(), kafkawire.KeyTypeGroup, []string{"g1"})
	require.NoError(t, err)
	require.Nil(t, absence)
}

func TestUnsupportedKeyType(t *testing.T) {
	simulate(t, func(t *testing.T) {
		s := newScript(t)
		for _, stub := range s.stubs {
			s.offer(stub, kafkawire.APIKeyFindCoordinator, 3)
		}
		i := s.inspector(t)
		_, err := i.Explain(t.Context(), question(kafkawire.KeyTypeShare, "g:nT3i4OXyR0mr0my1RZx9pQ:0"))
		require.ErrorIs(t, err, kafkawire.ErrKeyType)
		_, err = i.TopicAbsent(t.Context(), kafkawire.KeyTypeShare, []string{"g:nT3i4OXyR0mr0my1RZx9pQ:0"})
		require.ErrorIs(t, err, kafkawire.ErrKeyType)
	})
}

func TestCoordinatorWithoutAnAddress(t *testing.T) {
	s := newScript(t)
	s.lead(t, s.inspector(t))
	cluster, err := pool.NewCluster(pool.Config{Bootstrap: kafkatest.Addrs(s.stubs[0]), Dial: s.network.DialContext})
	require.NoError(t, err)
	defer cluster.Close(t.Context())
	all, err := New(cluster).Explain(t.Context(), question(kafkawire.KeyTypeGroup, "g1"))
	require.NoError(t, err)
	require.Equal(t, Unreachable, all[0].Finding)
	require.Contains(t, all[0].Coordinator.Advice, "turn on kafka.discover-brokers")
}

// Before Kafka 4.0 such a request may hold a thread, so it is not repeated. A proxy may have lost its response, too.
func TestOverdueProbeIsNotRepeated(t *testing.T) {
	simulate(t, func(t *testing.T) {
		s := newScript(t)
		i := s.inspector(t)
		s.lead(t, i)
		s.stubs[2].On(kafkawire.APIKeyOffsetFetch, kafkatest.Silent)
		for range 2 {
			all, err := i.Explain(t.Context(), question(kafkawire.KeyTypeGroup, "g1"))
			require.NoError(t, err)
			require.Equal(t, NotChecked, all[0].Finding)
			require.Contains(t, all[0].Coordinator.Cause, "coordsvc is holding the request back, because the broker has not responded to an earlier request (OffsetFetch)")
		}
		require.Equal(t, 1, s.stubs[2].Count(kafkawire.APIKeyOffsetFetch))
	})
}
