package console_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/console"
	"github.com/coordsvc/coordsvc/internal/console/consoletest"
)

// A watchedAPI is a scriptedAPI with a hook, which runs before IsWhole, ListBrokers, ListPartitions and ListKeys. The hook
// receives a string that starts with the RPC's name. If the hook returns an error, the RPC fails with that error.
type watchedAPI struct {
	scriptedAPI

	before func(ctx context.Context, rpc string) error
}

func (w watchedAPI) IsWhole(ctx context.Context, _ *coordsvcv1.IsWholeRequest) (*coordsvcv1.IsWholeResponse, error) {
	if err := w.before(ctx, "IsWhole"); err != nil {
		return nil, err
	}
	resp := new(coordsvcv1.IsWholeResponse)
	return resp, w.fill(resp)
}

func (w watchedAPI) ListBrokers(ctx context.Context, req *coordsvcv1.ListBrokersRequest) (*coordsvcv1.ListBrokersResponse, error) {
	if err := w.before(ctx, "ListBrokers"); err != nil {
		return nil, err
	}
	return w.scriptedAPI.ListBrokers(ctx, req)
}

func (w watchedAPI) ListPartitions(ctx context.Context, req *coordsvcv1.ListPartitionsRequest) (*coordsvcv1.ListPartitionsResponse, error) {
	if err := w.before(ctx, "ListPartitions "+req.GetKeyType().String()); err != nil {
		return nil, err
	}
	return w.scriptedAPI.ListPartitions(ctx, req)
}

func (w watchedAPI) ListKeys(ctx context.Context, req *coordsvcv1.ListKeysRequest) (*coordsvcv1.ListKeysResponse, error) {
	if err := w.before(ctx, fmt.Sprint("ListKeys ", req.GetPageSize())); err != nil {
		return nil, err
	}
	return w.scriptedAPI.ListKeys(ctx, req)
}

// startPage returns a console handler for a healthy cluster with one broker and the given number of groups.
func startPage(groups int, timeout time.Duration, before func(context.Context, string) error) http.Handler {
	json := fmt.Sprintf(`{"whole":true,"summary":{"headline":"The cluster is healthy."},"brokers":[{"nodeId":1,"host":"a"}],`+
		`"partitions":[{"keyType":"GROUP","leader":1,"keys":%d}]}`, groups)
	return console.New(watchedAPI{scriptedAPI{json: json}, before}, console.Config{DefaultTimeout: timeout, Logger: slog.Default()})
}

func record(pages http.Handler, path string) reply {
	page := httptest.NewRecorder()
	pages.ServeHTTP(page, httptest.NewRequest(http.MethodGet, path, nil))
	return reply{status: page.Code, html: page.Body.String()}
}

func TestStartPageShowsTheLookupFormBeforeKafkaResponds(t *testing.T) {
	responds := make(chan struct{})
	site := httptest.NewServer(startPage(5, time.Hour, func(context.Context, string) error {
		<-responds
		return nil
	}))
	defer site.Close()
	respond := sync.OnceFunc(func() { close(responds) })
	defer respond()

	browser := &http.Client{Timeout: 30 * time.Second}
	resp, err := browser.Get(site.URL + "/console")
	require.NoError(t, err)
	defer resp.Body.Close()

	page := bufio.NewReader(resp.Body)
	var top string
	for !strings.Contains(top, `class="waiting"`) {
		line, err := page.ReadString('\n')
		require.NoError(t, err)
		top += line
	}
	reply{html: top}.requireText(t, http.StatusOK, "Keys, one per line", "Find")

	respond()
	rest, err := io.ReadAll(page)
	require.NoError(t, err)
	reply{html: top + string(rest)}.requireText(t, http.StatusOK, "Keys, one per line", "The cluster is healthy", "Broker 1 Up", "5 groups")
}

