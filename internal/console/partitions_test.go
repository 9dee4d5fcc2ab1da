package console_test

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/console"
	"github.com/coordsvc/coordsvc/internal/democluster"
)

func TestPartitionsPageShowsTheLeadersAndReplicasThatTheAPIReturns(t *testing.T) {
	simulateCluster(t, democluster.Scene("prod-us"), func(t *testing.T, c client) {
		for query, count := range map[string]int{"": 150, "?keyType=GROUP": 50, "?keyType=TRANSACTION": 50, "?keyType=SHARE": 50} {
			var api struct {
				Partitions []struct {
					Partition, Leader int
					Replicas, InSync  []int
				}
			}
			require.NoError(t, json.Unmarshal([]byte(c.get("/v1/partitions"+query).html), &api))
			require.Len(t, api.Partitions, count)

			var want, got []string
			for _, p := range api.Partitions {
				want = append(want, fmt.Sprintf("%d [%d] %v %v", p.Partition, p.Leader, p.Replicas, p.InSync))
			}
			page := c.get("partitions" + query)
			cells := func(label string) []string { return page.findAll(`data-label="` + label + `">(?:<b>)?([^<]*)`) }
			leaders, replicas, inSync := cells("Leader"), cells("Replicas"), cells("In sync")
			for i, number := range cells("Partition") {
				row := fmt.Sprintf("%s [%s] [%s] [%s]", number, leaders[i], replicas[i], inSync[i])
				got = append(got, strings.ReplaceAll(row, ",", ""))
			}
			require.ElementsMatch(t, want, got, query)
		}
	})
}

func TestPartitionsPageSaysWhatFailsAndWhy(t *testing.T) {
	for _, test := range []struct {
		scene, query, tone string
		texts              []string
	}{
		{"staging", "", "", []string{"All 150 coordinator partitions are healthy", "coordsvc partitions --cluster prod --server",
			"Groups in __consumer_offsets", "0 Healthy 1 1, 2, 3 1, 2, 3 none", "Broker 2 would take over", "__transaction_state", "__share_group_state"}},
		{"staging", "?keyType=share", "", []string{"All 50 coordinator partitions for share partitions are healthy", "--type share", "none unknown Broker 2"}},
		{"outage", "?keyType=GROUP", "bad", []string{"3 of 50 coordinator partitions for groups are failing", "--type group",
			"__consumer_offsets-43: Broker 2 has the only in-sync replica and is down.", "Start broker 2.", "If the leader stops 43 No leader none", "4 Commits fail"}},
		{"failed-disk", "", "warn", []string{"1 of 150 coordinator partitions is under-replicated", "43 Under-replicated", "1 (disk)"}},
		{"one-replica", "", "warn", []string{"The partition has only one replica", "No broker would take over"}},
		{"no-quorum", "", "warn", []string{"coordsvc could not check 150 of 150", "The controller quorum is not responding", "0 Not checked"}},
		{"behind", "", "warn", []string{"Broker 1 is cut off."}},
		{"empty", "", "", []string{"No internal topic is visible", "when a client first needs it"}},
		{"hidden", "?keyType=GROUP", "warn", []string{"The internal topic for groups is not visible", "Could not check"}},
	} {
		t.Run(test.scene+test.query, func(t *testing.T) {
			simulateCluster(t, democluster.Scene(test.scene), func(t *testing.T, c client) {
				page := c.get("partitions" + test.query)
				page.requireText(t, http.StatusOK, test.texts...)
				_, tone := page.headline()
				require.Equal(t, test.tone, tone)
			})
		})
	}
}

