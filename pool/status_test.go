package pool

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

// StateSince must be the time when the broker's state changed, even if nobody asks for the state until an hour later.
func TestBrokerStatusReportsWhenTheStateLastChanged(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
		c := newCluster(t, network, kafkatest.Addrs(stub))
		created := time.Now()
		require.Equal(t, BrokerUntried, c.Brokers()[0].State)
		require.True(t, created.Equal(c.Brokers()[0].StateSince))

		afterAnHour := func(state BrokerState, changed time.Time) {
			t.Helper()
			time.Sleep(time.Hour)
			status := c.Brokers()[0]
			require.Equal(t, state, status.State)
			require.WithinRange(t, status.StateSince, changed, changed.Add(5*time.Second))
			require.Equal(t, state == BrokerUp, status.Reachable)
		}
		c.Start()
		afterAnHour(BrokerUp, created)
		stub.Down()
		afterAnHour(BrokerDown, created.Add(time.Hour))
		stub.Up()
		afterAnHour(BrokerUp, created.Add(2*time.Hour))
	})
}

// Programs may compare BrokerStatus values with ==. This test stops compiling if a new field prevents that.
func TestBrokerStatusIsAComparableType(t *testing.T) {
	status := BrokerStatus{NodeID: 1}
	require.True(t, status == BrokerStatus{NodeID: 1})
}

func TestBrokerIsReportedAsDepartedWhileMetadataOmitsIt(t *testing.T) {
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stubs := kafkatest.NewStubs(t, 2, kafkatest.StubConfig{Network: network})
		c := newCluster(t, network, kafkatest.Addrs(stubs[0]))
		c.Start()
		time.Sleep(time.Minute)
		stubs[1].Down()
		crashed := time.Now()
		time.Sleep(time.Minute)
		require.Empty(t, c.Departed(), "Metadata still lists the broker")

		stubs[0].SetBrokers(stubs[0].Broker())
		time.Sleep(time.Minute)
		require.Len(t, c.Departed(), 1)
		got, want := c.Departed()[0], stubs[1].Broker()
		require.Equal(t, []any{want.NodeID, want.Host, want.Port, BrokerDown}, []any{got.NodeID, got.Host, got.Port, got.State})
		require.WithinRange(t, got.StateSince, crashed, crashed.Add(10*time.Second))

		stubs[1].Up()
		stubs[0].SetBrokers(stubs[0].Broker(), want)
		time.Sleep(time.Minute)
		require.Empty(t, c.Departed())
	})
}
