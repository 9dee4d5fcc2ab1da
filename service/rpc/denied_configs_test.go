package rpc

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/democluster"
	"github.com/coordsvc/coordsvc/kafkawire"
)

func TestIsWholeNeedsEveryTopicsConfigsOnlyBeforeKafka37(t *testing.T) {
	type request = coordsvcv1.IsWholeRequest
	for name, tc := range map[string]struct {
		isOld  bool
		denied string
		req    *request
		action string // empty if the cluster is healthy
	}{
		"a user topic":      {true, "orders", &request{}, `^Grant coordsvc DESCRIBE_CONFIGS .* strict to false`},
		"an internal topic": {true, "__consumer_offsets", &request{}, `^Grant coordsvc DESCRIBE_CONFIGS on each internal topic\. To proceed anyway, set strict to false\.$`},
		"an ignored topic":  {true, "orders", &request{IgnoreTopics: []string{"orders"}}, ""},
		"not strict":        {true, "__consumer_offsets", &request{Strict: new(false)}, ""},
		"a newer version":   {false, "orders", &request{}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				layout := democluster.Layout{Brokers: 3, Topics: []democluster.Topic{democluster.Orders}}
				layout.Alter = func(_ int32, resp kafkawire.Response) {
					denyConfigsOf(tc.denied, resp)
					if offered, ok := resp.(*kafkawire.APIVersionsResponse); ok && tc.isOld {
						offered.APIs = slices.DeleteFunc(offered.APIs, func(api kafkawire.APIVersionRange) bool { return api.Key == kafkawire.APIKeyDescribeCluster })
					}
				}
				resp, err := invoke(t.Context(), newLink(t, layout, time.Millisecond).service(t), tc.req, (*CoordinatorService).IsWhole)

				require.NoError(t, err)
				require.Equal(t, tc.action == "", resp.GetWhole(), resp.GetMessage())
				require.Regexp(t, tc.action, resp.GetSummary().GetAction())
				require.False(t, resp.GetWaitingHelps())
			})
		})
	}
}
