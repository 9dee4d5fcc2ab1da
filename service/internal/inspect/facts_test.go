package inspect

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

func (s *fakeCluster) addTopic(name string, replicas ...int32) {
	s.topics = append(s.topics, kafkawire.MetadataTopic{Name: name, Partitions: []kafkawire.MetadataPartition{{Leader: replicas[0], Replicas: replicas, ISR: replicas}}})
}

// respondOnAllBrokers makes every broker support the given API, and answer it with resp. If resp is nil, they never
// respond.
func (s *fakeCluster) respondOnAllBrokers(key kafkawire.APIKey, resp kafkawire.Response) {
	for _, stub := range s.stubs {
		stub.SetAPI(key, kafkawire.Supported(key))
		stub.On(key, func(r *kafkatest.Request) {
			if resp != nil {
				r.Reply(resp)
			}
		})
	}
}

func (s *fakeCluster) requests(key kafkawire.APIKey) (n int) {
	for _, stub := range s.stubs {
		n += stub.Count(key)
	}
	return n
}

// findNothing is a stub [LookUp] that fails every key without sending a request. Even tests that don't care about
// coordinators need one, because [Inspector.Complete] looks up keys to detect a changed partition count.
func findNothing(_ context.Context, _ *pool.Lease, _ kafkawire.KeyType, keys []string) ([]Found, error) {
	return slices.Repeat([]Found{{Err: errStarting}}, len(keys)), nil
}

func factsOf(t *testing.T, i *Inspector, brokers ...int32) *Facts {
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
	defer cancel()
	f, err := i.Facts(ctx)
	if err != nil {
		t.Error(err)
		return nil
	}
	i.Complete(ctx, f, brokers, func(*Topic) partitions.Nodes { return nil }, findNothing)
	return f
}

func minInSyncByTopic(f *Facts) map[string]int32 {
	all := map[string]int32{f.Topics[0].Name: f.Topics[0].MinInSync}
	for _, topic := range f.UserTopics {
		all[topic.Name] = topic.MinInSync
	}
	return all
}

// describeEach makes the brokers answer DescribeConfigs by calling the given function for each topic in the request.
func (s *fakeCluster) describeEach(describe func(node int, topic string) kafkawire.DescribedConfigs) {
	for n, stub := range s.stubs {
		stub.On(kafkawire.APIKeyDescribeConfigs, func(r *kafkatest.Request) {
			var req kafkawire.DescribeConfigsRequest
			var resp kafkawire.DescribeConfigsResponse
			_ = req.Decode(r.Body, r.Version) // a decoding error leaves the response empty, which fails the test
			for _, resource := range req.Resources {
				described := describe(n+1, resource.Name)
				described.Name = resource.Name
				resp.Resources = append(resp.Resources, described)
			}
			r.Reply(&resp)
		})
	}
}

func TestMinISRComesFromTheTopicConfigOrElseTheHighestBrokerDefault(t *testing.T) {
	simulate(t, func(t *testing.T) {
		s := newFakeCluster(t)
		s.topics = s.topics[1:]
		for _, name := range []string{"inherits", "own", "deleted"} {
			s.addTopic(name, 2, 3)
		}
		s.addTopic("elsewhere", 1, 3)
		s.describeEach(func(node int, topic string) kafkawire.DescribedConfigs {
			setting := kafkawire.ConfigSetting{Name: minInSyncSetting, Value: fmt.Sprint(node), Inherited: true}
			switch topic {
			case "deleted":
				return kafkawire.DescribedConfigs{ErrorCode: kafkawire.ErrUnknownTopicOrPartition}
			case "own":
				setting.Value, setting.Inherited = "1", false
			}
			return kafkawire.DescribedConfigs{Settings: []kafkawire.ConfigSetting{setting}}
		})

		i := s.inspector(t)
		for range 5 { // whichever broker responds, the highest default counts
			require.Equal(t, map[string]int32{"__consumer_offsets": 3, "inherits": 3, "own": 1, "elsewhere": 0}, minInSyncByTopic(factsOf(t, i, 2)))
		}
	})
}

