//go:build linux

package test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/democluster"
	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// When a broker hangs, people open console pages, and each page holds memory while it waits for that broker. Enough memory
// must remain for ok-to-stop, is-whole and explain.
func TestRESTCallsSucceedWhileConsolePagesWaitForAHungBroker(t *testing.T) {
	testenv.RequireFullRun(t)
	hang := make(chan struct{})
	groups := democluster.Names(60_000)
	sick, err := democluster.Start(democluster.Layout{Brokers: 3, Groups: groups, Alter: func(node int32, resp kafkawire.Response) {
		if _, ok := resp.(*kafkawire.ListGroupsResponse); ok && node == 3 {
			<-hang
		}
	}})
	require.NoError(t, err)
	t.Cleanup(sick.Close)
	healthy, _ := largeCluster(t, 3, 10, 10)
	settings := filepath.Join(t.TempDir(), "settings.yaml")
	text := fmt.Sprintf("clusters:\n  sick: {brokers: [%q]}\n  healthy: {brokers: [%q]}\n", sick.Addrs()[0], healthy[0])
	require.NoError(t, os.WriteFile(settings, []byte(text), 0o600))
	inContainer(t, 256)
	service := serve(t, nil, "--config", settings)
	service.ready(t)

	var open sync.WaitGroup
	defer open.Wait()
	defer close(hang)
	// Put the service under memory pressure by opening ten console pages. Each page holds a copy of the
	// brokers' group lists while it waits for the hung broker 3. Open the pages one by one, because pages that
	// start together would share one copy.
	for n := range 10 {
		open.Go(func() {
			status, page := service.rest(t, "/console/keys?cluster=sick&timeout=30s", nil)
			assert.Equal(t, http.StatusOK, status)
			assert.NotContains(t, string(page), "overloaded")
		})
		require.Eventually(t, func() bool {
			return service.adminNumber(t, "/metrics", `\ncoordsvc_calls_in_flight (\d+)`) > n
		}, 20*time.Second, 10*time.Millisecond)
	}

	var asked sync.WaitGroup
	for _, path := range []string{"/v1/brokers:okToStop?nodeIds=1&", "/v1/cluster:isWhole?", "/v1/coordinator?explain=true&key=" + groups[0] + "&"} {
		asked.Go(func() {
			status, answer := service.rest(t, path+"cluster=sick&timeout=2s", nil)
			assert.Equal(t, http.StatusOK, status, "%s: %s", path, answer)
		})
	}
	asked.Wait()
}
