package main

import (
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// Broker 1 accepts connections, but never responds to Metadata. The test reruns the command until one run happens to ask
// broker 1.
func TestBrokersCommandListsAllBrokersEvenIfOneHangs(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, n network) {
		stubs := n.stubs(t, 3)
		var asked atomic.Int32
		stubs[0].On(kafkawire.APIKeyMetadata, func(*kafkatest.Request) { asked.Add(1) })
		addrs := strings.Join(kafkatest.Addrs(stubs...), ",")
		for asked.Load() == 0 {
			got := n.coordsvc(t, "brokers", "--kafka-brokers", addrs, "--timeout", "4s")
			require.NotEqual(t, exitUnreachable, got.code, got.err)
			require.Regexp(t, `(?m)^1 .*\n2 +\S+ +up .*\n3 +\S+ +up .*\n$`, got.out)
			if asked.Load() > 0 {
				require.Regexp(t, `(?m)^Last error of broker 1: DEADLINE_EXCEEDED: .*Metadata v\d+: no answer within [12]s`, got.out)
			}
		}
	})
}

// A SASL listener responds to ApiVersions without a login, so that response alone must not mark the broker as up.
func TestBrokersCommandExplainsThatTheListenerRequiresSASL(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, n network) {
		stub := n.stub(t, kafkatest.StubConfig{})
		stub.RequireSASL(&kafkatest.SASL{})
		for range 20 {
			got := n.coordsvc(t, "brokers", "--kafka-brokers", stub.Addr())
			require.Equal(t, exitUnreachable, got.code, got.out)
			require.Regexp(t, `(?ms)^- +\S+ +down .*the listener probably requires SASL`, got.out)
		}
	})
}

func TestBrokersCommandShowsTheStateAndAPIVersionsOfEachBroker(t *testing.T) {
	simulate(t, func(t *testing.T, n network) {
		stubs := n.stubs(t, 3)
		stubs[1].SetAPI(kafkawire.APIKeyFindCoordinator, kafkawire.VersionRange{Min: 0, Max: 3})
		seed := kafkatest.Addrs(stubs[0])[0]
		for key, highest := range map[kafkawire.APIKey]kafkawire.Version{1: 18, 2: 11, 3: 13, 11: 9, 16: 5, 19: 7, 24: 5, 27: 2, 35: 5} { // the API versions of Kafka 4.4
			stubs[0].SetAPI(key, kafkawire.VersionRange{Max: highest})
		}

		got := n.coordsvc(t, "brokers", "--kafka-brokers", seed, "-o", "json")
		require.Equal(t, exitOK, got.code, got.err)
		var list coordsvcv1.ListBrokersResponse
		require.NoError(t, protojson.Unmarshal([]byte(got.out), &list))
		require.Len(t, list.GetBrokers(), 3)
		require.Equal(t, "4.4 or later", list.GetBrokers()[0].GetRelease())
		require.Empty(t, list.GetBrokers()[1].GetRelease(), "the stub's API versions match no Kafka version")
		for i, b := range list.GetBrokers() {
			want := int32(6)
			if i == 1 {
				want = 3
			}
			require.EqualValues(t, i+1, b.GetNodeId())
			require.Equal(t, coordsvcv1.BrokerState_BROKER_STATE_UP, b.GetState())
			require.Equal(t, want, b.GetFindCoordinatorVersion())
			require.Equal(t, want, b.GetFindCoordinatorRange().GetMax())
			require.NotNil(t, b.GetApiVersionsRange())
			require.WithinDuration(t, time.Now(), b.GetStateSince().AsTime(), time.Minute)
		}

		// The command must try every bootstrap address, and must finish before its timeout. Repeat the check, because the
		// command tries the addresses in random order.
		alias := n.stub(t, kafkatest.StubConfig{Node: 1}) // a second address of broker 1
		alias.SetBrokers(stubs[0].Broker(), stubs[1].Broker(), stubs[2].Broker())
		given := strings.Join([]string{seed, alias.Addr(), "127.0.0.1:1"}, ",")
		for range 5 {
			began := time.Now()
			got = n.coordsvc(t, "brokers", "--kafka-brokers", given, "--timeout", "10s")
			require.Equal(t, exitFailed, got.code, got.err)
			require.Less(t, time.Since(began), 9*time.Second)
			require.Regexp(t, `(?m)^- +127\.0\.0\.1:1 +down .*\n- +`+regexp.QuoteMeta(alias.Addr())+` +up .*\n1 .*\n2 .*\n3 .*\n\nLast error of 127\.0\.0\.1:1: .*refused.*\n\z`, got.out)
		}

		stubs[2].Down()
		got = n.coordsvc(t, "brokers", "--kafka-brokers", seed)
		require.Equal(t, exitFailed, got.code, "one broker is down")
		require.Regexp(t, `1 +\S+ +up +up +v6 of 0-6 +0-5 +4\.4 or later +-`, got.out)
		require.Regexp(t, `2 +\S+ +up +up +v3 of 0-3`, got.out)
		require.Regexp(t, `(?s)3 +\S+ +down +silent +- +- +- +- +0\n.*BROKER_UNREACHABLE: .*refused.*check that broker 3 is running`, got.out)

		stubs[0].Down()
		got = n.coordsvc(t, "brokers", "--kafka-brokers", seed, "--timeout", "1s")
		require.Equal(t, exitUnreachable, got.code, "the only bootstrap broker is down")
		require.Contains(t, got.out, "refused")
	})
}