func TestStartPageSkipsExpensiveRPCsOnLargeOrSlowClusters(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var calls []string
		note := func(_ context.Context, rpc string) error {
			calls = append(calls, rpc)
			return nil
		}
		record(startPage(20_000, time.Hour, note), "/console").requireText(t, http.StatusOK, "Broker 1 Up", "20,000 groups", "No group is rebalancing")
		require.Equal(t, []string{"IsWhole", "ListBrokers", "ListPartitions GROUP", "ListKeys 8"}, calls)

		calls = nil
		record(startPage(5_000, time.Hour, note), "/console").requireText(t, http.StatusOK, "5,000 groups")
		require.Equal(t, []string{"IsWhole", "ListBrokers", "ListPartitions GROUP", "ListKeys 8", "ListKeys 5"}, calls)

		calls = nil
		page := record(startPage(200_000, time.Hour, note), "/console")
		page.requireText(t, http.StatusOK, "200,000 groups", "All groups that are rebalancing")
		require.Equal(t, []string{"IsWhole", "ListBrokers", "ListPartitions GROUP"}, calls)

		calls = nil
		slow := func(ctx context.Context, rpc string) error {
			if rpc == "IsWhole" {
				<-ctx.Done()
			}
			return note(ctx, rpc)
		}
		record(startPage(5, time.Millisecond, slow), "/console").requireText(t, http.StatusOK, "The cluster is healthy", "Broker 1 Up", "Could not check: how many groups")
		require.Equal(t, []string{"IsWhole", "ListBrokers"}, calls)
	})
}

func TestStartPageStillRendersIfOneRPCIsRefused(t *testing.T) {
	for _, code := range []codes.Code{codes.PermissionDenied, codes.ResourceExhausted} {
		for refused, want := range map[string]string{
			"IsWhole":              "coordsvc could not check the cluster Not now.",
			"ListBrokers":          "The cluster is healthy",
			"ListPartitions GROUP": "Could not check: how many groups each broker coordinates Why Not now.",
			"ListKeys 8":           "Consumer groups All groups that are rebalancing",
		} {
			pages := startPage(5, time.Hour, func(_ context.Context, rpc string) error {
				if rpc == refused {
					return status.Error(code, "not now")
				}
				return nil
			})
			record(pages, "/console").requireText(t, http.StatusOK, "Keys, one per line", want)
		}
	}
}

func TestStartPageHidesGroupsAndTopicsThatTheCallerMayNotSee(t *testing.T) {
	c := startAsOnCall(t)
	const path = "lookup?cluster=healing"
	page := c.get(path)
	page.requireText(t, http.StatusOK, `__consumer_offsets and "logs"`, "10 groups are rebalancing", "billing-reminders-eu", "carts-1", "PreparingRebalance")
	c.get(page.findAll(`href="([^"]+)">All groups that are`)[0]).requireText(t, http.StatusOK, "10 groups in the state")

	page = c.as(consoletest.Billing).get(path)
	page.requireText(t, http.StatusOK, "is not healthy", "Broker 1", "coordsvc's policy", "At least 1 group is rebalancing", "billing-reminders-eu")
	require.NotRegexp(t, `carts-|logs`, page.html)
}

func TestStartPageMarksFailedDisksAndUnresponsiveBrokers(t *testing.T) {
	const json = `{"reasons":[{"name":"DISK_FAILED","brokers":[2]},{"name":"BROKER_SILENT","brokers":[3]}],"brokerHealth":[{"nodeId":3,"state":"SILENT"}],` +
		`"brokers":[{"nodeId":1,"host":"a"},{"nodeId":2,"host":"b"},{"nodeId":3,"host":"c"}]}`
	api := watchedAPI{scriptedAPI{json: json}, func(context.Context, string) error { return nil }}
	pages := console.New(api, console.Config{DefaultTimeout: time.Hour, Logger: slog.Default()})
	record(pages, "/console").requireText(t, http.StatusOK, "Broker 1 Up", "Broker 2 Disk failed", "Broker 3 Unresponsive")
}

func TestLookupPageHeadlineIsColoredOnlyIfTheClusterIsUnhealthy(t *testing.T) {
	c := startAsOnCall(t)
	for cluster, want := range map[string][]string{"staging": nil, "healing": {"warn"}, "outage": {"bad"}} {
		require.Equal(t, want, c.get("lookup?cluster="+cluster).findAll(`class="head[^"]*tint-(\w+)`), cluster)
	}
}
