package test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/goccy/go-yaml"
	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/resolver"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/config"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
)

// TestRollout simulates Kubernetes rolling updates of coordsvc, with the timings of the rendered Helm chart. No call may
// fail, whether it goes through the normal Service or the headless one. Run the test with make test-rollout.
//
// The simulation replaces the Pods one at a time. It starts a new Pod, and waits until that Pod has been ready for
// minReadySeconds. It then removes an old Pod from the Services. The old Pod gets SIGTERM after its preStop delay, and
// SIGKILL if it outlasts the grace period. Clients learn of these changes late. DNS lags by five seconds, which is
// CoreDNS's TTL. As in grpc-go, clients query DNS at most once every thirty seconds.
func TestRollout(t *testing.T) {
	file := os.Getenv("COORDSVC_CHART_RENDERED")
	if file == "" {
		t.Skip("this test takes minutes; run it with make test-rollout")
	}
	chart := readRendered(t, file)
	t.Logf("%d Pods, minReadySeconds %v, preStop %v, drain %v and %v, grace %v", chart.replicas, chart.minReady, chart.preStop,
		chart.settings.Shutdown.DrainDelay, chart.settings.Shutdown.DrainTimeout, chart.grace)
	fake := kafkatest.Fake(t, 3)
	c := &rollingCluster{chart: chart, brokers: fake.ListenAddrs()}
	for range chart.replicas {
		c.add(c.start(t))
	}
	time.Sleep(dnsAge)

	lost := &failures{}
	callers := map[string]func(ctx context.Context, keys []string) error{
		"REST by the Service":                          c.rest(t, false),
		"gRPC by the Service":                          c.grpcClient(t, "passthrough:///service", ""),
		"gRPC by the headless Service":                 c.grpcClient(t, "pods:///headless", `{"loadBalancingConfig":[{"round_robin":{}}]}`),
		"gRPC by the headless Service and health":      c.grpcClient(t, "pods:///headless", `{"loadBalancingConfig":[{"round_robin":{}}],"healthCheckConfig":{"serviceName":"coordsvc.v1.CoordinatorService"}}`),
		"REST by the Service, one connection per call": c.rest(t, true),
	}
	answered := map[string]*atomic.Int64{}
	var loads []*load
	for name, ask := range callers {
		count := &atomic.Int64{}
		answered[name] = count
		loads = append(loads, startLoad(t, 2, 50*time.Millisecond, func(ctx context.Context, caller int) {
			ctx, cancel := context.WithTimeout(ctx, 20*time.Second)
			defer cancel()
			if err := ask(ctx, []string{fmt.Sprintf("group-%d", caller), "another"}); err != nil {
				lost.add("%s: %v", name, err)
				return
			}
			count.Add(1)
		}))
	}

	c.failToUpdate(t)

	began := time.Now()
	const updates = 2 // back to back: the second update starts while the last old Pod is still stopping
	for range updates {
		c.update(t)
	}
	c.stopping.Wait()
	for _, l := range loads {
		l.stop()
	}
	lost.report(t)
	for name, count := range answered {
		t.Logf("%7d calls %s", count.Load(), name)
		require.Greater(t, count.Load(), int64(1000), name)
	}
	t.Logf("%d rolling updates of %d Pods in %v, %d calls lost", updates, chart.replicas, time.Since(began).Round(time.Second), lost.count)
}

// chartValues holds the replica count, the timings and the coordsvc settings of the rendered Helm chart.
type chartValues struct {
	replicas                 int
	minReady, preStop, grace time.Duration
	probe                    time.Duration
	settings                 *config.Loaded
}

func readRendered(t *testing.T, file string) chartValues {
	t.Helper()
	text, err := os.ReadFile(file)
	require.NoError(t, err)

	var r chartValues
	for decoder := yaml.NewDecoder(bytes.NewReader(text)); ; {
		var object struct {
			Kind string
			Data map[string]string
			Spec struct {
				Replicas        int
				MinReadySeconds int `yaml:"minReadySeconds"`
				Template        struct {
					Spec struct {
						Grace      int `yaml:"terminationGracePeriodSeconds"`
						Containers []struct {
							Lifecycle struct {
								PreStop struct{ Sleep struct{ Seconds int } } `yaml:"preStop"`
							}
							ReadinessProbe struct {
								PeriodSeconds int `yaml:"periodSeconds"`
							} `yaml:"readinessProbe"`
						}
					}
				}
			}
		}

		err := decoder.Decode(&object)
		if errors.Is(err, io.EOF) {
			break
		}
		require.NoError(t, err)
		if settings, ok := object.Data["coordsvc.yaml"]; ok {
			file := filepath.Join(t.TempDir(), "coordsvc.yaml")
			require.NoError(t, os.WriteFile(file, []byte(settings), 0o600))
			r.settings, err = config.Load(config.Sources{File: file})
			require.NoError(t, err)
		}
		if object.Kind == "Deployment" {
			pod := object.Spec.Template.Spec
			r.replicas, r.minReady = object.Spec.Replicas, time.Duration(object.Spec.MinReadySeconds)*time.Second
			r.grace = time.Duration(pod.Grace) * time.Second
			r.preStop = time.Duration(pod.Containers[0].Lifecycle.PreStop.Sleep.Seconds) * time.Second
			r.probe = time.Duration(pod.Containers[0].ReadinessProbe.PeriodSeconds) * time.Second
		}
	}

	require.NotNil(t, r.settings, "no settings in %s", file)
	require.Greater(t, r.replicas, 1)
	require.Positive(t, r.grace)
	require.Positive(t, r.minReady)
	require.Positive(t, r.probe)
	return r
}

