package service

import (
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/service/internal/inspect"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

func TestVerdictWords(t *testing.T) {
	groups := &inspect.Topic{Name: "__consumer_offsets"}
	at := func(fate partitions.Fate, keys uint32) inspect.StoppedPartition {
		return inspect.StoppedPartition{Topic: groups, Partition: new(partitions.Partition), Leader: 1, Fate: fate, Keys: keys}
	}
	for name, c := range map[string]struct {
		report          inspect.StopReport
		message, advice string
	}{
		"safe": {inspect.StopReport{Verdict: inspect.Safe, Partitions: []inspect.StoppedPartition{at(partitions.Moves, 1), at(partitions.Moves, 2), at(partitions.Stays, 0)}},
			"It is safe to stop broker 2: 3 groups in 2 partitions will get another coordinator.", ""},
		"safe, and nothing moves": {inspect.StopReport{Verdict: inspect.Safe}, "It is safe to stop broker 2.", ""},
		"wait": {inspect.StopReport{Verdict: inspect.Wait, Lagging: []int32{1, 3}, Loading: []int32{1}},
			"Wait before you stop broker 2: replicas on brokers 1 and 3 are not in sync, and broker 1 is still loading keys.",
			"Wait until replicas on brokers 1 and 3 are back in sync, and until broker 1 has loaded its keys."},
		"not safe": {inspect.StopReport{Verdict: inspect.NotSafe, Lagging: []int32{1}, Partitions: []inspect.StoppedPartition{at(partitions.NoCoordinator, 51), at(partitions.CommitsFail, 0)}},
			"Not safe to stop broker 2: 51 groups in 1 partition would have no coordinator, and 1 partition could not commit.",
			"Wait until replicas on broker 1 are back in sync."},
		"too many together": {inspect.StopReport{Verdict: inspect.NotSafe, Stopping: []int32{2, 3}, Partitions: []inspect.StoppedPartition{at(partitions.CommitsFail, 0)}},
			"Not safe to stop broker 2: 1 partition could not commit.",
			"Stop fewer brokers at the same time. Waiting does not help, because all replicas are in sync."},
		"unknown": {inspect.StopReport{Verdict: inspect.Unknown, Undecided: []string{"the partitions of x: grant y"}},
			"coordsvc cannot tell whether it is safe to stop broker 2, because it could not see the partitions of x: grant y.",
			"Fix what not_seen names, and ask again."},
	} {
		t.Run(name, func(t *testing.T) {
			message, advice := verdictWords("broker 2", &c.report)
			require.Equal(t, []string{c.message, c.advice}, []string{message, advice})
		})
	}
}

func TestVerdictsHaveTheSameNumbers(t *testing.T) {
	for verdict, name := range map[inspect.Verdict]string{inspect.Safe: "SAFE", inspect.Wait: "WAIT", inspect.NotSafe: "NOT_SAFE", inspect.Unknown: "UNKNOWN"} {
		require.Equal(t, name, coordsvcv1.OkToStopResponse_Verdict(verdict).String())
	}
}

func TestOkToStopErrors(t *testing.T) {
	s, _ := serviceOver(t)
	for _, nodes := range [][]int32{nil, {7}, {1}} {
		_, err := s.OkToStop(t.Context(), &coordsvcv1.OkToStopRequest{NodeIds: nodes})
		require.Equal(t, codes.InvalidArgument, status.Code(err), "%v: %v", nodes, err)
		require.ErrorContains(t, err, "node_ids")
	}
	s, stub := serviceOver(t)
	stub.SetBrokers(stub.Broker(), kafkawire.MetadataBroker{NodeID: 2, Host: "127.0.0.1", Port: 1})
	_, err := s.OkToStop(t.Context(), &coordsvcv1.OkToStopRequest{NodeIds: []int32{1}})
	require.Equal(t, codes.NotFound, status.Code(err), "a new cluster has no internal topic")
	require.NotContains(t, err.Error(), "%")
}
