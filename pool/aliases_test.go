package pool

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// This file tests a pool that reaches the brokers only at aliases, and not at their advertised addresses.

func TestCallerGetsAnotherBrokerThanItAvoidsEvenIfTheOthersAreBusy(t *testing.T) {
	for name, adjust := range map[string][]func(*Config){"advertised addresses": nil, "aliases": {viaAliases}} {
		t.Run(name, func(t *testing.T) {
			withKRaft(t, kraftOptions{adjust: adjust}, func(t *testing.T, k *kraftCluster) {
				time.Sleep(time.Minute)
				avoided := k.cfg.Bootstrap[0]

				for range 2 * k.cfg.MaxConnectionsPerBroker {
					lease, err := k.Acquire(t.Context(), Want{Avoid: []string{avoided}})
					require.NoError(t, err)
					defer lease.Release()
					require.NotEqual(t, avoided, lease.Addr())
				}
			})
		})
	}
}

func TestCallerGetsTheAliasThatItAvoidsIfNoOtherWorks(t *testing.T) {
	withKRaft(t, kraftOptions{adjust: []func(*Config){viaAliases}}, func(t *testing.T, k *kraftCluster) {
		time.Sleep(time.Minute)
		k.stubs[1].Down()
		k.stubs[2].Down()
		time.Sleep(noticeWithin)

		lease, err := k.Acquire(t.Context(), Want{Avoid: []string{k.cfg.Bootstrap[0]}})
		require.NoError(t, err)
		defer lease.Release()
		require.Equal(t, k.cfg.Bootstrap[0], lease.Addr())
	})
}

func TestAliasesTakeTurnsAtRefreshes(t *testing.T) {
	for _, brokers := range []int{3, 15} {
		t.Run(fmt.Sprint(brokers, " brokers"), func(t *testing.T) {
			onlyAliases := func(cfg *Config) {
				viaAliases(cfg)
				for node := 4; node <= brokers; node++ {
					cfg.AddressMap[fmt.Sprintf("broker-%d:9092", node)] = "nowhere:9092"
				}
			}
			withKRaft(t, kraftOptions{brokers: brokers, adjust: []func(*Config){onlyAliases}}, func(t *testing.T, k *kraftCluster) {
				aliased := k.stubs[:3]
				for i, stub := range aliased { // the pool prefers the nearest broker
					answer := kafkatest.After(time.Duration(i+1)*10*time.Millisecond, kafkatest.Default)
					stub.On(kafkawire.APIKeyAPIVersions, answer)
					stub.On(kafkawire.APIKeyMetadata, answer)
					stub.On(kafkawire.APIKeyFindCoordinator, answer)
				}
				time.Sleep(10 * time.Second)

				for range 3 {
					for _, stub := range aliased {
						stub.Forget()
					}
					k.useEachBootstrapAddress(t, 20*time.Second)
					for _, stub := range aliased {
						require.Positive(t, stub.Count(kafkawire.APIKeyMetadata), stub.Addr())
					}
				}
			})
		})
	}
}

// useEachBootstrapAddress sends lookups for d, so often that no address needs a ping.
func (k *kraftCluster) useEachBootstrapAddress(t *testing.T, d time.Duration) {
	t.Helper()
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(time.Second) {
		for _, addr := range k.cfg.Bootstrap {
			lease, err := k.Acquire(t.Context(), Want{Addr: addr})
			require.NoError(t, err)
			_, err = lookup(t.Context(), lease, "orders")
			lease.Release()
			require.NoError(t, err)
		}
	}
}