const (
	dnsAge             = 5 * time.Second
	minResolveInterval = 30 * time.Second
)

// A rollingCluster simulates how Kubernetes manages the coordsvc Pods and their Services.
type rollingCluster struct {
	chart    chartValues
	brokers  []string
	stopping sync.WaitGroup

	mu      sync.Mutex
	serving []*process // the ready Pods, to which the Services send calls
	history []endpoints
}

// endpoints is the set of Pods that were behind the Services from the time "since" until the next change.
type endpoints struct {
	since time.Time
	pods  []*process
}

func (c *rollingCluster) start(t *testing.T) *process {
	t.Helper()
	drain := c.chart.settings.Shutdown
	p := serve(t, c.brokers, "--shutdown-drain-delay", drain.DrainDelay.String(), "--shutdown-drain-timeout", drain.DrainTimeout.String(),
		"--limits-max-connection-age", c.chart.settings.Limits.MaxConnectionAge.String())
	p.ready(t)
	time.Sleep(c.chart.probe) // the kubelet may need one probe period to notice that the Pod is ready
	return p
}

func (c *rollingCluster) add(p *process) {
	c.change(func(pods []*process) []*process { return append(pods, p) })
}

func (c *rollingCluster) remove(p *process) {
	c.change(func(pods []*process) []*process {
		return slices.DeleteFunc(pods, func(q *process) bool { return q == p })
	})
}

func (c *rollingCluster) change(to func([]*process) []*process) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.serving = to(slices.Clone(c.serving))
	c.history = append(c.history, endpoints{time.Now(), c.serving})
}

// update replaces the Pods one at a time, as with maxSurge=1 and maxUnavailable=0.
func (c *rollingCluster) update(t *testing.T) {
	t.Helper()
	c.mu.Lock()
	old := slices.Clone(c.serving)
	c.mu.Unlock()
	for _, p := range old {
		c.add(c.start(t))
		time.Sleep(c.chart.minReady)
		c.delete(t, p)
	}
}

// failToUpdate starts a Pod with a mistake that the chart lets through. The Pod must name it and exit, so it never gets
// ready, and Kubernetes stops no old Pod.
func (c *rollingCluster) failToUpdate(t *testing.T) {
	t.Helper()
	settings := testenv.File(t, "coordsvc.yaml", "kafka: {brokers: ["+c.brokers[0]+"]}\nlookup: {max-timeout: 2s}\n")
	out, err := command("serve", "--config", settings).CombinedOutput()
	require.Error(t, err)
	require.Regexp(t, "lookup.max-timeout .* is less than lookup.default-timeout", string(out))
}

// delete removes a Pod from the Services, and terminates the Pod in the background.
func (c *rollingCluster) delete(t *testing.T, p *process) {
	t.Helper()
	c.remove(p)
	c.stopping.Go(func() {
		deadline := time.After(c.chart.grace)
		time.Sleep(c.chart.preStop)
		_ = p.cmd.Process.Signal(syscall.SIGTERM)
		select {
		case err := <-p.exited:
			if err != nil {
				t.Errorf("a Pod ended with %v\n%s", err, p.logged())
			}
			p.exited <- err
		case <-deadline:
			_ = p.cmd.Process.Kill()
			t.Errorf("a Pod was killed at the end of the grace period\n%s", p.logged())
		}
	})
}

// pick returns a dial function that acts like a Kubernetes Service: each new connection goes to a random ready Pod.
func (c *rollingCluster) pick(protocol string) func(ctx context.Context, address string) (net.Conn, error) {
	return func(ctx context.Context, _ string) (net.Conn, error) {
		c.mu.Lock()
		p := c.serving[rand.IntN(len(c.serving))]
		c.mu.Unlock()
		return new(net.Dialer).DialContext(ctx, "tcp", p.addresses[protocol])
	}
}

