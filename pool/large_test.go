package pool

import (
	"encoding/binary"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// announceSize returns a handler that sends only the size prefix of a response, and no body.
func announceSize(size uint32) kafkatest.Handler {
	return kafkatest.Raw(binary.BigEndian.AppendUint32(nil, size))
}

func TestListGroupsResponseWith500000GroupsFitsTheDefaultSizeLimit(t *testing.T) {
	const groups, sample = 500_000, 1000
	list := &kafkawire.ListGroupsResponse{}
	for i := range sample {
		list.Groups = append(list.Groups, kafkawire.ListedGroup{ID: fmt.Sprintf("%090d", i), ProtocolType: "consumer", State: "PreparingRebalance", Type: "consumer"})
	}
	frame, err := kafkawire.AppendResponse(nil, 1, kafkawire.Supported(kafkawire.APIKeyListGroups).Max, list)
	require.NoError(t, err)
	require.Less(t, len(frame)*(groups/sample), DefaultConfig().MaxListBytes)
}

func TestListResponsesMayExceedTheUsualSizeLimitButNotMaxListBytes(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
		list := &kafkawire.ListGroupsResponse{Groups: make([]kafkawire.ListedGroup, 600)} // 17 MiB, above the usual 16 MiB limit
		for i := range list.Groups {
			list.Groups[i].ID = strings.Repeat("g", 30_000)
		}
		for _, key := range []kafkawire.APIKey{kafkawire.APIKeyListGroups, kafkawire.APIKeyListTransactions} {
			stub.SetAPI(key, kafkawire.Supported(key))
		}
		stub.On(kafkawire.APIKeyListGroups, func(r *kafkatest.Request) { r.Reply(list) })
		stub.On(kafkawire.APIKeyListTransactions, announceSize(64<<20+1))
		c := newCluster(t, network, kafkatest.Addrs(stub))

		var got kafkawire.ListGroupsResponse
		require.NoError(t, acquire(t, c).Do(t.Context(), new(kafkawire.ListGroupsRequest), &got))
		require.Len(t, got.Groups, 600)

		for range 3 {
			lease := acquire(t, c)
			err := lease.Do(t.Context(), new(kafkawire.ListTransactionsRequest), new(kafkawire.ListTransactionsResponse))
			lease.Release()
			require.ErrorIs(t, err, ErrListTooLarge)
			requireKind(t, err, InvalidAnswer, "it has 67108865 bytes, and the limit is 67108864; raise kafka.max-list-bytes")
		}

		require.Nil(t, c.Brokers()[0].LastError)
		require.False(t, c.brokers[0].health.avoid(c.clock.now()))
	})
}

func fetchAllTopics(t *testing.T, lease *Lease) error {
	defer lease.Release()
	return lease.Do(t.Context(), &kafkawire.MetadataRequest{AllTopics: true}, new(kafkawire.MetadataResponse))
}

// fetchAllTopicsYielding is like fetchAllTopics, but with low priority, so the pool expects a large and slow response.
func fetchAllTopicsYielding(t *testing.T, lease *Lease) error {
	defer lease.Release()
	lease.responded = true // no ping, which the stub would treat like the request
	return lease.Do(Yielding(t.Context(), nil), &kafkawire.MetadataRequest{AllTopics: true}, new(kafkawire.MetadataResponse))
}

func TestRaisedResponseSizeLimitIsResetWhenAConnectionIsReused(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
		large := &kafkawire.MetadataResponse{Topics: make([]kafkawire.MetadataTopic, 600)} // 17 MiB, too much for an ordinary lease
		for i := range large.Topics {
			large.Topics[i].Name = strings.Repeat("t", 30_000)
		}
		stub.On(kafkawire.APIKeyMetadata, func(r *kafkatest.Request) { r.Reply(large) })
		c := newCluster(t, network, kafkatest.Addrs(stub), oneConnection)
		require.NoError(t, fetchAllTopicsYielding(t, acquire(t, c)))
		require.ErrorContains(t, fetchAllTopics(t, acquire(t, c)), "announces a frame")
		require.Equal(t, 1, stub.Accepted(), "both leases had the same connection")

		stub.On(kafkawire.APIKeyMetadata, announceSize(32<<20+1))
		slow := acquire(t, c)
		slow.ExpectZooKeeper() // makes the request a slow one, without an Admit function
		slow.responded = true  // no ping
		require.ErrorContains(t, fetchAllTopics(t, slow), "the maximum is 33554432")
	})
}

func TestBrokerStaysHealthyWhenARequestExpectedToBeSlowTimesOut(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
		c := newCluster(t, network, kafkatest.Addrs(stub))
		slow, usual, other := acquire(t, c), acquire(t, c), acquire(t, c)
		require.NoError(t, fetchAllTopics(t, other))
		stub.On(kafkawire.APIKeyMetadata, kafkatest.Silent)
		time.AfterFunc(5*time.Second, func() {
			if state := c.Brokers()[0].State; state != BrokerUp {
				t.Errorf("the state is %d while the response is late", state)
			}
		})
		requireKind(t, fetchAllTopicsYielding(t, slow), Timeout)
		require.Equal(t, BrokerUp, c.Brokers()[0].State)
		requireKind(t, fetchAllTopics(t, usual), Timeout)
		require.Equal(t, BrokerSuspect, c.Brokers()[0].State)
	})
}
