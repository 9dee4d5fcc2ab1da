package console_test

import (
	"context"
	"fmt"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/proto"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/console"
	"github.com/coordsvc/coordsvc/internal/democluster"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// box returns the tone of the box around the headline, and its text down to the list of options.
func (r reply) box() (text, tone string) {
	_, tone = r.headline()
	content := r.findAll(`(?s)(<h1.*?)(?:<ul class="options"|<p class="checked")`)[0]
	return reply{html: content}.text(), tone
}

type boxTest struct {
	layout           democluster.Layout
	path, tone, text string
}

func runBoxTests(t *testing.T, tests map[string]boxTest) {
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			simulateCluster(t, test.layout, func(t *testing.T, c client) {
				text, tone := c.get(test.path).box()
				assert.Equal(t, test.text, text)
				assert.Equal(t, test.tone, tone)
			})
		})
	}
}

func TestSafeWithExceptionsShowsWhatTheUserAccepts(t *testing.T) {
	scene := democluster.Scene
	// Only the last of these topics would be harmed.
	many := scene("staging")
	for n := range 300 {
		many.Topics = append(many.Topics, democluster.Topic{Name: fmt.Sprintf("tmp-%03d", n), Replicas: []int32{1, 2, 3}, MinInSync: 1})
	}
	many.Topics = append(many.Topics, democluster.Topic{Name: "tmp-single", Replicas: []int32{2}, MinInSync: 1})

	runBoxTests(t, map[string]boxTest{
		"a topic": {scene("scratch"), "ok-to-stop?nodeIds=2&ignoreTopics=scr*", "warn",
			`SAFE to stop broker 2, with exceptions This check ignored topic "scratch". ` +
				`What you accept Topic "scratch" has only one replica. 1 partition of topic "scratch" would go offline. Broker 2 holds 163 replicas.`},
		"internal topics and a user topic": {scene("one-down"), "ok-to-stop?nodeIds=3&ignoreTopics=__*,orders&ignoreQuorum=true", "warn",
			`SAFE to stop broker 3, with exceptions This check ignored topic "orders", ` +
				"topics __consumer_offsets, __transaction_state and __share_group_state and the controller quorum. " +
				`What you accept Broker 1 is down. Writes to 12 partitions of topic "orders" would fail. 20 groups would be unable to commit. ` +
				"Only 1 of 3 voters would be left, and the controller quorum needs 2. Broker 3 holds 162 replicas."},
		"hundreds of topics": {many, "ok-to-stop?nodeIds=2&ignoreTopics=tmp-*", "warn",
			`SAFE to stop broker 2, with exceptions This check ignored topics "tmp-000", "tmp-001", "tmp-002" and 298 more. ` +
				`What you accept Topic "tmp-single" has only one replica. 1 partition of topic "tmp-single" would go offline. Broker 2 holds 463 replicas.`},
		"hidden topics": {scene("hidden-topic"), "ok-to-stop?nodeIds=2&ignoreTopics=*", "warn",
			"SAFE to stop broker 2, with exceptions This check ignored all user topics. " +
				"What you accept coordsvc cannot tell what the exceptions put at risk, because it could not check some topics. " +
				"coordsvc could not check 1 topic hidden by ACLs. Broker 2 holds 162 replicas that coordsvc can see."},
		"a broker": {scene("retired"), "ok-to-stop?nodeIds=2&ignoreBrokers=4", "warn",
			"SAFE to stop broker 2, with exceptions This check ignored broker 4. " +
				`What you accept Broker 4 is down. 1 partition of topic "logs" is already under-replicated, with broker 4 out of the ISR. Broker 2 holds 1 replica.`},
		"the quorum": {scene("controllers"), "ok-to-stop?nodeIds=1&ignoreQuorum=true", "warn",
			"SAFE to stop broker 1, with exceptions This check ignored the controller quorum. " +
				"What you accept Controller 9 is down or lagging behind the quorum leader. " +
				"Only 1 of 3 voters would be left, and the controller quorum needs 2. Broker 1 holds 150 replicas."},
		"the partition count": {scene("resized"), "ok-to-stop?nodeIds=1&ignorePartitionCount=true", "warn",
			"SAFE to stop broker 1, with exceptions This check ignored the internal topics' partition count. " +
				"What you accept Partitions seem to have been added to an internal topic. " +
				"The partition count of __consumer_offsets, __transaction_state and __share_group_state has probably changed. " +
				"Restarting a broker would make consumer groups lose their offsets. " +
				"Restarting a broker would leave open transactions hanging and old producers unfenced. " +
				"Restarting a broker would make share groups lose their offsets and acknowledgments. Broker 1 holds 150 replicas."},
	})
}