func (c *rollingCluster) rest(t *testing.T, once bool) func(context.Context, []string) error {
	t.Helper()
	dial := c.pick("REST")
	client := &http.Client{Transport: &http.Transport{
		DisableKeepAlives: once,
		DialContext:       func(ctx context.Context, _, address string) (net.Conn, error) { return dial(ctx, address) },
	}}
	t.Cleanup(client.CloseIdleConnections)

	return func(ctx context.Context, keys []string) error {
		body := fmt.Sprintf(`{"keys":["%s"]}`, strings.Join(keys, `","`))
		req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://service/v1/coordinators:find", strings.NewReader(body))
		if err != nil {
			return err
		}
		req.Header.Set("Content-Type", "application/json")
		resp, err := client.Do(req)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		answer, err := io.ReadAll(resp.Body)
		if err == nil && (resp.StatusCode != http.StatusOK || !bytes.Contains(answer, []byte(`"failed":0`))) {
			err = fmt.Errorf("%s: %s", resp.Status, answer)
		}
		return err
	}
}

// grpcClient returns a function that looks up keys over gRPC. If serviceConfig is empty, each connection goes to a random
// ready Pod, as it would through a Kubernetes Service. Otherwise the client uses that gRPC service config, and resolves
// the Pods' addresses as it would through a headless Service.
func (c *rollingCluster) grpcClient(t *testing.T, target, serviceConfig string) func(context.Context, []string) error {
	t.Helper()
	options := []grpc.DialOption{grpc.WithTransportCredentials(insecure.NewCredentials())}
	if serviceConfig == "" {
		options = append(options, grpc.WithContextDialer(c.pick("gRPC")))
	} else {
		options = append(options, grpc.WithResolvers(&podNames{cluster: c}), grpc.WithDefaultServiceConfig(serviceConfig))
	}
	conn, err := grpc.NewClient(target, options...)
	require.NoError(t, err)
	t.Cleanup(func() { conn.Close() })
	client := coordsvcv1.NewCoordinatorServiceClient(conn)

	// Wait for the first connection here, because the test is only about calls during the updates.
	_, err = client.FindCoordinators(t.Context(), &coordsvcv1.FindCoordinatorsRequest{Keys: []string{"first"}}, grpc.WaitForReady(true))
	require.NoError(t, err)

	return func(ctx context.Context, keys []string) error {
		resp, err := client.FindCoordinators(ctx, &coordsvcv1.FindCoordinatorsRequest{Keys: keys})
		if err == nil && resp.GetFailed() > 0 {
			err = fmt.Errorf("%v", resp)
		}
		return err
	}
}

// podNames builds gRPC resolvers for the simulated headless Service. Like grpc-go's DNS resolver, they resolve again
// after a connection has ended, but at most every thirty seconds.
type podNames struct{ cluster *rollingCluster }

// Scheme implements resolver.Builder.
func (*podNames) Scheme() string { return "pods" }

// Build returns a resolver that resolves the Pods' addresses immediately, and again when the gRPC client requests it.
func (n *podNames) Build(_ resolver.Target, cc resolver.ClientConn, _ resolver.BuildOptions) (resolver.Resolver, error) {
	r := &podResolver{cluster: n.cluster, to: cc, asked: make(chan struct{}, 1), closed: make(chan struct{})}
	r.resolve()
	go r.run()
	return r, nil
}

type podResolver struct {
	cluster       *rollingCluster
	to            resolver.ClientConn
	asked, closed chan struct{}
}

// ResolveNow makes the resolver resolve again as soon as its rate limit allows.
func (r *podResolver) ResolveNow(resolver.ResolveNowOptions) {
	select {
	case r.asked <- struct{}{}:
	default:
	}
}

// Close stops the resolver's goroutine.
func (r *podResolver) Close() { close(r.closed) }

func (r *podResolver) run() {
	for {
		select {
		case <-r.closed:
			return
		case <-time.After(minResolveInterval):
		}
		select {
		case <-r.closed:
			return
		case <-r.asked:
			r.resolve()
		}
	}
}

// resolve gives the gRPC client the addresses of the Pods that were ready dnsAge ago, like a cached DNS response.
func (r *podResolver) resolve() {
	c := r.cluster
	c.mu.Lock()
	var pods []*process
	for _, e := range c.history {
		if time.Since(e.since) >= dnsAge || pods == nil {
			pods = e.pods
		}
	}
	c.mu.Unlock()
	var state resolver.State
	for _, p := range pods {
		state.Addresses = append(state.Addresses, resolver.Address{Addr: p.addresses["gRPC"]})
	}
	_ = r.to.UpdateState(state)
}
