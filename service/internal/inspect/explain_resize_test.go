package inspect

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
)

// The view says that broker 3 leads the partition of the group "g1", but each lookup returns broker 1. Only the next
// request on the lookup's connection reaches the broker that said so, as if there were a load balancer.
func TestExplainReportsAChangedPartitionCountOnlyIfABrokerContradictsItself(t *testing.T) {
	const closes = -2
	for name, c := range map[string]struct {
		ownLeaders [settleAttempts]int32 // the leader in that broker's Metadata, at each attempt
		lookupTime time.Duration
		want       Finding
		cause      string
	}{
		"the brokers disagree":         {ownLeaders: [...]int32{1, 1, 1, 1}, want: NotChecked, cause: "the brokers disagree"},
		"the stale broker catches up":  {ownLeaders: [...]int32{1, 1, 1, 3}, want: NotChecked, cause: "leader election"},
		"every confirmation fails":     {ownLeaders: [...]int32{closes, closes, closes, closes}, want: NotChecked, cause: "closed the connection"},
		"a resize":                     {ownLeaders: [...]int32{3, 3, 3, 3}, want: PartitionsChanged},
		"a resize and a stale broker":  {ownLeaders: [...]int32{2, 2, 2, 2}, want: PartitionsChanged},
		"a resize and a lost response": {ownLeaders: [...]int32{3, 3, 3, closes}, want: PartitionsChanged},
		"a resize and a slow link":     {ownLeaders: [...]int32{3, 3, 3, 3}, lookupTime: 900 * time.Millisecond, want: PartitionsChanged},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T) {
				s := newFakeCluster(t)
				i := s.inspector(t)
				s.useLeadersAsCoordinators(t, i)

				var brokers []kafkawire.MetadataBroker
				for _, stub := range s.stubs {
					b := kafkatest.CoordinatorAt(stub.Broker())
					brokers = append(brokers, kafkawire.MetadataBroker{NodeID: b.NodeID, Host: b.Host, Port: b.Port})
				}
				var lookups atomic.Int32
				var ownLeaders sync.Map // by connection
				for _, stub := range s.stubs {
					stub.On(kafkawire.APIKeyFindCoordinator, func(r *kafkatest.Request) {
						ownLeaders.Store(r.Conn, c.ownLeaders[lookups.Add(1)-1])
						coordinator := kafkatest.CoordinatorAt(s.stubs[0].Broker())
						coordinator.Key = "g1"
						r.Reply(&kafkawire.FindCoordinatorResponse{Coordinators: []kafkawire.Coordinator{coordinator}})
					})
					stub.On(kafkawire.APIKeyMetadata, func(r *kafkatest.Request) {
						topic := s.topics[1]
						topic.Partitions = slices.Clone(topic.Partitions)
						if leader, ok := ownLeaders.LoadAndDelete(r.Conn); ok {
							topic.Partitions[2].Leader = leader.(int32)
						}
						if topic.Partitions[2].Leader == closes {
							r.Conn.Close()
							return
						}
						r.Reply(&kafkawire.MetadataResponse{ClusterID: "stub", Brokers: brokers, Topics: []kafkawire.MetadataTopic{topic}})
					})
				}
				q := question(kafkawire.KeyTypeGroup, "g1")
				q.LookUp = func(ctx context.Context, lease *pool.Lease, t kafkawire.KeyType, keys []string) ([]Found, error) {
					time.Sleep(c.lookupTime)
					return lookUp(ctx, lease, t, keys)
				}
				ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
				defer cancel()

				all, err := i.Explain(ctx, q)

				require.NoError(t, err)
				require.Equal(t, c.want, all[0].Finding)
				require.Contains(t, all[0].Coordinator.Cause, c.cause)
			})
		})
	}
}