func TestBrokersCommandOmitsAnErrorFromBeforeTheBrokerCameUp(t *testing.T) {
	failedAt := time.Date(2026, time.March, 1, 12, 0, 0, 0, time.Local)
	const line = "Last error of broker 0: BROKER_UNREACHABLE: k1:9092: refused: start Kafka (2026-03-01 12:00:00)"

	for name, c := range map[string]struct {
		state     coordsvcv1.BrokerState
		since     time.Duration // from the error to the change of state
		dnsFailed bool
		isShown   bool
	}{
		"up again":                     {state: coordsvcv1.BrokerState_BROKER_STATE_UP, since: time.Minute},
		"works again, but is not used": {state: coordsvcv1.BrokerState_BROKER_STATE_UNTRIED, since: time.Minute},
		"waits for DNS":                {state: coordsvcv1.BrokerState_BROKER_STATE_UNTRIED, since: time.Second, dnsFailed: true, isShown: true},
		"up, but new connections fail": {state: coordsvcv1.BrokerState_BROKER_STATE_UP, since: -time.Minute, isShown: true},
		"suspect":                      {state: coordsvcv1.BrokerState_BROKER_STATE_SUSPECT, since: time.Second, isShown: true},
		"down":                         {state: coordsvcv1.BrokerState_BROKER_STATE_DOWN, since: time.Second, isShown: true},
		"down long after that error":   {state: coordsvcv1.BrokerState_BROKER_STATE_DOWN, since: time.Hour},
	} {
		last := &coordsvcv1.BrokerError{Reason: "BROKER_UNREACHABLE", Message: "k1:9092: refused: start Kafka", DnsFailed: c.dnsFailed, Time: timestamppb.New(failedAt)}
		broker := &coordsvcv1.Broker{State: c.state, StateSince: timestamppb.New(failedAt.Add(c.since)), LastError: last}

		var out strings.Builder
		printBrokers(&out, &coordsvcv1.ListBrokersResponse{Brokers: []*coordsvcv1.Broker{broker}})
		if c.isShown {
			require.Contains(t, out.String(), line, name)
		} else {
			require.NotContains(t, out.String(), "Last error", name)
		}
	}
}

func TestBrokersCommandShowsOnlyTheErrorOfThePresentOutage(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, n network) {
		stubs := n.stubs(t, 3)
		s := &stage{network: n, brokers: "--kafka-brokers=" + stubs[0].Addr()}
		s.serve(t)
		brokersLater := func(flags ...string) string {
			time.Sleep(time.Minute)
			return s.runViaService(t, append([]string{"brokers"}, flags...)...).out
		}
		require.NotContains(t, brokersLater(), "Last error")

		stubs[1].Down()
		require.Contains(t, brokersLater(), "Last error of broker 2")

		stubs[1].Up()
		require.NotContains(t, brokersLater(), "Last error")
		require.Contains(t, brokersLater("-o", "json"), "connection refused")

		stubs[1].Down()
		require.Contains(t, brokersLater(), "Last error of broker 2")
	})
}
