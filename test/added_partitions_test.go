package test

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
)

// Adding partitions to __consumer_offsets would make groups lose their offsets at the next restart. The test checks that
// coordsvc warns of this, and that the commands in docs/repairs.md preserve the offsets.
func TestKafkaRepairForAddedPartitionsKeepsCommittedOffsets(t *testing.T) {
	testenv.RequireFullRun(t)
	t.Parallel()
	shells := map[string]string{"2.8.2": "sh", "4.4.0": "zsh"}
	for version, brokers := range map[string][]int32{"2.8.2": {1, 2}, "4.4.0": {1, 2, 3}} {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			kafkatest.RequireReal(t, version)
			requirePrograms(t, shells[version])
			o := newOperator(t, kafkatest.Start(t, kafkatest.Options{Version: version, Brokers: len(brokers), Partitions: 4}))
			o.placeTopic("orders", brokers)
			newWorkload(o, "orders").write("orders", 20)
			offsets := map[string]int64{"a group with blanks, a comma and a long name": 9}
			for n := range int64(8) {
				offsets[fmt.Sprint("g", n+1)] = n + 1
			}
			for group, offset := range offsets {
				o.await(func() bool { return o.commitTo(t.Context(), "orders", group, offset) == nil })
			}
			o.expect("SAFE", "2")

			o.growTopic("__consumer_offsets", 7)
			require.Contains(t, o.expect("NOT_SAFE PARTITIONS_CHANGED", "2").GetAdvice(), "save the offsets")
			code, text := o.run("is-whole")
			require.Equal(t, 1, code, text)
			require.Contains(t, text, "Restarting a broker would make consumer groups lose their offsets")
			explained := o.explainAll(kafkatest.WellFormedKeys(0, "of", 15)...)
			n := slices.IndexFunc(explained, func(r *coordsvcv1.CoordinatorResult) bool {
				return r.GetExplanation().GetFinding() == "PARTITIONS_CHANGED"
			})
			require.GreaterOrEqual(t, n, 0)
			require.Contains(t, explained[n].GetExplanation().GetAdvice(), "repairs.md#partitions-were-added-to-an-internal-topic")

			term := newTerminal(o, shells[version])
			term.run(blockWith(t, repairsPage, ">offsets.csv"))
			term.run(blockWith(t, repairsPage, "--delete"))
			o.restartWithNewPartitionCount()
			term.run(blockWith(t, repairsPage, "--from-file offsets.csv"))
			o.await(func() bool { return maps.Equal(offsets, o.offsetsInOrders(offsets)) })
			require.Equal(t, offsets, o.offsetsInOrders(offsets))
		})
	}
}

// restartWithNewPartitionCount does a rolling restart of all brokers. It passes --ignore-partition-count to ok-to-stop,
// which would otherwise refuse because an internal topic has gained partitions.
func (o operator) restartWithNewPartitionCount() {
	o.t.Helper()
	for _, b := range o.cluster.Brokers() {
		code, text := o.on("PLAINTEXT").run("ok-to-stop", fmt.Sprint(b.ID), "--strict", "--wait", "3m", "--stable-for", "0s", "--ignore-partition-count")
		require.Equal(o.t, 0, code, text)
		require.NoError(o.t, b.Restart(o.t.Context()))
	}
	code, text := o.run("is-whole", "--strict", "--wait", "3m", "--stable-for", "0s")
	require.Equal(o.t, 0, code, text)
}

func (o operator) growTopic(name string, partitions int32) {
	o.t.Helper()
	request := kmsg.NewPtrCreatePartitionsRequest()
	request.Topics = []kmsg.CreatePartitionsRequestTopic{{Topic: name, Count: partitions}}
	resp, err := request.RequestWith(o.t.Context(), o.kafka)
	require.NoError(o.t, err)
	require.NoError(o.t, kerr.ErrorForCode(resp.Topics[0].ErrorCode))
}

// offsetsInOrders returns the offset that each group has currently committed for the topic "orders".
func (o operator) offsetsInOrders(groups map[string]int64) map[string]int64 {
	offsets := map[string]int64{}
	for group := range groups {
		request := kmsg.NewPtrOffsetFetchRequest()
		request.Group, request.Topics = group, []kmsg.OffsetFetchRequestTopic{{Topic: "orders", Partitions: []int32{0}}}
		if resp, err := request.RequestWith(o.t.Context(), o.kafka); err == nil && len(resp.Topics) > 0 {
			offsets[group] = resp.Topics[0].Partitions[0].Offset
		}
	}
	return offsets
}
