package main

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/democluster"
	"github.com/coordsvc/coordsvc/internal/suggestions"
)

// outageScenes names the simulated clusters (scenes) for which "coordsvc is-whole" must report an outage. In each of them,
// a partition fails or the controller quorum is lost.
var outageScenes = []string{
	"damaged", "demo-outage", "failed-disk", "frozen", "loading-logs", "migration-frozen",
	"no-controllers", "no-quorum", "old-single", "one-replica-down", "outage", "prod-eu",
}

func TestSuggestedIgnoreFlagRemovesTheProblemItWasSuggestedFor(t *testing.T) {
	t.Parallel()

	for name, rows := range scenes {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			simulate(t, func(t *testing.T, n network) {
				s := n.startStage(t, name)
				whole, _ := s.verdict(t, "is-whole").(*coordsvcv1.IsWholeResponse)
				require.Equal(t, slices.Contains(outageScenes, name), whole.GetOutage())

				for _, command := range commandsOf(rows, "is-whole", "is-whole --strict", "ok-to-stop 1", "ok-to-stop 2", "ok-to-stop 3") {
					if answer := s.verdict(t, command); answer != nil {
						s.requireSuggestedFlagsWork(t, command, answer)
						requireNoRepeats(t, answer.GetAdvice())
						requireNoRepeats(t, answer.GetSummary().GetAction())
					}
				}
			})
		})
	}
}

// verdict runs ok-to-stop or is-whole, and returns the parsed response. It returns nil for other commands, and if the
// command ends with an error instead of a verdict.
func (s *stage) verdict(t *testing.T, command string) gateAnswer {
	words := splitArgs(command + " -o json")
	answer, ok := questions[words[0]].response().(gateAnswer)
	if !ok {
		return nil
	}

	got := s.run(t, words...)
	if got.code > exitFailed {
		return nil
	}

	unmarshal(t, got.out, answer)
	return answer
}

// requireSuggestedFlagsWork checks that following the advice in an answer helps. It reruns the command with each suggested
// --ignore flag in turn, and requires the new answer to report fewer problems.
func (s *stage) requireSuggestedFlagsWork(t *testing.T, command string, answer gateAnswer) {
	for _, suggestion := range suggestions.Of(answer) {
		isOffered := strings.Contains(answer.GetAdvice()+answer.GetSummary().GetAction(), suggestion.GetPhrase())
		if !isOffered || !strings.HasPrefix(suggestion.GetField(), "ignore_") || suggestion.GetValues() == nil {
			continue
		}

		flag := wordsFor(suggestion)
		var remaining []string
		for _, reason := range s.verdict(t, command+" "+flag).GetReasons() {
			remaining = append(remaining, reason.GetName())
		}

		require.Less(t, len(remaining), len(answer.GetReasons()), "%s %s", command, flag)
		for _, reason := range answer.GetReasons() {
			// The answer lists its problems as "reasons". If the advice for a reason suggested the flag, that reason must be
			// gone from the new answer. With --ignore-broker, every reason that lists brokers must be gone too.
			isForBrokers := strings.HasPrefix(flag, "--ignore-broker") && reason.GetBrokers() != nil
			if isForBrokers || strings.Contains(reason.GetAdvice(), suggestion.GetPhrase()) {
				require.NotContains(t, remaining, reason.GetName(), "%s %s", command, flag)
			}
		}
	}
}

func requireNoRepeats(t *testing.T, advice string) {
	sentences := strings.Split(strings.TrimSuffix(advice, "."), ". ")
	require.Len(t, slices.Compact(slices.Sorted(slices.Values(sentences))), len(sentences), advice)
}

func TestHealthCommandDoesNotMistakeALaggingReplicaForAReassignment(t *testing.T) {
	t.Parallel()

	for says, topic := range map[string]democluster.Topic{
		"all replicas are in sync":       {Name: "logs", Replicas: []int32{1, 2, 3}, Lagging: []int32{3}, MinInSync: 1},
		"new replicas of a reassignment": {Name: "logs", Replicas: []int32{1, 2, 3}, Adding: []int32{3}, MinInSync: 1},
	} {
		simulate(t, func(t *testing.T, n network) {
			s := n.startLayout(t, democluster.Layout{Brokers: 3, Topics: []democluster.Topic{topic}})

			// coordsvc reads the topic's metadata twice. Let the lagging replica catch up between the two reads.
			topic.Lagging = nil
			time.AfterFunc(75*time.Millisecond, func() {
				s.cluster.Report(func(l *democluster.Layout) { l.Topics = []democluster.Topic{topic} })
			})

			require.Contains(t, s.run(t, "is-whole").out, says)
		})
	}
}

