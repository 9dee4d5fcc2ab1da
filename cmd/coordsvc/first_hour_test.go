package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/democluster"
	"github.com/coordsvc/coordsvc/kafkawire"
)

func TestCommandsWarnOfTooFewBrokersToCreateTheOffsetsTopic(t *testing.T) {
	t.Parallel()

	const setting = "offsets.topic.replication.factor"
	for name, tc := range map[string]struct {
		factor string
		code   kafkawire.ErrorCode
		warns  bool
	}{
		"too few brokers": {factor: "3", warns: true},
		"too few brokers only for the transaction log": {factor: "2"},
		"broker configs are not readable":              {factor: "3", code: kafkawire.ErrClusterAuthorizationFailed},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, n network) {
				s := n.startLayout(t, democluster.Layout{Brokers: 2, Unused: true, Alter: func(_ int32, resp kafkawire.Response) {
					if configs, ok := resp.(*kafkawire.DescribeConfigsResponse); ok {
						configs.Resources[0].ErrorCode = tc.code
						configs.Resources[0].Settings = []kafkawire.ConfigSetting{{Name: setting, Value: tc.factor}, {Name: "transaction.state.log.replication.factor", Value: "3"}}
					}
				}})
				s.serve(t)

				outputs := []string{s.page(t, "lookup"), s.page(t, "keys"), s.page(t, "brokers")}
				keysExit := exitOK
				if tc.warns {
					keysExit = exitFailed
				}
				for command, exit := range map[string]int{"is-whole --strict": exitOK, "keys": keysExit, "partitions": exitOK, "partitions -t group": exitOK} {
					got := s.runViaService(t, splitArgs(command)...)
					require.Equal(t, exit, got.code, got)
					require.NotContains(t, got.out+got.err, "could not check")
					outputs = append(outputs, got.out+got.err)
				}

				for _, run := range []func(*testing.T, ...string) outcome{s.run, s.runViaService} {
					got := run(t, "keys", "-t", "transaction")
					require.Equal(t, exitOK, got.code, got)
					require.Equal(t, "Found no transactional id.\n", got.err)
				}

				for _, output := range outputs {
					if tc.warns {
						require.Contains(t, output, "needs 3 brokers ("+setting+"), and the cluster has only 2")
						require.NotContains(t, output, "first needs it")
					} else {
						require.NotContains(t, output, "replication.factor")
					}
				}
			})
		})
	}
}

// In these layouts, broker 2 leads partition 43 of __consumer_offsets, which stores the group billing-daily. Broker 1
// leads partition 0. A Lagging value of {43: {1, 3}} means that brokers 1 and 3 are out of sync in partition 43.
func TestCommandsAdviseCheckingTheLeaderWhenSeveralOfItsFollowersLag(t *testing.T) {
	t.Parallel()

	for name, tc := range map[string]struct {
		layout democluster.Layout
		names  bool
	}{
		"two followers lag":            {democluster.Layout{Lagging: map[int32][]int32{43: {1, 3}}}, true},
		"one follower lags":            {democluster.Layout{Lagging: map[int32][]int32{43: {1}}}, false},
		"followers of two leaders lag": {democluster.Layout{Lagging: map[int32][]int32{43: {1, 3}, 0: {3}}}, false},
		"a follower is down":           {democluster.Layout{Lagging: map[int32][]int32{43: {1}}, Down: []int32{3}}, false},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, n network) {
				tc.layout.Brokers = 3
				s := n.startLayout(t, tc.layout)

				for _, command := range []string{"is-whole", "ok-to-stop 2", "explain billing-daily"} {
					got := s.run(t, splitArgs(command)...)
					require.Equal(t, tc.names, strings.Contains(got.out, "they can connect to broker 2"), got)
				}
			})
		})
	}
}
