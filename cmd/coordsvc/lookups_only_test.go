package main

import (
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/kafkawire"
)

func TestIdleServiceInLookupsOnlyModeSendsNoRequestThatNeedsAnACL(t *testing.T) {
	simulate(t, func(t *testing.T, n network) {
		i := n.startLookupsOnly(t)
		i.poll(t, 3*time.Minute)
		require.Empty(t, i.requestsThatNeedACLs(t))

		i.stopThirdBroker()
		reachable := i.poll(t, 15*time.Minute)
		require.Empty(t, i.requestsThatNeedACLs(t), "while a broker is down")
		require.Contains(t, reachable, `coordsvc_broker_reachable{node="3"} 0`, "CoordsvcBrokerUnreachable must still fire")
	})
}

func TestLookupsOnlyModeNeedsACLsIfThePartitionsMetricIsEnabled(t *testing.T) {
	simulate(t, func(t *testing.T, n network) {
		i := n.startLookupsOnly(t, "--admin-key-partitions-interval=30s")
		i.poll(t, time.Minute)
		require.Subset(t, i.requestsThatNeedACLs(t), []string{"DescribeAcls", "Metadata for named topics"})
	})
}

// On a cluster without an authorizer, ListBrokers must not advise granting coordsvc an ACL, even if a metrics scrape has
// just filled the cache.
func TestListBrokersDoesNotSuggestAnACLWhenKafkaHasNoAuthorizer(t *testing.T) {
	simulate(t, func(t *testing.T, n network) {
		i := n.startLookupsOnly(t)
		for _, stub := range i.stubs {
			stub.RemoveAPI(kafkawire.APIKeyDescribeCluster) // like Kafka before 4.0, the stubs can't list fenced brokers
			stub.On(kafkawire.APIKeyDescribeACLs, func(r *kafkatest.Request) {
				r.Reply(&kafkawire.DescribeACLsResponse{ErrorCode: kafkawire.ErrSecurityDisabled})
			})
			stub.Disconnect()
		}
		time.Sleep(time.Minute)

		// Scrape the metrics first. A scrape doesn't ask Kafka whether ACLs are enabled, so the service assumes that they are.
		n.get(t, i.admin+"/metrics")
		time.Sleep(100 * time.Millisecond)
		status, body := n.get(t, i.rest+"/v1/brokers?omitHealth=true")
		require.Equal(t, http.StatusOK, status, body)
		require.NotContains(t, body, "grant coordsvc")

		i.stopThirdBroker()
		require.Len(t, i.poll(t, 5*time.Minute), 2, "later scrapes know that no ACL hides a replica of broker 3")
	})
}

// A lookupsOnlyService is a running service with the settings from docs/lookups-only.md. Its three brokers have an
// authorizer, which hides all topics from the service.
type lookupsOnlyService struct {
	network     network
	stubs       []*kafkatest.Stub
	rest, admin string // URLs
}

func (n network) startLookupsOnly(t *testing.T, flags ...string) *lookupsOnlyService {
	t.Helper()
	stubs := n.stubs(t, 3)
	for _, stub := range stubs {
		for key, response := range map[kafkawire.APIKey]kafkawire.Response{
			kafkawire.APIKeyDescribeACLs:    &kafkawire.DescribeACLsResponse{ErrorCode: kafkawire.ErrClusterAuthorizationFailed},
			kafkawire.APIKeyDescribeCluster: new(kafkawire.DescribeClusterResponse),
		} {
			stub.SetAPI(key, kafkawire.Supported(key))
			stub.On(key, func(r *kafkatest.Request) { r.Reply(response) })
		}
	}

	page, err := os.ReadFile("../../docs/lookups-only.md")
	require.NoError(t, err)
	block := regexp.MustCompile("(?s)```yaml\n(.*?)```").FindStringSubmatch(string(page))
	require.NotNil(t, block, "docs/lookups-only.md has no YAML block")
	settings := strings.ReplaceAll(block[1], "kafka-1.example:9092", stubs[0].Addr())
	file := filepath.Join(t.TempDir(), "coordsvc.yaml")
	require.NoError(t, os.WriteFile(file, []byte(settings), 0o600))

	rest := n.freeAddress(t)
	admin := n.freeAddress(t)
	args := []string{"serve", "--config", file, "--grpc-address=127.0.0.1:0", "--http-address", rest, "--admin-address", admin, "--shutdown-drain-delay=0s"}
	b := n.start(t, append(args, flags...)...)
	t.Cleanup(func() { require.Equal(t, exitOK, b.end(t), b.err.String()) })
	b.waitFor(t, "ready for lookups")
	return &lookupsOnlyService{network: n, stubs: stubs, rest: "http://" + rest, admin: "http://" + admin}
}

func (i *lookupsOnlyService) stopThirdBroker() {
	i.stubs[2].Down()
	fenced := kafkawire.ClusterBroker{MetadataBroker: i.stubs[2].Broker(), Fenced: true}
	for _, stub := range i.stubs {
		stub.SetBrokers(i.stubs[0].Broker(), i.stubs[1].Broker())
		stub.On(kafkawire.APIKeyDescribeCluster, func(r *kafkatest.Request) {
			r.Reply(&kafkawire.DescribeClusterResponse{Brokers: []kafkawire.ClusterBroker{fenced}})
		})
	}
}

// poll requests /readyz and /metrics every 15 seconds, as a kubelet and Prometheus do. It returns the series of
// coordsvc_broker_reachable from the last scrape.
func (i *lookupsOnlyService) poll(t *testing.T, duration time.Duration) []string {
	t.Helper()
	var metrics string
	const interval = 15 * time.Second
	for range duration / interval {
		status, body := i.network.get(t, i.admin+"/readyz")
		require.Equal(t, http.StatusOK, status, body)
		status, metrics = i.network.get(t, i.admin+"/metrics")
		require.Equal(t, http.StatusOK, status, metrics)
		time.Sleep(interval)
	}
	return regexp.MustCompile(`(?m)^coordsvc_broker_reachable.*`).FindAllString(metrics, -1)
}

// requestsThatNeedACLs returns a name for each received request that needs an ACL. Without the ACL, a real broker would
// log a denial for such a request.
func (i *lookupsOnlyService) requestsThatNeedACLs(t *testing.T) (names []string) {
	t.Helper()
	const apiKeys = 128 // more than Kafka has
	for _, stub := range i.stubs {
		for key := range kafkawire.APIKey(apiKeys) {
			for _, r := range stub.Requests(key) {
				if name, needsACL := classifyRequest(t, r); needsACL {
					names = append(names, name)
				}
			}
		}
	}
	return names
}

func classifyRequest(t *testing.T, r *kafkatest.Request) (name string, needsACL bool) {
	t.Helper()
	if r.Key != kafkawire.APIKeyMetadata {
		isOpenToAll := r.Key == kafkawire.APIKeyAPIVersions || r.Key == kafkawire.APIKeyDescribeCluster
		return r.Key.String(), !isOpenToAll
	}
	var req kafkawire.MetadataRequest
	require.NoError(t, req.Decode(r.Body, r.Version))
	if len(req.Topics) > 0 { // Kafka logs a denial for a named topic, but not in a request for all topics
		return "Metadata for named topics", true
	}
	return "Metadata with cluster permissions", req.ClusterOperations
}
