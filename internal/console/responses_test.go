package console_test

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/console"
)

// A scriptedAPI is a fake console.API that builds its responses from one JSON object. Suppose that a test's object has the
// fields "brokers" and "results". Then ListBrokers returns the brokers, and FindCoordinators returns the results.
type scriptedAPI struct {
	console.API

	json string
}

func (s scriptedAPI) fill(m proto.Message) error {
	return protojson.UnmarshalOptions{DiscardUnknown: true}.Unmarshal([]byte(s.json), m)
}

func (scriptedAPI) WithAuthorization(ctx context.Context, _ []string) context.Context { return ctx }
func (scriptedAPI) Caller(context.Context) string                                     { return "" }
func (scriptedAPI) ReadQuery(string, proto.Message) error                             { return nil }

func (scriptedAPI) ListClusters(context.Context, *coordsvcv1.ListClustersRequest) (*coordsvcv1.ListClustersResponse, error) {
	return &coordsvcv1.ListClustersResponse{Clusters: []*coordsvcv1.Cluster{{Reachable: true}}}, nil
}

func (s scriptedAPI) ListBrokers(context.Context, *coordsvcv1.ListBrokersRequest) (*coordsvcv1.ListBrokersResponse, error) {
	resp := new(coordsvcv1.ListBrokersResponse)
	return resp, s.fill(resp)
}

func (s scriptedAPI) ListPartitions(context.Context, *coordsvcv1.ListPartitionsRequest) (*coordsvcv1.ListPartitionsResponse, error) {
	resp := new(coordsvcv1.ListPartitionsResponse)
	err := s.fill(resp)
	resp.Brokers = resp.GetBrokers()[:1] // omit the other brokers, as if they were down
	return resp, err
}

func (s scriptedAPI) ListKeys(context.Context, *coordsvcv1.ListKeysRequest) (*coordsvcv1.ListKeysResponse, error) {
	resp := new(coordsvcv1.ListKeysResponse)
	return resp, s.fill(resp)
}

func (s scriptedAPI) FindCoordinators(context.Context, *coordsvcv1.FindCoordinatorsRequest) (*coordsvcv1.FindCoordinatorsResponse, error) {
	resp := new(coordsvcv1.FindCoordinatorsResponse)
	return resp, s.fill(resp)
}

func TestPagesShowTheWarningsAndExplanationsFromTheAPI(t *testing.T) {
	results := func(explanations ...string) string {
		const head = `{"key":"k","coordinator":{"nodeId":1},"explanation":{`
		return `"results":[` + head + strings.Join(explanations, "}},"+head) + `}}]`
	}
	const (
		missing     = `"finding":"SERVING","description":{"similarKey":"orders"}`
		rebalancing = `"finding":"SERVING","description":{"exists":true,"problem":"is rebalancing","summary":"PreparingRebalance, 3 members",` +
			`"memberCount":3,"members":[{"clientId":"orders-7","host":"10.0.3.7"}],"openSince":"2026-01-02T12:00:00Z"}`
		gap = `"gaps":[{"fact":"its members","cause":"denied","missingAcl":{"resourceType":"TOPIC"},"command":"kafka-acls.sh User:team"}]`
	)

	for _, c := range []struct {
		path, fields string
		want         []string
	}{
		{"explain?key=k", results(missing), []string{"k does not exist Did you mean orders? Explain orders"}},
		{"explain?key=k", results(rebalancing), []string{"but needs attention The group is rebalancing.", "Group PreparingRebalance, 3 members", "orders-7 10.0.3.7", "and 2 more"}},
		{"explain?key=k", results(`"finding":"NOT_CHECKED",` + gap), []string{"coordsvc could not check k", "Could not check: its members Why Denied. kafka-acls.sh User:team Copy"}},
		{"explain?key=k", results(`"finding":"TOPIC_MISSING",` + gap), []string{"coordsvc could not check k"}},
		{"explain?key=k", results(`"finding":"TOPIC_MISSING"`), []string{"k has no coordinator yet"}},
		{"lookup?keys=k", results(missing, `"finding":"SERVING"`) + `,"warning":"two clusters"`, []string{"1 of 2 groups does not exist", "may be wrong. Two clusters.", "1 group does not exist. Did you mean orders?"}},
		{"explain?key=k", results(`"finding":"SERVING",`+strings.Replace(gap, `"TOPIC"`, `"TOPIC","resourceName":"*"`, 1)) + `,"grantCommand":["kafka-acls.sh"]`,
			[]string{"locks other clients out"}},
		{"lookup?keys=k", strings.Replace(results(`"finding":"UNREACHABLE"`), `"key"`, `"warning":"Broker 1 is dead.","key"`, 1),
			[]string{"A coordinator is unreachable. Broker 1 is dead."}},
		{"keys", `"incomplete":true,"totalSize":15`, []string{"At least 15 groups"}},
		{"brokers", `"problems":[{"message":"Two share one.","advice":"Fix it."}],"totals":[{"nodeId":1,"groups":{"count":15}}]`,
			[]string{"1 of 2 brokers is up", "could not count", "≥ 15", "2 address unknown", "Two share one. Fix it.", "Broker 2 is down."}},
	} {
		api := scriptedAPI{json: `{"brokers":[{"nodeId":1},{"nodeId":2,"state":"BROKER_STATE_DOWN"}],` + c.fields + `}`}
		page := httptest.NewRecorder()
		console.New(api, console.Config{MaxKeys: 10, DefaultTimeout: time.Minute, Logger: slog.Default()}).ServeHTTP(page, httptest.NewRequest(http.MethodGet, "/console/"+c.path, nil))

		reply{status: page.Code, html: page.Body.String()}.requireText(t, http.StatusOK, c.want...)
		require.NotContains(t, page.Body.String(), "User:coordsvc")
	}
}

