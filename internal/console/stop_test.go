package console_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/democluster"
)

func TestSafeHeadlineNamesTheExceptionsThatItReliesOn(t *testing.T) {
	for _, test := range []struct{ scene, query, want string }{
		{"scratch", "nodeIds=2&ignoreTopics=scr*", `SAFE to stop broker 2, ignoring topic "scratch"`},
		{"retired", "nodeIds=2&ignoreBrokers=4", "SAFE to stop broker 2, ignoring broker 4"},
		{"controllers", "nodeIds=1&ignoreQuorum=true", "SAFE to stop broker 1, ignoring the controller quorum"},
		{"staging", "nodeIds=2&ignoreTopics=no-such-topic", "SAFE to stop broker 2"},
	} {
		simulateCluster(t, democluster.Scene(test.scene), func(t *testing.T, c client) {
			text, _ := c.get("ok-to-stop?" + test.query).headline()
			require.Equal(t, test.want, text)
		})
	}
}

func TestNoBrokerWouldRemainNamesTheAbsentBrokersAndTheNextStep(t *testing.T) {
	const wait = ", or wait until another broker is back. "
	for _, test := range []struct{ scene, nodes, want string }{
		{"outage", "1,3", wait + "Broker 2 is down. Checked"},
		{"loading-logs", "2,3", wait + "Broker 1 is starting or stopping. Checked"},
		{"staging", "1,2,3", ". Checked"},
	} {
		simulateCluster(t, democluster.Scene(test.scene), func(t *testing.T, c client) {
			page := c.get("ok-to-stop?nodeIds=" + test.nodes)
			page.requireText(t, http.StatusOK, "NOT SAFE", "No broker would remain", "Keep at least one broker running"+test.want)
		})
	}
}
