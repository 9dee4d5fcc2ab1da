package pool

import (
	"os"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/kafkawire"
)

func TestRequestKindsTableCoversEverySupportedAPI(t *testing.T) {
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

// Operators rely on the table of requests in docs/operations.md to know what load coordsvc puts on their brokers.
func TestOperationsManualListsEveryKafkaAPIThatThePoolSends(t *testing.T) {
	manual, err := os.ReadFile("../docs/operations.md")
	require.NoError(t, err)
	for _, kind := range requestKinds {
		require.Regexp(t, `(?m)^\|[^|]*\b`+kind.api.String()+`\b`, string(manual), "docs/operations.md needs a row for %s", kind.api)
	}
}
