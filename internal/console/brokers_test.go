package console_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/console/consoletest"
	"github.com/coordsvc/coordsvc/internal/democluster"
	"github.com/coordsvc/coordsvc/internal/server"
)

// simulateCluster is like [simulate], for a console with only one cluster.
func simulateCluster(t *testing.T, layout democluster.Layout, test func(*testing.T, client)) {
	t.Helper()
	start := func(t testing.TB, changes ...func(*server.Config)) *consoletest.Site {
		return consoletest.StartScenes(t, map[string]democluster.Layout{"prod": layout}, changes...)
	}
	simulate(t, start, test)
}

// headline returns the page's headline, and the tone of the icon next to it, which is "" if there is no icon.
func (r reply) headline() (text, tone string) {
	text = reply{html: r.findAll(`(?s)<h1[^>]*>(.*?)</h1>`)[0]}.text()
	return text, r.findAll(`<div class="head[^>]*>\s*(?:<svg class="icon (\w+))?`)[0]
}

func TestHeadlineOfBrokersIsCalmOnlyIfNothingFails(t *testing.T) {
	const allUp = "All 3 brokers are up"
	for scene, want := range map[string]struct{ headline, tone, detail string }{
		"staging":        {allUp, "", ""},
		"hidden-quorum":  {allUp, "", "Could not check"},
		"no-quorum":      {allUp + ", but the controller quorum is not responding", "bad", "Check that a majority of the controllers are running."},
		"no-controller":  {allUp + ", but the cluster has no active controller", "bad", "Wait until the cluster has elected a controller."},
		"no-controllers": {"2 of 3 brokers are up, and broker 3 is down", "bad", "is down The controller quorum is not responding. "},
		"damaged":        {allUp + ", but 3 coordinator partitions are failing", "bad", "are not served"},
		"failed-disk":    {allUp + ", but a disk has failed", "bad", "one of its log directories has failed"},
		"failed-disks":   {allUp + ", but 3 coordinator partitions are failing", "bad", "have no coordinator"},
		"loading":        {allUp + ", but some coordinators are still loading", "warn", ""},
		"old-single":     {"The only broker is up, but 150 coordinator partitions are failing", "bad", "20 groups cannot commit"},
	} {
		t.Run(scene, func(t *testing.T) {
			simulateCluster(t, democluster.Scene(scene), func(t *testing.T, c client) {
				page := c.get("brokers")
				headline, tone := page.headline()
				require.Equal(t, want.headline, headline)
				require.Equal(t, want.tone, tone)
				page.requireText(t, http.StatusOK, want.detail)
			})
		})
	}
}

func TestHeadlineOfBrokersMentionsAUserTopicThatRejectsWrites(t *testing.T) {
	layout := democluster.Scene("staging")
	layout.Topics = []democluster.Topic{{Name: "ledger", Replicas: []int32{1, 2, 3}, Lagging: []int32{2, 3}, MinInSync: 2}}
	simulateCluster(t, layout, func(t *testing.T, c client) {
		c.get("brokers").requireText(t, http.StatusOK, "All 3 brokers are up, but some partitions are offline or reject writes", "already has no leader or too few in-sync replicas")

		headline, _ := c.get("brokers?ignoreTopics=ledger").headline()
		require.Equal(t, "All 3 brokers are up", headline)
	})
}

func TestBrokersPageNamesTheActiveControllerIfItIsKnown(t *testing.T) {
	for scene, want := range map[string][]string{"staging": {"Broker 1"}, "one-down": {"Broker 2"}, "racks": {"Node 7"}, "hidden-quorum": nil, "no-quorum": nil} {
		simulateCluster(t, democluster.Scene(scene), func(t *testing.T, c client) {
			page := reply{html: c.get("brokers").withoutCopies()}
			require.Equal(t, want, page.findAll(`(\w+ \d+) is the active controller`), scene)
		})
	}
}
