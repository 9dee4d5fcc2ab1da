//go:build linux

package test

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/democluster"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// The test calls the REST API and opens pages of the console, as callers with different permissions.
func TestAuthPolicyHidesForbiddenClustersAndKeys(t *testing.T) {
	t.Parallel()
	groups := []string{"orders-1", "secret-group", "Orders-2"}
	// Add thousands of groups, because the service caches suggestions only in a large cluster. A suggestion is the similar
	// group id that "explain" offers for an unknown group. This test ends by checking that it is cached.
	for n := range 5_000 {
		groups = append(groups, fmt.Sprint("secret-", n))
	}
	var lists atomic.Int32
	cluster, err := democluster.Start(democluster.Layout{Brokers: 3, Groups: groups, Alter: func(_ int32, resp kafkawire.Response) {
		if _, ok := resp.(*kafkawire.ListGroupsResponse); ok {
			lists.Add(1)
		}
	}})
	require.NoError(t, err)
	t.Cleanup(cluster.Close)
	file := func(name, content string) string {
		path := filepath.Join(t.TempDir(), name)
		require.NoError(t, os.WriteFile(path, []byte(content), 0o600))
		return path
	}
	var tokens strings.Builder
	tokenOf := func(caller string) string { return caller + strings.Repeat("-0123456789", 4) }
	for _, caller := range []string{"shop", "both", "admin", "nobody"} {
		fmt.Fprintf(&tokens, "%s:%s\n", caller, tokenOf(caller))
	}
	service := serve(t, nil, "--config", clustersFile(t, map[string][]string{"eu": cluster.Addrs(), "us": cluster.Addrs(), "secret": cluster.Addrs()}),
		"--auth-token-file", file("tokens", tokens.String()), "--auth-policy-file", file("policy.yaml", `hide-other-clusters: true
rules:
  - {callers: ["token:shop", "token:both"], clusters: [eu], prefixes: [orders-]}
  - {callers: ["token:both"], clusters: [us], prefixes: [orders-]}
  - {callers: ["token:admin"], prefixes: [""]}
`))
	service.ready(t)
	web := &http.Client{Transport: &http.Transport{}}
	t.Cleanup(web.CloseIdleConnections)
	get := func(caller, path string) (int, string) {
		req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+service.addresses["REST"]+path, http.NoBody)
		require.NoError(t, err)
		req.Header.Set("Authorization", "Bearer "+tokenOf(caller))
		req.Header.Set("Accept", "text/html")
		resp, err := web.Do(req)
		require.NoError(t, err)
		defer resp.Body.Close()
		body, err := io.ReadAll(resp.Body)
		require.NoError(t, err)
		return resp.StatusCode, strings.ReplaceAll(string(body), resp.Header.Get("X-Request-Id"), "")
	}

	for _, path := range []string{
		"/v1/coordinator?key=orders-1", "/v1/coordinators?keys=orders-1&explain=true", "/v1/brokers?", "/v1/partitions?", "/v1/keys?",
		"/v1/brokers:okToStop?nodeIds=1", "/v1/cluster:isWhole?",
		"/console/?", "/console/explain?key=orders-1", "/console/brokers?", "/console/ok-to-stop?nodeIds=1", "/console/keys?",
	} {
		code, body := get("admin", path+"&cluster=secret")
		require.Equal(t, http.StatusOK, code, "%s: %s", path, body)
		code, body = get("shop", path)
		require.Equal(t, http.StatusOK, code, "%s must default to the only cluster that the caller may see: %s", path, body)
		require.NotContains(t, body, "secret", path)
		_, body = get("both", path)
		require.NotContains(t, body, "secret", path)

		code, body = get("both", path+"&cluster=secret")
		_, absent := get("both", path+"&cluster=absent")
		require.Equal(t, http.StatusBadRequest, code, path)
		require.Equal(t, absent, strings.ReplaceAll(body, "secret", "absent"), path)

		code, body = get("nobody", path)
		require.Equal(t, http.StatusForbidden, code, path)
		require.Contains(t, body, "may not see any cluster", path)
	}
	_, body := get("both", "/v1/clusters")
	require.Equal(t, 2, strings.Count(body, `"name"`))
	require.NotContains(t, body, "secret")
	_, body = get("shop", "/v1/keys")
	require.Contains(t, body, "orders-1")
	require.Contains(t, body, "5,002 keys: coordsvc's policy")

	const absent = "/v1/coordinator?key=orders-2&explain=true&cluster=eu"
	_, body = get("admin", absent)
	require.Contains(t, body, "Orders-2")
	_, body = get("shop", absent)
	require.Contains(t, body, "orders-1")
	before := lists.Load()
	_, body = get("shop", absent)
	require.Contains(t, body, "orders-1")
	require.Equal(t, before, lists.Load(), "the service must cache the suggestion for each caller")
}
