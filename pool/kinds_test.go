package pool

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/kafkawire"
)

func TestEveryAPIHasAKind(t *testing.T) {
	for api := range kafkawire.APIKey(maxCountedKey) {
		spoken := kafkawire.Supported(api)
		isLogin := api == kafkawire.APIKeySaslHandshake || api == kafkawire.APIKeySaslAuthenticate
		if spoken.Max < spoken.Min || isLogin {
			continue
		}
		matchesAll := func(k requestKind) bool { return k.api == api && k.only == nil }
		require.True(t, slices.ContainsFunc(requestKinds, matchesAll), "requestKinds needs a row for %s", api)
	}
}

// Operators rely on the last column of this table to know what coordsvc can cost a sick broker.
func TestManualAgreesWithTheKinds(t *testing.T) {
	manual, err := os.ReadFile("../docs/operations.md")
	require.NoError(t, err)
	words := map[wait]string{inQueue: "in a queue", onThread: "on a thread", forZooKeeper: "ZooKeeper, on a thread"}
	for _, kind := range requestKinds {
		documented := false
		for line := range strings.Lines(string(manual)) {
			if cells := strings.Split(line, "|"); len(cells) == 6 && strings.Contains(cells[1], kind.api.String()) {
				documented = documented || strings.Contains(cells[4], words[kind.waits])
			}
		}
		require.True(t, documented, "docs/operations.md lacks %s with %q", kind.api, words[kind.waits])
	}
}
