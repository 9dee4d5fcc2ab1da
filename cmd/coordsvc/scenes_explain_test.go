package main

import (
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/democluster"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// serveLayout starts a simulated cluster with the given layout, and a service for that cluster.
func (n network) serveLayout(t *testing.T, layout democluster.Layout) *stage {
	t.Helper()
	s := n.startLayout(t, layout)
	s.serve(t)
	return s
}

// stallSecondMember makes the rebalance of the group "stuck" hang: its second member doesn't give up its partitions.
func stallSecondMember(_ int32, resp kafkawire.Response) {
	if m, ok := resp.(*kafkawire.ConsumerGroupDescribeResponse); ok {
		for _, g := range m.Groups {
			if g.State == "Reconciling" {
				g.Assignment.Members = []kafkawire.MemberAssignment{{Epoch: 1, Target: 6}, {Partitions: 12, Target: 6}}
			}
		}
	}
}

func TestExplainReportsStuckGroupsAndSingleReplicaPartitionsInSimulatedScenes(t *testing.T) {
	t.Parallel()
	const (
		repair  = `has only one replica, so it would have no coordinator if its broker stopped. To add replicas, see https://`
		awaited = `waiting for member "stuck-2" on 192.0.2.2 to give up partitions`
	)
	groups := []string{"billing-daily", "orders"}

	for name, scene := range map[string]struct {
		layout democluster.Layout
		rows   []sceneRow
	}{
		"stuck-clients": {
			democluster.Layout{
				Brokers: 3, Groups: groups, TransactionalIDs: []string{"ledger"}, Alter: stallSecondMember,
				OddGroups: []kafkawire.ListedGroup{{ID: "stuck", Type: "consumer", State: "Reconciling"}},
			},
			[]sceneRow{
				{"explain --strict billing-daily", "SERVING", exitOK, "Broker 2 is the coordinator for billing-daily"},
				{"explain stuck", "SERVING", exitOK, awaited},
				{"explain --strict stuck", "SERVING", exitFailed, awaited},
				{"explain nobody", "SERVING", exitOK, "may also have expired"},
				{"explain --strict nobody", "SERVING", exitFailed, "does not exist"},
				{"explain --strict ledger", "SERVING", exitFailed, "A transactional id has this name. Look up the transactional id"},
				{"explain --strict --type=share orders:AAAAAAAAAAAAAAAAAAAAAQ:0", "SERVING", exitOK, "is the coordinator for"},
			},
		},
		"one-replica": {
			democluster.Layout{Brokers: 3, Groups: groups, OneReplica: true},
			[]sceneRow{
				{"explain billing-daily", "SERVING", exitOK, repair},
				{"explain --strict billing-daily orders", "SERVING SERVING", exitOK, repair}, //nolint:dupword // one for each key
			},
		},
		"one-replica-down": {
			democluster.Layout{Brokers: 3, Groups: groups, Down: []int32{2}, OneReplica: true},
			[]sceneRow{
				{"explain billing-daily", "NO_LEADER", exitFailed, "its only replica"},
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			simulate(t, func(t *testing.T, n network) {
				s := n.serveLayout(t, scene.layout)
				for _, row := range scene.rows {
					t.Log(row.command)
					s.checkStrictRow(t, row)
				}
				s.requireTranscript(t, "explain-"+name, commandsOf(scene.rows))
			})
		})
	}
}

// checkStrictRow is like checkRow, but allows --strict in the command. The REST API and the console have no
// strict option for explain. So checkStrictRow uses --strict only to check the CLI's exit code, and removes
// the flag for all other checks.
func (s *stage) checkStrictRow(t *testing.T, row sceneRow) {
	strict := row
	if row.command = strings.Replace(row.command, " --strict", "", 1); row.command != strict.command {
		row.exit = exitOK
		require.Equal(t, strict.exit, s.run(t, splitArgs(strict.command)...).code)
		require.Equal(t, strict.exit, s.runViaService(t, splitArgs(strict.command+" -o json")...).code)
	}
	s.checkRow(t, row)
}

func TestConsoleExplainPageShowsWarningsAndRecoveryAdvice(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, n network) {
		risky := n.serveLayout(t, democluster.Layout{Brokers: 3, Groups: []string{"orders"}, TransactionalIDs: []string{"ledger"}, OneReplica: true})
		requireTexts(t, "the page of a group with one replica", risky.page(t, "explain?key=orders"), []string{"is the coordinator for orders", "Warning: The partition has only one replica", "192.0.2.1 6 partitions"})
		requireTexts(t, "the page of a key that has another type", risky.page(t, "explain?key=ledger"), []string{"Explain the transactional id"})

		outage := n.serveLayout(t, democluster.Scene("outage"))
		want := []string{"If broker 2 is permanently lost", "Try to recover its data first", "before you start a replacement"}
		requireTexts(t, "the console", outage.page(t, "explain?key=billing-daily"), want)
		requireTexts(t, "the terminal", outage.run(t, "explain", "billing-daily").out, want)
	})
}

func TestConsoleExplainPageIsGreenOnlyIfTheGroupHasNoProblem(t *testing.T) {
	t.Parallel()

	for _, tc := range []struct{ scene, key, icon string }{
		{"staging", "billing-daily", "good"},
		{"prod-eu", "billing-daily", "warn"},
		{"outage", "billing-daily", "bad"},
		{"outage", "audit-trail", "locked"},
	} {
		simulate(t, func(t *testing.T, n network) {
			s := n.serveLayout(t, democluster.Scene(tc.scene))
			_, page := n.get(t, s.url+"/console/explain?key="+tc.key)

			require.Regexp(t, `<div class="head">\s*<svg class="icon `+tc.icon+`"`, page, tc)
		})
	}
}

// The dead broker has already refused a connection, but the other brokers have not responded yet. The console must wait
// for them, and not conclude that the whole cluster is down.
func TestConsoleWaitsForSlowBrokersInsteadOfReportingTheClusterDown(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, n network) {
		held := make(chan struct{})
		release := sync.OnceFunc(func() { close(held) })
		defer release()
		layout := democluster.Scene("outage")
		layout.Alter = func(int32, kafkawire.Response) { <-held }
		s := n.startLayout(t, layout)
		s.serve(t, "--kafka-dial-timeout=1m", "--lookup-default-timeout=30s")

		require.Eventually(t, func() bool {
			_, clusters := n.get(t, s.url+"/v1/clusters")
			return strings.Contains(clusters, "BROKER_UNREACHABLE")
		}, time.Minute, 5*time.Millisecond)

		response, err := n.httpClient().Get(s.url + "/console/explain?key=billing-daily") // returns as soon as the console has sent the top of the page
		require.NoError(t, err)
		defer response.Body.Close()
		release()

		page, err := io.ReadAll(response.Body)
		require.NoError(t, err)
		require.Equal(t, http.StatusOK, response.StatusCode)
		require.Contains(t, string(page), "Try to recover its data first")
	})
}

func TestExplainDoesNotRepeatTheStartTimeOfAnOpenTransaction(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, n network) {
		s := n.serveLayout(t, democluster.Layout{Brokers: 3, TransactionalIDs: []string{"ledger"}, OpenSince: map[string]time.Time{"ledger": time.Now()}})
		for _, text := range []string{s.run(t, "explain", "-t", "transaction", "ledger").out, s.page(t, "explain?keyType=TRANSACTION&key=ledger")} {
			require.Equal(t, 1, strings.Count(strings.ToLower(text), "open since"), text)
		}
	})
}
