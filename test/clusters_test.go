//go:build linux

package test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// clustersFile writes a settings file that lists the given clusters and their brokers, and returns its path.
func clustersFile(t testing.TB, brokers map[string][]string) string {
	t.Helper()
	var text strings.Builder
	text.WriteString("clusters:\n")
	for name, addresses := range brokers {
		fmt.Fprintf(&text, "  %s: {brokers: [%q]}\n", name, strings.Join(addresses, ","))
	}
	path := filepath.Join(t.TempDir(), "coordsvc.yaml")
	require.NoError(t, os.WriteFile(path, []byte(text.String()), 0o600))
	return path
}

// One settings file lists a new and an old Kafka cluster. Lookups in both must work over gRPC, REST and the command line.
func TestKafkaClustersOfDifferentVersionsAreServedByOneInstance(t *testing.T) {
	testenv.RequireFullRun(t)
	t.Parallel()
	versions := map[string]int16{"4.4.0": 6, "2.8.2": 3}
	brokers := map[string][]string{}
	for version := range versions {
		kafkatest.RequireReal(t, version)
		cluster := kafkatest.Start(t, kafkatest.Options{Version: version, Partitions: kafkatest.FewPartitions})
		require.NoError(t, cluster.Warm(t.Context(), numberOf(coordsvcv1.KeyType_GROUP)))
		brokers["kafka-"+version] = cluster.Bootstrap()
	}
	file := clustersFile(t, brokers)
	service := serve(t, nil, "--config", file)
	service.ready(t)

	for version, highest := range versions {
		name := "kafka-" + version
		keys := kafkatest.WellFormedKeys(0, "clusters", 20)
		raw, err := kafkatest.RawFindAll(t.Context(), brokers[name][0], highest, 0, keys)
		require.NoError(t, err)
		for _, a := range askers(t, service, nil, "--config", file) {
			got := a.ask(t, question{cluster: name, keyType: coordsvcv1.KeyType_GROUP, keys: keys})
			for i, key := range keys {
				require.Equal(t, row{Key: key, Node: raw[i].Node, Addr: fmt.Sprintf("%s:%d", raw[i].Host, raw[i].Port)}, got[i], "%s over %s", name, a.name)
			}
		}
	}

	list, err := service.client(t).ListClusters(t.Context(), &coordsvcv1.ListClustersRequest{})
	require.NoError(t, err)
	require.Len(t, list.GetClusters(), len(versions))
	for _, cluster := range list.GetClusters() {
		require.True(t, cluster.GetReachable(), cluster.GetName())
		require.Len(t, cluster.GetClusterId(), 22)
	}
}

// One cluster is down, and another never answers FindCoordinator. While calls to these two are waiting, calls to a third
// cluster must succeed.
func TestUnresponsiveClustersDoNotBlockAHealthyCluster(t *testing.T) {
	t.Parallel()
	slow := kafkatest.NewStub(t, kafkatest.StubConfig{})
	slow.On(kafkawire.APIKeyFindCoordinator, kafkatest.Silent)
	healthy := kafkatest.NewStub(t, kafkatest.StubConfig{})
	settings := clustersFile(t, map[string][]string{"slow": {slow.Addr()}, "gone": {"127.0.0.1:1"}, "healthy": {healthy.Addr()}})
	service := serve(t, nil, "--config", settings, "--lookup-default-timeout=2m", "--lookup-max-timeout=2m", "--kafka-request-timeout=2m")
	service.ready(t)
	client := service.client(t)

	const callers = 64
	ctx, leave := context.WithCancel(t.Context())
	defer leave()
	var returned atomic.Int64
	var waiting sync.WaitGroup
	for i := range 2 * callers {
		waiting.Go(func() {
			_, _ = client.GetCoordinator(ctx, &coordsvcv1.GetCoordinatorRequest{Key: fmt.Sprint(i), Cluster: []string{"slow", "gone"}[i%2]})
			returned.Add(1)
		})
	}
	slow.Await(kafkawire.APIKeyFindCoordinator, 1)
	require.Eventually(t, func() bool {
		return service.adminNumber(t, "/metrics", `\ncoordsvc_calls_in_flight (\d+)`) == 2*callers
	}, time.Minute, 10*time.Millisecond)

	var asking errgroup.Group
	for i := range callers {
		asking.Go(func() error {
			for n := range 20 {
				if _, err := client.GetCoordinator(ctx, &coordsvcv1.GetCoordinatorRequest{Key: fmt.Sprint(i, "-", n), Cluster: "healthy"}); err != nil {
					return err
				}
			}
			return nil
		})
	}
	require.NoError(t, asking.Wait())
	require.Zero(t, returned.Load(), "the healthy cluster answered only after calls to the others had ended")
	leave()
	waiting.Wait()
}

func TestServerConnectsToFiftyClusters(t *testing.T) { serveFiftyClusters(t) }

func BenchmarkConnectingToFiftyClusters(b *testing.B) {
	for b.Loop() {
		reportPeak(b, serveFiftyClusters(b).peakRSS(b))
	}
}

// serveFiftyClusters starts a service for fifty clusters, and waits until all of them are reachable.
func serveFiftyClusters(t testing.TB) *process {
	brokers := map[string][]string{}
	for i := range 50 {
		brokers[fmt.Sprint("cluster-", i)] = []string{kafkatest.NewStub(t, kafkatest.StubConfig{}).Addr()}
	}
	file := clustersFile(t, brokers)

	service := serve(t, nil, "--config", file)
	client := service.client(t)
	require.Eventually(t, func() bool {
		list, err := client.ListClusters(t.Context(), &coordsvcv1.ListClustersRequest{})
		allListed := err == nil && len(list.GetClusters()) == len(brokers)
		return allListed && !slices.ContainsFunc(list.GetClusters(), func(c *coordsvcv1.Cluster) bool { return !c.GetReachable() })
	}, time.Minute, 10*time.Millisecond)
	return service
}