func TestSafeWithExceptionsIsNotGreenIfTheirHarmCannotBeCheckedInTime(t *testing.T) {
	// The check with exceptions doesn't need the configs of the ignored topic, but the check without them does.
	layout := democluster.Scene("staging")
	layout.Alter = func(_ int32, resp kafkawire.Response) {
		if configs, ok := resp.(*kafkawire.DescribeConfigsResponse); ok && configs.Resources[0].Name == "orders" {
			time.Sleep(10 * time.Second)
		}
	}
	simulateCluster(t, layout, func(t *testing.T, c client) {
		text, tone := c.get("ok-to-stop?nodeIds=2&ignoreTopics=orders&timeout=5s").box()
		assert.Contains(t, text, `SAFE to stop broker 2, with exceptions This check ignored topic "orders". What you accept coordsvc cannot tell`)
		assert.Equal(t, "warn", tone)
	})
}

func TestExceptionForTopicsThatCannotBeReadIsNotGreen(t *testing.T) {
	simulateCluster(t, democluster.Scene("hidden"), func(t *testing.T, c client) {
		for _, path := range []string{"ok-to-stop?nodeIds=2&ignoreTopics=__*", "lookup?ignoreTopics=__*"} {
			text, tone := c.get(path).box()
			assert.Regexp(t, "with exceptions .*What you accept coordsvc cannot tell", text, path)
			assert.Equal(t, "warn", tone, path)
		}
	})
}

// secondCheckAPI passes every OkToStop after a delay, and records how much time each call was given.
type secondCheckAPI struct {
	scriptedAPI
	delay time.Duration
	given []time.Duration
}

func (*secondCheckAPI) ReadQuery(_ string, req proto.Message) error {
	proto.Merge(req, &coordsvcv1.OkToStopRequest{NodeIds: []int32{1}, IgnoreQuorum: true})
	return nil
}

func (api *secondCheckAPI) OkToStop(ctx context.Context, _ *coordsvcv1.OkToStopRequest) (*coordsvcv1.OkToStopResponse, error) {
	deadline, _ := ctx.Deadline()
	api.given = append(api.given, time.Until(deadline))
	time.Sleep(api.delay)
	return &coordsvcv1.OkToStopResponse{Verdict: coordsvcv1.OkToStopResponse_SAFE, NodeIds: []int32{1}}, nil
}

// With only the rest of the page's time, the brokers of a slow cluster would seem not to respond.
func TestCheckWithoutExceptionsGetsAWholeTimeoutOrDoesNotRun(t *testing.T) {
	const whole = 31 * time.Second
	for _, test := range []struct {
		delay time.Duration
		given []time.Duration
		tone  string
	}{
		{14 * time.Second, []time.Duration{whole, whole}, "good"},
		{16 * time.Second, []time.Duration{whole}, "warn"},
	} {
		synctest.Test(t, func(t *testing.T) {
			api := &secondCheckAPI{scriptedAPI: scriptedAPI{json: `{"brokers":[{"nodeId":1}]}`}, delay: test.delay}
			cfg := console.Config{DefaultTimeout: 30 * time.Second, MaxTimeout: 30 * time.Second, Logger: slog.Default()}
			_, tone := record(console.New(api, cfg), "/console/ok-to-stop?nodeIds=1&ignoreQuorum=true").headline()

			assert.Equal(t, test.given, api.given)
			assert.Equal(t, test.tone, tone)
		})
	}
}

