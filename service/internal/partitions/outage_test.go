package partitions

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAdviceDuringAZooKeeperBackoffPutsZooKeeperBeforeAnyRestart(t *testing.T) {
	e := &Evidence{ZooKeeperInDoubt: true, brokers: map[int32]Broker{2: {State: BrokerSilent, Remedy: CheckProcess}}}
	require.Regexp(t, `^Check that ZooKeeper is up before you stop any broker\. Then .*broker 2`, e.Outage(nil).Advice().Text)
}

func TestOutageAdviceListsTheRepairStepsInTheRightOrder(t *testing.T) {
	const (
		controllersFirst = "Check that a majority of the controllers are running, and start those that are down, because no broker can start without them. "
		checkTwo         = "heck broker 2: start it if it has stopped, or restart it if it is hung."
		otherControllers = " If that doesn't bring the quorum back, check the other controllers."
	)
	dead := Broker{State: BrokerDown, Remedy: Start}
	silent := Broker{State: BrokerSilent, Remedy: CheckProcess}
	type brokers = map[int32]Broker

	for name, c := range map[string]struct {
		brokers                 brokers
		voters, behind, ignored Nodes
		frozen, zooKeeper       bool
		want                    string
	}{
		"nothing fails": {},
		"a dead broker": {brokers: brokers{3: dead}, want: "Start broker 3."},
		"start a dead broker before a restart": {
			brokers: brokers{2: silent, 3: dead}, want: "Start broker 3. Once every other node is up, c" + checkTwo,
		},
		"an ignored dead broker is left out": {brokers: brokers{2: silent, 3: dead}, ignored: Nodes{3}, want: "C" + checkTwo},
		"start a dead controller before a restart": {
			brokers: brokers{2: silent}, voters: Nodes{2, 8, 9}, behind: Nodes{2, 9}, want: "Start controller 9 if it is down. Once every other node is up, c" + checkTwo,
		},
		"reconnect a broker before a restart": {
			brokers: brokers{2: silent, 3: {State: BrokerCutOff}},
			want:    "Check the network between broker 3 and the controllers. Once every other node is up, c" + checkTwo,
		},
		"a dead and a starting broker": {
			brokers: brokers{2: {State: BrokerDown, Remedy: AwaitStart}, 3: dead},
			want:    "Start broker 3. Wait until broker 2 has finished starting or shutting down, and watch its log. If it makes no progress, check its listeners too.",
		},
		"only controllers are down": {frozen: true, want: "Check that a majority of the controllers are running."},
		"dedicated controllers come before a broker": {
			brokers: brokers{3: dead}, voters: Nodes{7, 8, 9}, frozen: true, want: controllersFirst + "Once the quorum is back, start broker 3.",
		},
		"the voters are unknown": {
			brokers: brokers{3: dead}, frozen: true, want: controllersFirst + "Then start broker 3. If broker 3 is a controller too (combined mode), begin with it.",
		},
		"the brokers are the voters": {brokers: brokers{1: dead, 3: dead}, voters: Nodes{1, 2, 3}, frozen: true, want: "Start brokers 1 and 3." + otherControllers},
		"a hung voter comes before a dead broker": {
			brokers: brokers{2: silent, 4: dead}, voters: Nodes{1, 2, 3}, frozen: true,
			want: "C" + checkTwo + otherControllers + " Once the quorum is back, start broker 4.",
		},
		"ZooKeeper comes before a broker": {
			brokers: brokers{3: dead}, frozen: true, zooKeeper: true, want: "Check ZooKeeper, and don't stop any broker until it is back. Then start broker 3.",
		},
	} {
		t.Run(name, func(t *testing.T) {
			e := &Evidence{Voters: c.voters, Behind: c.behind, Frozen: c.frozen, ZooKeeperInDoubt: c.zooKeeper, brokers: c.brokers}
			require.Equal(t, c.want, e.Outage(c.ignored).Advice().Text)
		})
	}
}

func TestNetworkCheckIsSuggestedOnlyForABrokerCutOffFromTheQuorum(t *testing.T) {
	e := &Evidence{Current: Nodes{1, 2}, Behind: Nodes{3}}

	require.NotContains(t, e.CutOffClause([]int32{2}), "cut off")
	require.Regexp(t, "^Try again", e.CutOffAdvice([]int32{2}))

	require.Contains(t, e.CutOffClause([]int32{3}), "cut off")
	require.Regexp(t, "^Check the network", e.CutOffAdvice([]int32{3}))
}
