//go:build linux

package test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/democluster"
	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
)

// chartMemoryMiB is the default memory limit of the Helm chart.
const chartMemoryMiB = 512

// inContainer sets GOMEMLIMIT for the processes that the test starts afterward, as if their container had the given
// memory limit in MiB.
func inContainer(t testing.TB, mib int) {
	t.Setenv("GOMEMLIMIT", fmt.Sprintf("%dMiB", min(mib*9/10, mib-32)))
}

// largeCluster starts a simulated cluster with the given numbers of brokers, groups and partitions. Each group id has 50
// bytes, and each topic has 10 partitions. It returns the brokers' addresses and the group ids.
func largeCluster(t *testing.T, brokers int32, groups, partitions int) (addrs, names []string) {
	layout := democluster.Layout{Brokers: brokers}
	for n := range groups {
		layout.Groups = append(layout.Groups, fmt.Sprintf("team-payments.settlement-service.production-%06d", n))
	}
	for n := range partitions / 10 {
		layout.Topics = append(layout.Topics, democluster.Topic{
			Name: fmt.Sprintf("a-topic-of-30-characters-%05d", n), Partitions: 10, Replicas: []int32{1, 2, 3}, MinInSync: 2,
		})
	}
	cluster, err := democluster.Start(layout)
	require.NoError(t, err)
	t.Cleanup(cluster.Close)
	return cluster.Addrs(), layout.Groups
}

// rest sends a GET request to the process's REST port, or a POST request if body is not nil.
func (p *process) rest(t *testing.T, path string, body []byte) (status int, text []byte) {
	method := http.MethodGet
	if body != nil {
		method = http.MethodPost
	}
	req, err := http.NewRequestWithContext(t.Context(), method, "http://"+p.addresses["REST"]+path, bytes.NewReader(body))
	assert.NoError(t, err)
	req.Header.Set("Content-Type", "application/json")
	req.Close = true
	resp, err := http.DefaultClient.Do(req)
	if !assert.NoError(t, err) {
		return 0, nil
	}
	defer resp.Body.Close()
	text, err = io.ReadAll(resp.Body)
	assert.NoError(t, err)
	return resp.StatusCode, text
}

// allowedExcessRSS is the number of bytes by which coordsvc's peak RSS may exceed the container's memory limit. A late
// garbage collection can cause such a peak. These tests only simulate the container, so nothing kills the process. It
// would survive in a real container too, because the kernel would first evict about 24 MiB of program code from memory.
const allowedExcessRSS = 8 << 20

// This test checks, for several mixes of calls, that the process stays within the memory limit of its container.
func TestCostOfConcurrentCallsFitsTheContainerMemoryLimit(t *testing.T) {
	testenv.RequireFullRun(t)
	addrs, groups := largeCluster(t, 3, 30_000, 200_000)
	settings := "clusters:\n"
	for _, name := range []string{"a", "b", "c"} {
		settings += fmt.Sprintf("  %s: {brokers: [%q]}\n", name, addrs[0])
	}
	file := t.TempDir() + "/coordsvc.yaml"
	require.NoError(t, os.WriteFile(file, []byte(settings), 0o600))

	find := func(cluster string, explain bool) []byte {
		body, _ := json.Marshal(map[string]any{"keys": groups[:10_000], "explain": explain, "timeout": "30s", "cluster": cluster})
		return body
	}
	ask := func(p *process, kind, cluster string) (int, []byte) {
		paths := map[string]string{"verdict": "/v1/brokers:okToStop?nodeIds=2&", "whole": "/v1/cluster:isWhole?", "list": "/v1/keys?"}
		if paths[kind] == "" {
			return p.rest(t, "/v1/coordinators:find", find(cluster, kind == "explain"))
		}
		return p.rest(t, paths[kind]+"timeout=30s&cluster="+cluster, nil)
	}

	all := []string{"verdict", "list", "explain", "whole", "lookup"}
	for _, container := range []int{256, 120} {
		for _, load := range []struct {
			kinds, clusters []string
			calls           int
			every           time.Duration
		}{
			{all[:1], []string{"a"}, 1, 0},
			{all[:1], []string{"a"}, 40, 0},
			{all[:1], []string{"a"}, 40, 100 * time.Millisecond},
			{all[:1], []string{"a", "b", "c"}, 40, 100 * time.Millisecond},
			{all, []string{"a", "b", "c"}, 150, 0},
			{all, []string{"a", "b", "c"}, 150, 30 * time.Millisecond},
		} {
			t.Run(fmt.Sprintf("%d MiB, %v", container, load), func(t *testing.T) {
				inContainer(t, container)
				var service *process
				if len(load.clusters) == 1 {
					service, load.clusters = serve(t, addrs), []string{""}
				} else {
					service = serve(t, nil, "--config", file)
				}
				service.ready(t)

				var mu sync.Mutex
				var calls sync.WaitGroup
				answered := map[string]int{}
				for n := range load.calls {
					calls.Go(func() {
						time.Sleep(time.Duration(n) * load.every)
						kind := load.kinds[n%len(load.kinds)]
						status, text := ask(service, kind, load.clusters[n%len(load.clusters)])
						mu.Lock()
						defer mu.Unlock()
						if status == http.StatusOK {
							answered[kind]++
						} else if !strings.Contains(string(text), "limits.max-calls-memory") || status != http.StatusTooManyRequests {
							t.Errorf("%s: %d %.300s", kind, status, text)
						}
					})
				}
				calls.Wait()

				peak := service.peakRSS(t)
				t.Logf("answered %v, at most %d MiB", answered, peak>>20)
				require.NotEmpty(t, answered)
				require.Less(t, peak, container<<20+allowedExcessRSS)
			})
		}
	}
}