func TestConcurrentCallsShareOneMetadataRequestForAllTopics(t *testing.T) {
	for _, v := range []kafkawire.Version{9, 12} {
		simulate(t, func(t *testing.T) {
			s := newFakeCluster(t)
			s.metadata = v
			for n := range 2500 {
				s.addTopic(fmt.Sprint("topic-", n), 1, 2, 3)
			}
			var mu sync.Mutex
			described := map[string]int{}
			s.describeEach(func(_ int, topic string) kafkawire.DescribedConfigs {
				mu.Lock()
				defer mu.Unlock()
				described[topic]++
				return s.minInSync
			})
			for _, stub := range s.stubs {
				stub.On(kafkawire.APIKeyMetadata, func(r *kafkatest.Request) {
					var req kafkawire.MetadataRequest
					if req.Decode(r.Body, r.Version) == nil && req.AllTopics {
						time.Sleep(2 * hedgeAfter)
					}
					s.handleMetadata(r)
				})
			}
			i := s.inspector(t)
			var calls sync.WaitGroup
			for n := range int32(10) {
				calls.Go(func() {
					if got := minInSyncByTopic(factsOf(t, i, n%3+1))["topic-2499"]; got != 2 {
						t.Errorf("v%d: min.insync.replicas is %d", v, got)
					}
				})
			}
			calls.Wait()
			require.EqualValues(t, 1, s.allTopics.Load(), "v%d: a slow read must not go to a second broker", v)
			require.Equal(t, 1, described["topic-7"], "v%d", v)

			factsOf(t, i, 1)
			require.EqualValues(t, 2, s.allTopics.Load(), "v%d: a later call reads again", v)
		})
	}
}

func TestTopicsHiddenByACLsAreDetected(t *testing.T) {
	stored := &kafkawire.DescribeLogDirsResponse{Dirs: []kafkawire.LogDir{{Topics: []kafkawire.LogDirTopic{
		{Name: "__consumer_offsets"}, {Name: "orders"}, {Name: "denied"}, {Name: "just-deleted"},
	}}}}

	for name, c := range map[string]struct {
		authorizer kafkawire.ErrorCode
		logDirs    kafkawire.Response
		want       Visibility
	}{
		"no authorizer":       {kafkawire.ErrSecurityDisabled, stored, Visibility{}},
		"a topic is denied":   {kafkawire.ErrNone, stored, Visibility{Hidden: []string{"denied"}}},
		"no log directories":  {kafkawire.ErrNone, new(kafkawire.DescribeLogDirsResponse), Visibility{Unlisted: missing(describeCluster), Likely: true}},
		"the broker is stuck": {kafkawire.ErrNone, nil, Visibility{Unlisted: Cause{Text: lateText, Failed: true, late: true}}},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T) {
				s := newFakeCluster(t)
				s.authorizer = c.authorizer
				s.operations = 0
				s.topics = append(s.topics, kafkawire.MetadataTopic{Name: "denied", ErrorCode: kafkawire.ErrTopicAuthorizationFailed})
				s.respondOnAllBrokers(kafkawire.APIKeyDescribeLogDirs, c.logDirs)

				require.Equal(t, c.want, factsOf(t, s.inspector(t), 2).Visibility[2])
			})
		})
	}
}

func TestListPartitionReassignmentsIsSentOnlyIfAReplicaIsOutOfSync(t *testing.T) {
	simulate(t, func(t *testing.T) {
		s := newFakeCluster(t)
		move := kafkawire.Reassignment{Replicas: []int32{1, 2, 3}, Adding: []int32{3}}
		s.respondOnAllBrokers(kafkawire.APIKeyListPartitionReassignments, &kafkawire.ListPartitionReassignmentsResponse{
			Topics: []kafkawire.ReassignedTopic{{Name: "__consumer_offsets", Partitions: []kafkawire.Reassignment{move}}},
		})
		i := s.inspector(t)
		factsOf(t, i, 2)
		require.Zero(t, s.requests(kafkawire.APIKeyListPartitionReassignments))
		s.topics[1].Partitions[0].ISR = []int32{1, 2}
		require.Equal(t, move, factsOf(t, i, 2).Moves.ByTopic["__consumer_offsets"][0])
	})
}

// A broker forwards DescribeQuorum to the controllers, so a missing response doesn't mean that the broker is unhealthy.
// Lookups must keep using that broker.
func TestUnansweredDescribeQuorumDoesNotMarkBrokersUnhealthy(t *testing.T) {
	simulate(t, func(t *testing.T) {
		s := newFakeCluster(t)
		s.respondOnAllBrokers(kafkawire.APIKeyDescribeQuorum, nil)
		i := s.inspector(t)
		began := time.Now()
		f := factsOf(t, i, 2)
		require.Less(t, time.Since(began), 3*time.Second)
		require.True(t, f.Quorum.NotSeen.Failed)
		require.True(t, f.Quorum.Silent)
		require.Empty(t, f.Evidence.In(partitions.BrokerSilent, partitions.BrokerNotChecked))
		for range 2 { // check once while the requests are in flight, and again after they have timed out
			for _, b := range i.cluster.Brokers() {
				require.Equal(t, pool.BrokerUp, b.State)
				require.Nil(t, b.LastError)
			}
			time.Sleep(controllerTimeout)
		}
	})
}

