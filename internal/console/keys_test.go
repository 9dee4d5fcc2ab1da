package console_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/democluster"
)

func TestKeysDoesNotSpeakOfAMistypedIDAsABroker(t *testing.T) {
	const mistyped = "No running broker has the id 9."
	simulateCluster(t, democluster.Layout{Brokers: 3, Groups: []string{"orders"}, Down: []int32{2}}, func(t *testing.T, c client) {
		for nodes, want := range map[string]string{"9": mistyped, "1,9": mistyped, "2,9": mistyped, "2": "Broker 2 is not running."} {
			c.get("keys?nodeIds="+nodes).requireText(t, http.StatusBadRequest, want)
			require.NotContains(t, c.get("keys?nodeIds="+nodes).text(), "running brokers", "Kafka still lists a broker that has just crashed")
		}
	})
}
