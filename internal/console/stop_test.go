package console_test

import (
	"net/http"
	"testing"

	"github.com/coordsvc/coordsvc/internal/democluster"
)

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