// A runningAPI is a scriptedAPI whose ListPartitions response lists every broker, so that none of them appears to be down.
type runningAPI struct{ scriptedAPI }

func (r runningAPI) ListPartitions(context.Context, *coordsvcv1.ListPartitionsRequest) (*coordsvcv1.ListPartitionsResponse, error) {
	resp := new(coordsvcv1.ListPartitionsResponse)
	return resp, r.fill(resp)
}

// brokersPage renders the brokers page for a cluster with three brokers. list names a repeated field of the ListPartitions
// response, and each entry holds the JSON fields of one of its elements.
func brokersPage(list string, entries ...string) reply {
	json := `{"brokers":[{"nodeId":1},{"nodeId":2},{"nodeId":3}],"` + list + `":[{` + strings.Join(entries, "},{") + `}]}`
	return record(console.New(runningAPI{scriptedAPI{json: json}}, console.Config{DefaultTimeout: time.Minute, Logger: slog.Default()}), "/console/brokers")
}

func TestBrokersPageShowsHowUnevenlyGroupsAreSpread(t *testing.T) {
	for keys, want := range map[[2]int]string{
		{4, 0}:   "Broker 1 coordinates 4 of 4 groups. Checked",
		{22, 11}: "Broker 1 coordinates 22 of 33 groups. An even share would be 11.",
		{31, 0}:  "Broker 1 coordinates 31 groups, 3.0 times an even share.",
		{60, 39}: "Broker 1 coordinates 60 of 99 groups. An even share would be 33.",
	} {
		const format = `"nodeId":%d,"groups":{"count":%d,"complete":true}`
		brokersPage("totals", fmt.Sprintf(format, 1, keys[0]), fmt.Sprintf(format, 2, keys[1])).requireText(t, http.StatusOK, want)
	}
}

func TestWarningSharedBySeveralPartitionsIsShownOnce(t *testing.T) {
	const fields = `"topic":"t","leader":1,"warning":"It has one replica."`
	page := brokersPage("partitions", fields, `"partition":1,"leader":1`, `"partition":2,`+fields)
	page.requireText(t, http.StatusOK, "The keys in 2 partitions are at risk. t-0, -2: It has one replica.")
	require.Equal(t, 1, strings.Count(page.withoutCopies(), "It has one replica."))
}

// An okToStopAPI is a fake API whose ReadQuery ignores the query string, and fills in the request from req.
type okToStopAPI struct {
	scriptedAPI

	req *coordsvcv1.OkToStopRequest
}

func (s okToStopAPI) ReadQuery(_ string, req proto.Message) error {
	proto.Merge(req, s.req)
	return nil
}

func (okToStopAPI) OkToStop(context.Context, *coordsvcv1.OkToStopRequest) (*coordsvcv1.OkToStopResponse, error) {
	return &coordsvcv1.OkToStopResponse{NodeIds: []int32{1}}, nil
}

