package pool

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestBrokerCountsAsSlowOnlyIfAnotherBrokerIsMuchFaster(t *testing.T) {
	const ownLatency = 30 * time.Millisecond

	for name, c := range map[string]struct {
		otherLatency time.Duration
		change       func(other *broker)
		want         bool
	}{
		"the other broker is much faster":    {20 * time.Millisecond, func(*broker) {}, true},
		"the other broker is a bit faster":   {26 * time.Millisecond, func(*broker) {}, false},
		"the faster broker is not connected": {20 * time.Millisecond, func(other *broker) { other.idle = 0 }, false},
		"the faster broker has timed out":    {20 * time.Millisecond, func(other *broker) { other.health.requestFailed(1) }, false},
	} {
		t.Run(name, func(t *testing.T) {
			cluster, err := NewCluster(Config{Bootstrap: []string{"broker-1:9092", "broker-2:9092"}}) // never dials
			require.NoError(t, err)

			own := cluster.brokers[0]
			own.activity.Took(ownLatency)

			other := cluster.brokers[1]
			other.activity.Took(c.otherLatency)
			other.idle = 1
			c.change(other)

			lease := &Lease{cluster: cluster, broker: own}
			require.Equal(t, c.want, lease.IsSlower())
		})
	}
}