func TestLaggingQuorumVotersAreDetected(t *testing.T) {
	read := func(voters ...kafkawire.QuorumReplica) *Quorum {
		for n := range voters {
			voters[n].NodeID = int32(n + 1)
		}
		q, err := NewQuorum(&kafkawire.DescribeQuorumResponse{Partition: &kafkawire.QuorumPartition{Leader: 1, HighWatermark: 70, Voters: voters}})
		require.NoError(t, err)
		return q
	}
	at := func(millis, offset int64) kafkawire.QuorumReplica {
		return kafkawire.QuorumReplica{LastCaughtUpMillis: millis, LogEndOffset: offset}
	}
	require.Equal(t, []int32{3, 4}, read(at(9000, 70), at(7000, 60), at(6999, 70), at(-1, -1)).Lagging)
	withoutTimes := read(at(-1, 70), at(-1, 69), at(-1, 70))
	require.True(t, withoutTimes.ByOffsets)
	require.Equal(t, []int32{2}, withoutTimes.Lagging)
}

func TestNodeIDsAreFoundByHostNameOrAddress(t *testing.T) {
	f := &Facts{
		View: &View{Brokers: []int32{1, 2, 3}, Evidence: new(partitions.Evidence), addresses: []kafkawire.MetadataBroker{
			{NodeID: 1, Host: "kafka-1.eu.example", Port: 9092}, {NodeID: 2, Host: "10.0.0.2", Port: 9092}, {NodeID: 3, Host: "::1", Port: 9092},
		}},
	}
	f.Quorum = &Quorum{Voters: []int32{1, 8, 9}, addresses: []kafkawire.MetadataBroker{
		{NodeID: 1, Host: "kafka-1.eu.example", Port: 9093}, {NodeID: 8, Host: "10.0.0.2", Port: 9093}, {NodeID: 9, Host: "kafka-10.eu.example", Port: 9093},
	}}
	for host, want := range map[string][]int32{
		"kafka-1": {1}, "KAFKA-1.eu.example.": {1}, "kafka-10.eu": {9}, "10.0.0.2": {2, 8}, "10.0.0.2:9092": {2}, "::1": {3}, "[::1]:9092": {3},
		"10.0": nil, "kafka": nil, "kafka-1.us.example": nil, "kafka-1:1": nil,
	} {
		require.Equal(t, want, f.NodesAt(host), host)
	}
	require.NoError(t, f.CheckNode(9))
	require.EqualError(t, f.CheckNode(7), "the cluster has no broker 7. The running brokers are 1, 2 and 3, and the controllers are 8 and 9")
	f.Quorum = &Quorum{NotSeen: missing(describeCluster)}
	require.ErrorContains(t, f.CheckNode(9), "If node 9 is a controller, grant coordsvc DESCRIBE on CLUSTER")
}

// If coordsvc isn't allowed to read broker configs, it learns each broker's default min.insync.replicas from
// the config of a topic that inherits it. In a ZooKeeper cluster, requests for topic configs can block
// broker threads, so coordsvc sends them one at a time. Here there are 30 slow brokers, so time runs out.
// coordsvc must report that it could not check the default.
func TestTimeoutWhileReadingMinISRIsReported(t *testing.T) {
	for code, want := range map[kafkawire.ErrorCode]Cause{
		// In this case, Kafka lets coordsvc read broker configs. coordsvc asks all 30 brokers in parallel, and gets each one's
		// min.insync.replicas before the deadline. So the expected Cause is empty.
		kafkawire.ErrNone:                       {},
		kafkawire.ErrClusterAuthorizationFailed: {Text: lateText, Failed: true, late: true},
	} {
		simulate(t, func(t *testing.T) {
			s := newFakeClusterOf(t, 30)
			s.metadata = 9
			s.minInSync.Settings[0].Inherited = true
			for n, stub := range s.stubs {
				own := kafkawire.DescribedConfigs{ErrorCode: code, Settings: []kafkawire.ConfigSetting{
					{Name: "broker.id", Value: decimal(int32(n + 1))}, {Name: minInSyncSetting, Value: decimal(int32(2 + n/29))},
				}}
				stub.On(kafkawire.APIKeyDescribeConfigs, kafkatest.After(200*time.Millisecond, func(r *kafkatest.Request) {
					var req kafkawire.DescribeConfigsRequest
					if req.Decode(r.Body, r.Version) == nil && req.Resources[0].Type == kafkawire.ConfigResourceBroker {
						r.Reply(&kafkawire.DescribeConfigsResponse{Resources: []kafkawire.DescribedConfigs{own}})
						return
					}
					s.handleDescribeConfigs(r)
				}))
			}

			f := factsOf(t, s.inspector(t), 1)
			require.Equal(t, want, f.DefaultsNotSeen)
			if code == kafkawire.ErrNone {
				require.EqualValues(t, 3, f.Topics[0].MinInSync, "the last broker has the highest default")
			}
		})
	}
}