func TestCommandShownInTheConsoleEscapesCommasAndLeadingDashesInFlagValues(t *testing.T) {
	req := &coordsvcv1.OkToStopRequest{Racks: []string{"a,b", "-c"}, IgnoreTopics: []string{"-d*"}}
	api := okToStopAPI{scriptedAPI{json: `{"brokers":[{"nodeId":1}]}`}, req}
	page := httptest.NewRecorder()
	console.New(api, console.Config{DefaultTimeout: time.Minute, Logger: slog.Default()}).ServeHTTP(page, httptest.NewRequest(http.MethodGet, "/console/ok-to-stop", nil))
	reply{status: page.Code, html: page.Body.String()}.requireText(t, http.StatusOK, `'--ignore-topic=-d*' --rack 'a\,b' --rack=-c --server`)
}

func TestConsoleShowsAWarningIconIfAnACLIsMissingOrKeysCannotBeListed(t *testing.T) {
	for gap, colored := range map[string]bool{
		`"kind":"SERVING"`:         false,
		`"kind":"PARTITION_COUNT"`: false,
		`"kind":"SERVING","missingAcl":{"resourceType":"GROUP"}`: true,
		`"kind":"KEYS"`: true,
	} {
		api := scriptedAPI{json: `{"gaps":[{"fact":"a fact","cause":"a cause",` + gap + `}]}`}
		page := record(console.New(api, console.Config{DefaultTimeout: time.Minute, Logger: slog.Default()}), "/console/keys")
		page.requireText(t, http.StatusOK, "Could not check: a fact Why A cause.")
		require.Equal(t, colored, strings.Contains(page.html, `class="icon warn"`), gap)
	}
}

func TestURLInAMessageBecomesALinkOnlyIfItPointsToTheManual(t *testing.T) {
	const manual = "https://github.com/coordsvc/coordsvc/blob/main/docs/troubleshooting.md#a-heading"
	const cause = "see " + manual + ". Not https://example.com/docs/a.md or <b>this</b>"
	api := scriptedAPI{json: `{"gaps":[{"fact":"a fact","cause":"` + cause + `"}]}`}
	page := record(console.New(api, console.Config{DefaultTimeout: time.Minute, Logger: slog.Default()}), "/console/keys")
	page.requireText(t, http.StatusOK, "Why S"+cause[1:])
	require.Equal(t, []string{manual}, page.findAll(`href="(http[^"]+)`))
}

func (s scriptedAPI) IsWhole(context.Context, *coordsvcv1.IsWholeRequest) (*coordsvcv1.IsWholeResponse, error) {
	resp := new(coordsvcv1.IsWholeResponse)
	return resp, s.fill(resp)
}

func (s scriptedAPI) OkToStop(context.Context, *coordsvcv1.OkToStopRequest) (*coordsvcv1.OkToStopResponse, error) {
	resp := new(coordsvcv1.OkToStopResponse)
	return resp, s.fill(resp)
}

// A stoppingAPI is a scriptedAPI for which every question is about broker 1.
type stoppingAPI struct{ scriptedAPI }

func (stoppingAPI) ReadQuery(_ string, req proto.Message) error {
	if stop, ok := req.(*coordsvcv1.OkToStopRequest); ok {
		stop.NodeIds = []int32{1}
	}
	return nil
}

func TestEveryScreenShowsEachGapAndWarningOnce(t *testing.T) {
	const gaps = `"gaps":[{"fact":"the first fact","cause":"a cause"}]`
	const result = `{"key":"k","warning":"A warning.","explanation":{"finding":"SERVING",` + gaps + `}}`
	api := stoppingAPI{scriptedAPI{json: `{"brokers":[{"nodeId":1}],"warnings":["A warning."],"results":[` + result + `,` + result + `],` + gaps + `}`}}
	handler := console.New(api, console.Config{MaxKeys: 10, DefaultTimeout: time.Minute, Logger: slog.Default()})

	for _, path := range []string{"lookup", "lookup?keys=k", "explain?key=k", "brokers", "ok-to-stop", "partitions", "keys"} {
		text := reply{html: record(handler, "/console/"+path).withoutCopies()}.text()
		require.Equal(t, 1, strings.Count(text, "Could not check: the first fact Why A cause."), path)
		if path != "keys" { // ListKeys has no warnings
			require.Equal(t, 1, strings.Count(text, "A warning."), path)
		}
	}
}
