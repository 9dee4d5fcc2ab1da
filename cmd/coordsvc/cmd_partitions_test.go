package main

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/democluster"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// totalsIn returns the rows of the totals that end the output of "coordsvc partitions", separated by commas.
func totalsIn(out string) string {
	_, table, _ := strings.Cut(out, "\n\nBROKER  PARTITIONS LED  GROUPS  TRANSACTIONAL IDS  ACTIVE GROUPS\n")
	var rows []string
	for line := range strings.Lines(table) {
		rows = append(rows, strings.Join(strings.Fields(line), " "))
	}
	return strings.Join(rows, ", ")
}

func TestPartitionsEndsWithTheTotalsOfEachBroker(t *testing.T) {
	t.Parallel()
	for _, test := range []struct{ scene, command, totals string }{
		{"staging", "partitions", "1 51 6 0 5, 2 51 9 0 7, 3 48 5 0 4"},
		{"staging", "partitions -t group", "1 17 6 - 5, 2 17 9 - 7, 3 16 5 - 4"},
		{"staging", "partitions -t share", "1 17 - - -, 2 17 - - -, 3 16 - - -"},
		{"staging", "partitions -b 3,2,2", "2 51 9 0 7, 3 48 5 0 4"},
		{"prod-eu", "partitions", "1 51 809 180 645, 2 51 823 188 662, 3 48 754 172 602"},
		{"prod-eu", "partitions --problems", ""},
		{"outage", "partitions -t group", "1 25 1198 - 965, 2 0 0 - 0, 3 24 1136 - 903"},
		{"outage", "partitions -b 2", "2 0 0 0 0"},
		{"crashed", "partitions", "1 51 809 0 645, 2 51 - - -, 3 48 754 0 602"},
		{"loading", "partitions", "1 51 6+ 0 5+, 2 51 9 0 7, 3 48 5 0 4"},
		{"hidden", "partitions", "1 - - - -, 2 - - - -, 3 - - - -"},
	} {
		t.Run(test.scene+" "+test.command, func(t *testing.T) {
			simulate(t, func(t *testing.T, n network) {
				s := n.startStage(t, test.scene)
				s.serve(t)
				require.Equal(t, test.totals, totalsIn(s.run(t, splitArgs(test.command)...).out))
				require.Equal(t, test.totals, totalsIn(s.runViaService(t, splitArgs(test.command)...).out))
			})
		})
	}
}

func TestTotalsAgreeWithTheListsOfKeysInEveryFormat(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, n network) {
		s := n.startStage(t, "prod-eu")
		s.serve(t)
		names := func(command string) int {
			return strings.Count(s.run(t, splitArgs(command+" -b 2 -o name")...).out, "\n")
		}
		var fromCommand, fromREST coordsvcv1.ListPartitionsResponse
		unmarshal(t, s.run(t, "partitions", "-b", "2", "-o", "json").out, &fromCommand)
		require.Empty(t, s.callREST(t, "/v1/partitions?nodeIds=2", &fromREST))
		for _, resp := range []*coordsvcv1.ListPartitionsResponse{&fromCommand, &fromREST} {
			require.Len(t, resp.GetTotals(), 1)
			totals := resp.GetTotals()[0]
			require.Len(t, resp.GetPartitions(), int(totals.GetPartitions().GetCount()))
			require.EqualValues(t, names("partitions"), totals.GetPartitions().GetCount())
			require.EqualValues(t, names("keys"), totals.GetGroups().GetCount())
			require.EqualValues(t, names("keys --active"), totals.GetActiveGroups().GetCount())
			require.EqualValues(t, names("keys -t transaction"), totals.GetTransactionalIds().GetCount())
		}
	})
}

func TestUnknownTotalIsAbsentFromTheResponse(t *testing.T) {
	t.Parallel()
	for scene, known := range map[string]bool{"empty": true, "hidden": false} {
		simulate(t, func(t *testing.T, n network) {
			var resp coordsvcv1.ListPartitionsResponse
			unmarshal(t, n.startStage(t, scene).run(t, "partitions", "-o", "json").out, &resp)
			require.Len(t, resp.GetTotals(), 3)
			for _, b := range resp.GetTotals() {
				for _, total := range []*coordsvcv1.Total{b.GetPartitions(), b.GetGroups(), b.GetTransactionalIds()} {
					require.Equal(t, known, total != nil, scene)
					require.Equal(t, known, total.GetComplete(), scene)
				}
			}
		})
	}
}

func TestBrokerFilterRejectsOnlyBrokersThatTheClusterDoesNotHave(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, n network) {
		s := n.startStage(t, "retired") // broker 4 is down, and only a user topic has a replica on it
		s.serve(t)
		for _, run := range []func(*testing.T, ...string) outcome{s.run, s.runViaService} {
			for _, command := range []string{"partitions", "partitions -t group"} {
				got := run(t, splitArgs(command+" -b 1,4")...)
				require.Equal(t, exitOK, got.code, got.err)
				require.Contains(t, got.out, "No partition matches.")

				const refusal = "coordsvc: --broker: coordsvc can't find broker 7 in the cluster, only brokers 1, 2, 3 and 4\n"
				require.Equal(t, outcome{exitUsage, "", refusal}, run(t, splitArgs(command+" -b 1,7")...))
			}
		}
	})
}

func TestPartitionsInventsNoTotalsForAnOlderService(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, n network) {
		old := n.fakeServer(t, func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Query().Has("nodeIds") {
				http.Error(w, errorBody("UNKNOWN_FIELD", "nodeIds"), http.StatusBadRequest)
				return
			}
			fmt.Fprint(w, `{"partitions":[{"topic":"__consumer_offsets","leader":2,"keys":5,"health":"HEALTHY"}]}`)
		})
		got := n.coordsvc(t, "partitions", "--server", old)
		require.Equal(t, exitOK, got.code, got.err)
		require.Regexp(t, `^PARTITION .*\n__consumer_offsets-0 .*\n$`, got.out)

		got = n.coordsvc(t, "partitions", "-b", "2", "--server", old)
		require.Equal(t, exitUsage, got.code)
		require.Contains(t, got.err, "coordsvc: --broker: the service at "+old+" is too old for this option")
	})
}

func TestPartitionsSaysIfAPreferredLeaderElectionWouldMoveLeaders(t *testing.T) {
	t.Parallel()
	const line = "partitions aren't led by their preferred leader"
	broker1LeadsAll := func(_ int32, resp kafkawire.Response) {
		if m, ok := resp.(*kafkawire.MetadataResponse); ok {
			m.Topics = slices.Clone(m.Topics)
			for i := range m.Topics {
				m.Topics[i].Partitions = slices.Clone(m.Topics[i].Partitions)
				for j := range m.Topics[i].Partitions {
					m.Topics[i].Partitions[j].Leader = 1
				}
			}
		}
	}
	simulate(t, func(t *testing.T, n network) {
		restarted := n.startLayout(t, democluster.Layout{Brokers: 3, Alter: broker1LeadsAll})
		require.Contains(t, restarted.run(t, "partitions", "-t", "share").out, "\n33 "+line)
		require.NotContains(t, restarted.run(t, "partitions", "-t", "share", "-b", "2").out, line)

		for _, scene := range []string{"staging", "one-down", "healing", "frozen"} {
			require.NotContains(t, n.startStage(t, scene).run(t, "partitions").out, "preferred", scene)
		}
	})
}