// justBackAPI is a cluster that passes every check, although the service's last request to it has failed.
type justBackAPI struct{ secondCheckAPI }

func (*justBackAPI) ListClusters(context.Context, *coordsvcv1.ListClustersRequest) (*coordsvcv1.ListClustersResponse, error) {
	cluster := &coordsvcv1.Cluster{LastError: &coordsvcv1.BrokerError{}}
	return &coordsvcv1.ListClustersResponse{Clusters: []*coordsvcv1.Cluster{cluster}}, nil
}

// The first check of an unreachable cluster gets a short timeout, which must not count as time that has passed.
func TestCheckWithoutExceptionsRunsOnAClusterThatHasJustComeBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		api := new(justBackAPI)
		api.json = `{"brokers":[{"nodeId":1}]}`
		cfg := console.Config{DefaultTimeout: 30 * time.Second, MaxTimeout: 30 * time.Second, Logger: slog.Default()}
		_, tone := record(console.New(api, cfg), "/console/ok-to-stop?nodeIds=1&ignoreQuorum=true").headline()

		require.Len(t, api.given, 2)
		assert.Less(t, api.given[0], 2*time.Second)
		assert.Equal(t, "good", tone)
	})
}

func TestSafeStaysGreenIfTheUserAcceptsNothing(t *testing.T) {
	staging := democluster.Scene("staging")
	runBoxTests(t, map[string]boxTest{
		"no exception": {staging, "ok-to-stop?nodeIds=2", "good",
			"SAFE to stop broker 2 9 groups will move to another coordinator. Broker 2 holds 162 replicas."},
		"a pattern without a match": {staging, "ok-to-stop?nodeIds=2&ignoreTopics=no-such-topic", "good",
			"SAFE to stop broker 2 9 groups will move to another coordinator. Broker 2 holds 162 replicas."},
		"needless exceptions": {staging, "ok-to-stop?nodeIds=2&" + everyException, "good",
			"SAFE to stop broker 2 The exceptions make no difference, because the check also passes without them. Broker 2 holds 162 replicas."},
	})
}

const everyException = "ignoreTopics=orders,__*&ignoreBrokers=7&ignoreQuorum=true&ignorePartitionCount=true"

func TestStartPageShowsWhatItsExceptionsHide(t *testing.T) {
	scene := democluster.Scene
	runBoxTests(t, map[string]boxTest{
		"a broker": {scene("retired"), "lookup?ignoreBrokers=4", "warn",
			"Cluster prod is healthy, with exceptions This check ignored broker 4. " +
				`What you accept Broker 4 is down. 1 partition of topic "logs" is under-replicated, with broker 4 out of the ISR.`},
		"the quorum": {scene("controllers"), "lookup?ignoreQuorum=true", "warn",
			"Cluster prod is healthy, with exceptions This check ignored the controller quorum. " +
				"What you accept Controller 9 is down or lagging behind the quorum leader. " +
				"Only 2 of the 3 quorum voters are available. The unavailable voter is controller 9."},
		"needless exceptions": {scene("staging"), "lookup?" + everyException, "good",
			"Cluster prod is healthy The exceptions make no difference, because the check also passes without them."},
	})
}

func TestBrokersPageHasNoCheckMarkForASafeWithExceptions(t *testing.T) {
	const icons = `Stop broker \d:</span> <span class="mark"><svg class="icon (\w+)`
	simulateCluster(t, democluster.Scene("scratch"), func(t *testing.T, c client) {
		assert.Equal(t, []string{"fine", "bad", "fine"}, c.get("brokers").findAll(icons))
		assert.Equal(t, []string{"info", "info", "info"}, c.get("brokers?ignoreTopics=scratch").findAll(icons))
	})
}