func TestOnlyThePartitionsPageFiltersByBroker(t *testing.T) {
	simulateCluster(t, democluster.Scene("staging"), func(t *testing.T, c client) {
		page := c.get("partitions?keyType=GROUP&nodeIds=2")
		page.requireText(t, http.StatusOK, "All 17 coordinator partitions for groups are healthy", "For node 2", "--type group --broker 2", "keyType=GROUP&nodeIds=2")
		require.Equal(t, slices.Repeat([]string{"2"}, 17), page.findAll(`data-label="Leader">([^<]*)`))
		require.Contains(t, page.html, "keyType=TRANSACTION&amp;nodeIds=2")

		c.get("partitions?nodeIds=7").requireText(t, http.StatusBadRequest, "can't find broker 7")
		c.get("brokers?nodeIds=2").requireText(t, http.StatusOK, "All 3 brokers are up", "of 20 groups", "not used on this page")
	})
	simulateCluster(t, democluster.Scene("one-down"), func(t *testing.T, c client) {
		c.get("partitions?nodeIds=1").requireText(t, http.StatusOK, "No partition matches")
	})
}

func TestPartitionsPageShowsTheTotalsOfEachBroker(t *testing.T) {
	const all = "Transactional ids Active groups "
	for _, test := range []struct{ scene, query, want string }{
		{"prod-eu", "", all + "1 51 809 180 645 2 51 823 188 662 3 48 754 172 602 Groups in"},
		{"staging", "?keyType=GROUP&nodeIds=2", "Groups Active groups 2 17 9 7 Groups in"},
		{"staging", "?keyType=SHARE", "Partitions led 1 17 2 17 3 16 Share"},
		{"crashed", "", all + "1 51 809 0 645 2 51 unknown unknown unknown 3"}, //nolint:dupword // one for each column
		{"loading", "", all + "1 51 ≥ 6 0 ≥ 5 2 51 9 0 7"},
		{"prod-us", "", "Share partitions in __share_group_state"},
	} {
		simulateCluster(t, democluster.Scene(test.scene), func(t *testing.T, c client) {
			page := c.get("partitions" + test.query)
			page.requireText(t, http.StatusOK, test.want)
			require.Equal(t, 1, strings.Count(page.text(), "Totals per broker"))
			require.NotContains(t, page.text(), "preferred leader election")
		})
	}
}

func TestTotalsLinkToTheActiveGroups(t *testing.T) {
	const activeLinks = `href="(keys[^"]*active[^"]*)"`
	simulateCluster(t, democluster.Scene("prod-eu"), func(t *testing.T, c client) {
		links := c.get("partitions").findAll(activeLinks)
		require.Len(t, links, 3)

		page := c.get(links[1])
		page.requireText(t, http.StatusOK, "662 active groups on broker 2", "--broker 2 --active", "active=true")
		for _, button := range []string{"Next page", "Check again"} {
			next := c.press(page, button, nil)
			next.requireText(t, http.StatusOK, "662 active groups on broker 2")
			require.Contains(t, next.html, `name="active" value="true" checked`)
			require.Equal(t, 1, strings.Count(next.html, `name="active"`), "a hidden field would keep the filter after the box is cleared")
		}

		c.get("keys?active=true&keyType=TRANSACTION").requireText(t, http.StatusBadRequest, "Only groups can be active")
	})
	simulateCluster(t, democluster.Scene("outage"), func(t *testing.T, c client) {
		require.Len(t, c.get("partitions").findAll(activeLinks), 2, "broker 2 is down, so it has no list")
	})
}

func TestPartitionsPageSaysIfAPreferredLeaderElectionWouldMoveLeaders(t *testing.T) {
	for totals, want := range map[string]string{
		`{"partitionsNotPreferred":1},{}`:                            "1 partition isn't led by its",
		`{"partitionsNotPreferred":1},{"partitionsNotPreferred":16}`: "17 partitions aren't led by their",
	} {
		api := scriptedAPI{json: `{"brokers":[{"nodeId":1}],"totals":[` + totals + `]}`}
		page := record(console.New(api, console.Config{DefaultTimeout: time.Minute, Logger: slog.Default()}), "/console/partitions")
		page.requireText(t, http.StatusOK, want+" preferred leader, although it is in sync. Run a preferred leader election.")
		require.Contains(t, page.html, `repairs.md#rebalance-the-coordinators"`)
	}
}
