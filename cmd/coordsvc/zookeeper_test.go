package main

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// While ZooKeeper is down, each request for topic configs blocks a broker thread. So "coordsvc is-whole" must not send
// that request again, even if the broker closes the connection.
func TestHealthCommandDoesNotRetryDescribeConfigsIfZooKeeperSeemsDown(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, n network) {
		stub := n.stub(t, kafkatest.StubConfig{Release: "2.7.2"})
		for _, key := range []kafkawire.APIKey{kafkawire.APIKeyDescribeACLs, kafkawire.APIKeyDescribeConfigs, kafkawire.APIKeyListGroups} {
			stub.SetAPI(key, kafkawire.Supported(key))
		}

		stub.On(kafkawire.APIKeyMetadata, func(r *kafkatest.Request) {
			resp := r.DefaultAnswer().(*kafkawire.MetadataResponse)
			only := []int32{stub.Broker().NodeID}
			resp.Topics = []kafkawire.MetadataTopic{{Name: "__consumer_offsets", Partitions: []kafkawire.MetadataPartition{{Leader: only[0], Replicas: only, ISR: only}}}}
			r.Reply(resp)
		})
		stub.On(kafkawire.APIKeyDescribeACLs, func(r *kafkatest.Request) {
			r.Reply(&kafkawire.DescribeACLsResponse{ErrorCode: kafkawire.ErrSecurityDisabled})
		})
		stub.On(kafkawire.APIKeyListGroups, func(r *kafkatest.Request) { r.Reply(new(kafkawire.ListGroupsResponse)) })

		var held atomic.Int32
		stub.On(kafkawire.APIKeyDescribeConfigs, func(r *kafkatest.Request) {
			if r.DefaultAnswer() != nil { // broker configs don't need ZooKeeper
				kafkatest.Default(r)
				return
			}
			held.Add(1)

			// Close the connection instead of responding. Real Kafka does the same, but only after ten minutes.
			kafkatest.After(time.Second, kafkatest.Hangup)(r)
		})

		got := n.coordsvc(t, "is-whole", "--wait=20s", "--stable-for=0s", "--kafka-brokers="+stub.Addr())
		require.Equal(t, exitFailed, got.code, got)
		require.Contains(t, got.out, "could not check whether ZooKeeper is up")
		require.Contains(t, got.out, "Then run this command again.")
		require.Contains(t, got.err, "probably blocking one of a broker's few request threads")
		require.EqualValues(t, 1, held.Load())
	})
}