// peakOfCommand runs a coordsvc command, and returns its output and its peak RSS in bytes. It polls the RSS while the
// command is running.
func peakOfCommand(t *testing.T, args ...string) (stdout, stderr string, peak int) {
	var out, errs strings.Builder
	cmd := command(args...)
	cmd.Stdout, cmd.Stderr = &out, &errs
	require.NoError(t, cmd.Start())
	ended := make(chan error)
	go func() { ended <- cmd.Wait() }()
	for {
		select {
		case <-ended:
			return out.String(), errs.String(), peak
		case <-time.After(2 * time.Millisecond):
			text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", cmd.Process.Pid))
			var kilobytes int
			_, after, _ := strings.Cut(string(text), "VmHWM:")
			_, _ = fmt.Sscan(after, &kilobytes)
			peak = max(peak, kilobytes<<10)
		}
	}
}

// docs/scaling.md recommends 640 MiB for 500,000 groups, so that must be enough to list them. With less memory, coordsvc
// may refuse to list them, but it must still stay within its limit.
func TestCostOfListingHalfAMillionGroupsStaysWithinTheMemoryLimit(t *testing.T) {
	testenv.RequireFullRun(t)
	const groups = 500_000
	addrs, names := largeCluster(t, 1, groups, 0)
	lookup, err := json.Marshal(map[string]any{"keys": names[:10_000], "timeout": "30s"})
	require.NoError(t, err)

	for _, c := range []struct {
		container, pages int // the memory limit in MiB, and how many pages to read over REST
		printed          bool
	}{{640, 50, true}, {256, 3, false}, {120, 0, false}} {
		t.Run(fmt.Sprint(c.container, " MiB"), func(t *testing.T) {
			inContainer(t, c.container)
			for _, format := range []string{"table", "json"} {
				began := time.Now()
				out, errs, peak := peakOfCommand(t, "keys", "--kafka-brokers", addrs[0], "--timeout", "30s", "-o", format)
				t.Logf("keys -o %s: %v, at most %d MiB %s", format, time.Since(began).Round(time.Millisecond), peak>>20, errs)
				assert.Less(t, peak, c.container<<20)
				if c.printed {
					assert.Equal(t, groups, strings.Count(out, "team-payments"))
				} else {
					assert.Contains(t, errs, "limits.max-calls-memory")
				}
			}

			service := serve(t, addrs)
			service.ready(t)
			var page struct {
				Keys          []struct{}
				NextPageToken string
			}
			began := time.Now()
			for range max(1, c.pages) {
				status, text := service.rest(t, "/v1/keys?timeout=30s&pageSize=10000&pageToken="+page.NextPageToken, nil)
				if c.pages == 0 {
					require.Equal(t, http.StatusRequestEntityTooLarge, status)
					require.Contains(t, string(text), "limits.max-calls-memory")
					break
				}
				require.Equal(t, http.StatusOK, status, "%.300s", text)
				require.NoError(t, json.Unmarshal(text, &page))
				require.Len(t, page.Keys, 10_000)
			}
			t.Logf("%d pages: %v, at most %d MiB", c.pages, time.Since(began).Round(time.Millisecond), service.peakRSS(t)>>20)

			var calls sync.WaitGroup
			for range 20 {
				calls.Go(func() { service.rest(t, "/v1/keys?timeout=30s", nil) })
				for range 5 {
					calls.Go(func() { service.rest(t, "/v1/coordinators:find", lookup) })
				}
				time.Sleep(200 * time.Millisecond)
			}
			calls.Wait()
			t.Logf("20 staggered lists and 100 large lookups: at most %d MiB", service.peakRSS(t)>>20)
			require.Less(t, service.peakRSS(t), c.container<<20+allowedExcessRSS)
		})
	}
}
