package main

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/democluster"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// An unevenScene is a simulated cluster with a problem that is easy to miss, because only one broker or one kind of
// response shows it. For example, broker 3 alone has a higher min.insync.replicas. TestSweep makes random requests fail,
// so coordsvc might never see broker 3's value. Even then, coordsvc must not conclude that all is well.
type unevenScene struct {
	base      string
	changes   changes
	misrouted int    // the id of a broker whose connections go to broker 1 instead, or 0 for none
	verdict   string // the expected result of ok-to-stop without a fault
}

type changes []func(node int32, resp kafkawire.Response)

// unevenScenes holds, by name, the scenes with a problem that is easy to miss (see [unevenScene]), and the healthy scene
// "right-address" for comparison. Add a scene whenever you teach coordsvc to detect such a problem.
var unevenScenes = map[string]unevenScene{
	"one-resized":        {base: "staging", changes: changes{resizeSharesOfThree}, verdict: "NOT_SAFE PARTITIONS_CHANGED"},
	"one-stricter":       {base: "staging", changes: changes{raiseDefaultOfThree}, verdict: "NOT_SAFE WRITES_FAIL COMMITS_FAIL"},
	"one-stricter-ids":   {base: "staging", changes: changes{raiseDefaultOfThree, reportOwnNodeID}, verdict: "NOT_SAFE WRITES_FAIL COMMITS_FAIL"},
	"one-stricter-zk":    {base: "zookeeper", changes: changes{raiseDefaultOfThree}, verdict: "NOT_SAFE COMMITS_FAIL"},
	"one-unlisted":       {base: "staging", changes: changes{unlistOffsetsTopic}, verdict: "UNKNOWN PARTITIONS_NOT_SEEN"},
	"one-refuses-groups": {base: "staging", changes: changes{refuseGroupsOnThree}, verdict: "WAIT NOT_SERVED"},
	"one-loads-ids":      {base: "staging", changes: changes{loadTransactionsOnThree}, verdict: "WAIT LOADING"},
	"one-refuses-shares": {base: "staging", changes: changes{refuseSharesOnThree}, verdict: "WAIT NOT_SERVED"},
	"one-migrated":       {base: "controllers", changes: changes{migrateOnlyThree}, verdict: "NOT_SAFE NO_MAJORITY"},
	"wrong-address":      {base: "staging", changes: changes{reportOwnNodeID}, misrouted: 3, verdict: "UNKNOWN WRONG_ADDRESS"},
	"right-address":      {base: "staging", changes: changes{reportOwnNodeID}, verdict: "SAFE"},
}

func resizeSharesOfThree(node int32, resp kafkawire.Response) {
	found, ok := resp.(*kafkawire.FindCoordinatorResponse)
	if ok && node == 3 && strings.Contains(found.Coordinators[0].Key, ":") {
		found.Coordinators[0].NodeID = found.Coordinators[0].NodeID%3 + 1
	}
}

func raiseDefaultOfThree(node int32, resp kafkawire.Response) {
	if configs, ok := resp.(*kafkawire.DescribeConfigsResponse); ok {
		for _, r := range configs.Resources {
			r.Settings[0] = kafkawire.ConfigSetting{Name: "min.insync.replicas", Value: fmt.Sprint(max(2, node)), Inherited: true}
		}
	}
}

// reportOwnNodeID edits a DescribeConfigs response so that the broker reports its own node.id. If the request was for
// another broker's configs, the response becomes an INVALID_REQUEST error, as in Kafka.
func reportOwnNodeID(node int32, resp kafkawire.Response) {
	configs, ok := resp.(*kafkawire.DescribeConfigsResponse)
	if !ok || configs.Resources[0].Type != kafkawire.ConfigResourceBroker {
		return
	}

	r := &configs.Resources[0]
	r.Settings = append(r.Settings, kafkawire.ConfigSetting{Name: "node.id", Value: fmt.Sprint(node)})
	if r.Name != fmt.Sprint(node) {
		r.Settings = nil
		r.ErrorCode = kafkawire.ErrInvalidRequest
		r.ErrorMessage = fmt.Sprintf("Unexpected broker id, expected %d or empty string, but received %s", node, r.Name)
	}
}

