package main

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/democluster"
)

func TestExplainOfManyKeysPrintsEachProblemOnceWithTheWorstLast(t *testing.T) {
	t.Parallel()

	simulate(t, func(t *testing.T, n network) {
		s := n.startStage(t, "outage")
		args := slices.Concat([]string{"explain"}, democluster.Names(2386), []string{"unknown-1", "audit-trail"})
		got := s.run(t, args...)
		require.Equal(t, exitFailed, got.code)
		require.Less(t, strings.Count(got.out, "\n"), 40, got.out)
		require.Regexp(t, `(?s)groups have a working coordinator.*To list all affected keys.*\(not found\): unknown-1.*\(NOT_ALLOWED\).*\(COMMITS_FAIL\).*\(NO_LEADER\)`, got.out)
		require.Regexp(t, `\nStart broker 2\.\nIf broker 2 is permanently lost.*\n$`, got.out)

		var resp coordsvcv1.FindCoordinatorsResponse
		unmarshal(t, s.run(t, append(args, "-o", "json")...).out, &resp)
		require.Len(t, resp.GetResults(), len(args)-1)
		leaderless := slices.DeleteFunc(resp.GetResults(), func(r *coordsvcv1.CoordinatorResult) bool { return r.GetExplanation().GetFinding() != "NO_LEADER" })
		require.Contains(t, got.out, fmt.Sprintf("\n%d groups (NO_LEADER): %s, ", len(leaderless), leaderless[0].GetKey()))
	})
}

func TestExplainSummarizesOnlyAboveTwentyKeys(t *testing.T) {
	t.Parallel()

	simulate(t, func(t *testing.T, n network) {
		names := democluster.Names(21)
		s := n.startLayout(t, democluster.Layout{Brokers: 3, Groups: names})
		require.Equal(t, 20, strings.Count(s.run(t, append([]string{"explain"}, names[:20]...)...).out, "\nPARTITION "))

		got := s.run(t, append([]string{"explain"}, names...)...)
		require.Equal(t, exitOK, got.code)
		require.Regexp(t, `(?m)^\d+ of 21 groups have a working coordinator and no known problem\.$`, got.out)
		require.NotContains(t, got.out, "PARTITION ")
	})
}

func TestSummaryOfExplanationsDoesNotCallAnUncheckedKeyHealthy(t *testing.T) {
	results := []*coordsvcv1.CoordinatorResult{
		{Key: "a", Explanation: &coordsvcv1.Explanation{Finding: "SERVING"}},
		{Key: "b\n", Explanation: &coordsvcv1.Explanation{Finding: "LOADING", Message: "It is loading.", Advice: "Wait."}},
	}
	var out strings.Builder
	printExplanationSummary(&out, coordsvcv1.KeyType_GROUP, results)
	require.Contains(t, out.String(), "1 of 2 groups has a working coordinator, but coordsvc could not check the state of 1 group.\n")
	require.Contains(t, out.String(), "\n1 group (LOADING): \"b\\n\"\nIt is loading.\nWait.\n")
}

func TestSummaryOfExplanationsNamesAProblemOfManyBrokersOnce(t *testing.T) {
	t.Parallel()

	simulate(t, func(t *testing.T, n network) {
		names := democluster.Names(200)
		s := n.startLayout(t, democluster.Layout{Brokers: 30, Groups: names, OldPartitions: 25})
		got := s.run(t, append([]string{"explain"}, names...)...)
		require.Equal(t, 1, strings.Count(got.out, "(PARTITIONS_CHANGED)"), got.out)
		require.Contains(t, got.out, "\nFor example: Broker ")
	})
}

func TestSummaryOfExplanationsTakesAKeyThatExistsAsItsExample(t *testing.T) {
	results := []*coordsvcv1.CoordinatorResult{
		{Key: "a", Explanation: &coordsvcv1.Explanation{Finding: "COMMITS_FAIL", Message: "It does not exist.", Description: &coordsvcv1.KeyDescription{}}},
		{Key: "b", Explanation: &coordsvcv1.Explanation{Finding: "COMMITS_FAIL", Message: "Commits are failing."}},
	}
	var out strings.Builder
	printExplanationSummary(&out, coordsvcv1.KeyType_GROUP, results)
	require.Contains(t, out.String(), "\n2 groups (COMMITS_FAIL): a and b\nFor example: Commits are failing.\n")
}

func TestSummaryOfExplanationsShortensALongKey(t *testing.T) {
	results := []*coordsvcv1.CoordinatorResult{{Key: strings.Repeat("x", 30000), Explanation: &coordsvcv1.Explanation{Finding: "LOADING"}}}
	var out strings.Builder
	printExplanationSummary(&out, coordsvcv1.KeyType_GROUP, results)
	require.Less(t, out.Len(), 500)
}

func TestSummaryOfExplanationsHasOneBlockForManyDamagedPartitions(t *testing.T) {
	t.Parallel()

	simulate(t, func(t *testing.T, n network) {
		layout := democluster.Layout{Brokers: 3, Groups: democluster.Names(400)}
		for p := range int32(20) {
			layout.Damaged = append(layout.Damaged, p)
		}
		got := n.startLayout(t, layout).run(t, append([]string{"explain"}, layout.Groups...)...)
		require.Equal(t, 1, strings.Count(got.out, "(NOT_SERVING)"), got.out)
		require.Contains(t, got.out, "each of these 20 partitions: 0 3 6 9 12 15 18 on broker 1; 1 4 ")
		require.NotContains(t, got.out, "(SERVING)")
	})
}
