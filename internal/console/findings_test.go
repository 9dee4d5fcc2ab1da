package console_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/democluster"
	"github.com/coordsvc/coordsvc/kafkawire"
)

func TestKeyThatItsCoordinatorDoesNotDescribeIsMarked(t *testing.T) {
	for _, oneReplica := range []bool{false, true} { // a warning about the partition must not hide the mark
		layout := democluster.Layout{Brokers: 3, Groups: []string{"orders"}, OneReplica: oneReplica}
		layout.Alter = func(node int32, resp kafkawire.Response) {
			if _, describes := resp.(*kafkawire.DescribeGroupsResponse); describes && node == 2 {
				time.Sleep(20 * time.Second)
			}
		}
		simulateCluster(t, layout, func(t *testing.T, c client) {
			text, tone := c.get("explain?key=billing-daily&timeout=5s").headline()
			require.Equal(t, "Broker 2 is the coordinator for billing-daily, but coordsvc could not check whether the key exists, and its state", text)
			require.Equal(t, "warn", tone)

			page := c.get(lookupOf("billing-daily", "b") + "&timeout=5s")
			page.requireText(t, http.StatusOK, "1 of 2 groups does not exist; coordsvc could not check 1 more", "1 group has a coordinator, but was not checked. coordsvc could not check whether the key exists")
			require.Equal(t, []string{"Does not exist", "Not checked"}, page.findAll(`class="extra \w+">([^<]*)`))
		})
	}
}

func TestDescribedKeysAndSharePartitionsAreNotMarked(t *testing.T) {
	simulateCluster(t, democluster.Scene("staging"), func(t *testing.T, c client) {
		for _, query := range []string{"key=billing-daily", "keyType=SHARE&key=orders:AAAAAAAAAAAAAAAAAAAAAQ:0"} {
			text, tone := c.get("explain?" + query).headline()
			require.NotContains(t, text, "could not check")
			require.Equal(t, "good", tone, query)
		}
	})
}

func TestExplainHasNoGreenTickIfAnImportantCheckIsMissing(t *testing.T) {
	simulateCluster(t, democluster.Scene("hidden"), func(t *testing.T, c client) {
		text, tone := c.get("explain?key=billing-daily").headline()
		require.Equal(t, "Broker 2 is the coordinator for billing-daily", text)
		require.Equal(t, "warn", tone)
	})
}