func unlistOffsetsTopic(_ int32, resp kafkawire.Response) {
	m, ok := resp.(*kafkawire.MetadataResponse)
	if ok && len(m.Topics) > 0 && m.Topics[0].Name == "__consumer_offsets" {
		m.Topics[0] = kafkawire.MetadataTopic{Name: m.Topics[0].Name, ErrorCode: kafkawire.ErrUnknownTopicOrPartition}
	}
}

func refuseGroupsOnThree(node int32, resp kafkawire.Response) {
	if offsets, ok := resp.(*kafkawire.OffsetFetchResponse); ok && node == 3 {
		offsets.ErrorCode = kafkawire.ErrNotCoordinator
	}
}

func loadTransactionsOnThree(node int32, resp kafkawire.Response) {
	if described, ok := resp.(*kafkawire.DescribeTransactionsResponse); ok && node == 3 {
		described.Transactions[0].ErrorCode = kafkawire.ErrCoordinatorLoadInProgress
	}
}

func refuseSharesOnThree(node int32, resp kafkawire.Response) {
	if states, ok := resp.(*kafkawire.ReadShareGroupStateSummaryResponse); ok && node == 3 {
		states.Partitions[0].ErrorCode = kafkawire.ErrNotCoordinator
	}
}

var beforeMigration = democluster.Scene("migration").Alter

// migrateOnlyThree simulates a migration to KRaft in which only broker 3 has migrated. The other brokers are still in
// ZooKeeper mode, so they can't describe the quorum.
func migrateOnlyThree(node int32, resp kafkawire.Response) {
	if node != 3 {
		beforeMigration(node, resp)
	}
}

// sweepScenes returns the names of the simulated cluster states (scenes) that TestSweep chooses from, in a fixed order.
func sweepScenes() []string {
	withoutRows := []string{"cut-off", "failed-disks", "starting", "vendor"}
	return slices.Concat(slices.Sorted(maps.Keys(scenes)), withoutRows, slices.Sorted(maps.Keys(unevenScenes)))
}

// startSweepScene starts the named scene of sweepScenes as a simulated cluster, with a faultyLink in front of its brokers.
func (n network) startSweepScene(t *testing.T, name string) (*stage, *faultyLink) {
	uneven, ok := unevenScenes[name]
	if !ok {
		uneven.base = name
	}

	layout := democluster.Scene(uneven.base)
	all := uneven.changes
	if layout.Alter != nil {
		all = slices.Concat(changes{layout.Alter}, all)
	}
	layout.Alter = func(node int32, resp kafkawire.Response) {
		for _, change := range all {
			change(node, resp)
		}
	}

	s := n.startLayout(t, layout)
	return s, s.insertLink(uneven.misrouted)
}

// okToStopCommandFor returns the ok-to-stop command to run in a scene. It prefers a command whose correct verdict is not
// SAFE, because only such a command can reveal a false SAFE.
func okToStopCommandFor(scene string) string {
	if uneven, ok := unevenScenes[scene]; ok {
		scene = uneven.base
	}

	for _, row := range scenes[scene] {
		isRefused := strings.HasPrefix(row.command, "ok-to-stop") && row.exit == exitFailed
		if isRefused && scene != "staging" { // staging is healthy, so it gets a command with a SAFE verdict, which can reveal false alarms
			return strings.TrimSuffix(row.command, " --strict") + " --strict"
		}
	}

	return "ok-to-stop 2 --strict"
}

func TestOkToStopDetectsEasilyMissedProblemsInSimulatedScenes(t *testing.T) {
	t.Parallel()

	for name, scene := range unevenScenes {
		t.Run(name, func(t *testing.T) {
			require.Equal(t, scene.verdict, playCommand(t, name, okToStopCommandFor(name), fault{}).during[0].facts)
		})
	}
}
