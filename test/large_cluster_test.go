//go:build linux

package test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/democluster"
	"github.com/coordsvc/coordsvc/kafkawire"
)

func TestListingManyGroupsFetchesThemFromKafkaOnlyOnce(t *testing.T) { listAndExplain(t, 10_000, 6, 4) }

// BenchmarkListingAndExplainingGroups reports the service's peak memory while many callers list and explain the groups of
// a cluster with 100,000 groups.
func BenchmarkListingAndExplainingGroups(b *testing.B) {
	for b.Loop() {
		reportPeak(b, listAndExplain(b, 100_000, 100, 64))
	}
}

// listAndExplain reads all groups of a cluster. Then many callers list the groups at the same time. After that, many
// callers ask the service to explain a tenth of the groups. It returns the peak memory of the service, in bytes.
func listAndExplain(t testing.TB, groups, listers, explainers int) (peak int) {
	var listed atomic.Int64 // counts the groups in all ListGroups responses
	layout := democluster.Layout{Brokers: 3, Alter: func(_ int32, resp kafkawire.Response) {
		if list, ok := resp.(*kafkawire.ListGroupsResponse); ok {
			listed.Add(int64(len(list.Groups)))
		}
	}}
	for n := range groups {
		layout.Groups = append(layout.Groups, fmt.Sprintf("a-group-of-30-characters-%05d", n))
	}
	cluster, err := democluster.Start(layout)
	require.NoError(t, err)
	t.Cleanup(cluster.Close)
	inContainer(t, 256)
	service := serve(t, cluster.Addrs())
	service.ready(t)
	web, base := &http.Client{Transport: &http.Transport{}}, "http://"+service.addresses["REST"]
	t.Cleanup(web.CloseIdleConnections)

	out, err := command("keys", "--kafka-brokers", cluster.Addrs()[0], "--timeout", "30s").Output()
	require.NoError(t, err)
	require.Equal(t, groups, bytes.Count(out, []byte("a-group")))
	require.EqualValues(t, groups, listed.Swap(0), "the command must fetch each group from Kafka only once")

	seen := 0
	for token := ""; seen == 0 || token != ""; {
		resp, err := web.Get(base + "/v1/keys?timeout=30s&pageToken=" + token)
		require.NoError(t, err)
		var page struct {
			Keys          []struct{}
			NextPageToken string
		}
		require.NoError(t, json.NewDecoder(resp.Body).Decode(&page))
		require.NoError(t, resp.Body.Close())
		require.NotEmpty(t, page.Keys)
		seen, token = seen+len(page.Keys), page.NextPageToken
	}
	require.Equal(t, groups, seen)
	require.EqualValues(t, groups, listed.Load(), "paging through the list must fetch each group from Kafka only once")

	explain, err := json.Marshal(map[string]any{"keys": layout.Groups[:groups/10], "explain": true, "timeout": "30s"})
	require.NoError(t, err)
	for _, load := range []struct {
		name    string
		callers int
		call    func() (*http.Response, error)
	}{
		{"lists", listers, func() (*http.Response, error) { return web.Get(base + "/v1/keys?timeout=30s") }},
		{"explanations", explainers, func() (*http.Response, error) {
			return web.Post(base+"/v1/coordinators:find", "application/json", bytes.NewReader(explain))
		}},
	} {
		var answered atomic.Int32
		var calls sync.WaitGroup
		for range load.callers {
			calls.Go(func() {
				resp, err := load.call()
				if !assert.NoError(t, err) {
					return
				}
				defer resp.Body.Close()
				_, _ = io.Copy(io.Discard, resp.Body)
				if resp.StatusCode != http.StatusTooManyRequests && assert.Equal(t, http.StatusOK, resp.StatusCode) {
					answered.Add(1)
				}
			})
		}
		calls.Wait()
		peak = service.peakRSS(t)
		t.Logf("%d of %d %s answered, at most %d MiB", answered.Load(), load.callers, load.name, peak>>20)
		require.NotZero(t, answered.Load())
	}
	return peak
}