func TestIgnoreBrokerFlagDoesNotHideOfflinePartitions(t *testing.T) {
	t.Parallel()

	simulate(t, func(t *testing.T, n network) {
		s := n.startStage(t, "staging")
		s.cluster.Report(func(l *democluster.Layout) {
			l.Down = []int32{2}
			l.Lagging = lastInSync
		})

		began := time.Now()
		time.AfterFunc(time.Minute, func() { assert.NoError(t, s.cluster.Change(democluster.State{})) })

		got := s.run(t, "is-whole", "--ignore-broker=2", "--wait=10m")
		require.Equal(t, exitOK, got.code, got)
		require.GreaterOrEqual(t, time.Since(began), time.Minute+defaultStableFor-time.Second)
	})
}

func TestHealthCommandWarnsThatAnUnknownBrokerIDMayBeATypo(t *testing.T) {
	t.Parallel()

	simulate(t, func(t *testing.T, n network) {
		const doubt = "Or check the id, because coordsvc sees no replicas on broker 9."
		require.Contains(t, n.startStage(t, "staging").run(t, "is-whole", "1", "2", "9").out, doubt)

		outage := n.startStage(t, "outage")
		require.Contains(t, outage.run(t, "is-whole", "1", "2", "9").out, doubt)
		require.NotContains(t, outage.run(t, "is-whole", "1", "2", "3").out, "check the id")
	})
}

func TestCrashComesBeforeWhatAnAuthorizerMayHide(t *testing.T) {
	t.Parallel()

	simulate(t, func(t *testing.T, n network) {
		layout := democluster.Scene("hidden-topic")
		layout.Crashed = []int32{3}
		s := n.startLayout(t, layout)

		for _, command := range []string{"is-whole", "ok-to-stop 2", "ok-to-stop 3"} {
			got := s.run(t, splitArgs(command)...)
			require.Equal(t, exitFailed, got.code, got)
			require.Regexp(t, `^.*could not check broker 3\.\n  - Broker 3 is refusing connections`, got.out)
			require.Contains(t, got.out, "check the log of broker 3")
			require.NotRegexp(t, "start Kafka|topics that ACLs may hide", got.out+got.err)
		}
		require.Contains(t, s.run(t, "is-whole").out, "Grant coordsvc DESCRIBE on TOPIC *", "the topic on broker 2 is still hidden")
	})
}

func TestExplainPromisesAnotherLeaderOnlyIfAReplicaCanTakeOver(t *testing.T) {
	t.Parallel()

	for says, lagging := range map[string][]int32{"another leader within 20 seconds": nil, "No other in-sync replica can take over": {1, 3}} {
		simulate(t, func(t *testing.T, n network) {
			layout := democluster.Scene("hidden-quorum") // the quorum would still hear the broker
			layout.Crashed = []int32{2}
			layout.Lagging = map[int32][]int32{43: lagging} // the partition of billing-daily
			got := n.startLayout(t, layout).run(t, "explain", "billing-daily")
			require.Contains(t, got.out, says)
			require.Equal(t, lagging == nil, strings.Contains(got.out, "20 seconds"), got.out)
		})
	}
}

func TestExplainListsOtherCausesOnlyWithoutANearMatch(t *testing.T) {
	t.Parallel()

	simulate(t, func(t *testing.T, n network) {
		s := n.startLayout(t, democluster.Layout{Brokers: 3, Groups: []string{"orders"}})
		require.Regexp(t, `Did you mean "orders"\?.*\nCheck the spelling of the group id\.\n\n`, s.run(t, "explain", "ordres").out)
		require.Contains(t, s.run(t, "explain", "warehouse").out, "may also have expired")
	})
}
