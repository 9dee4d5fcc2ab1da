package main

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/democluster"
	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
	"github.com/coordsvc/coordsvc/kafkawire"
)

func stableGroups(names ...string) (groups []kafkawire.ListedGroup) {
	for _, name := range names {
		groups = append(groups, kafkawire.ListedGroup{ID: name, Type: "classic", ProtocolType: "consumer", State: "Stable"})
	}
	return groups
}

func numbered(count int) (names []string) {
	for n := range count {
		names = append(names, fmt.Sprintf("app-%04d", n))
	}
	return names
}

// stuckGroups each have a problem that only the checks of topics and offsets reveal. See withStuckGroups.
var stuckGroups = []string{"grown", "leaderless", "first-commit"}

// withStuckGroups returns a cluster with stuckGroups, and with the given number of healthy groups.
func withStuckGroups(healthy int) democluster.Layout {
	return democluster.Layout{
		Brokers: 4, Down: []int32{4}, OddGroups: stableGroups(slices.Concat(stuckGroups, numbered(healthy))...),
		Topics: []democluster.Topic{
			democluster.Orders, {Name: "grown", Partitions: 16, Replicas: []int32{1}}, {Name: "leaderless", Partitions: 12, Replicas: []int32{4}},
		},
		Alter: func(_ int32, resp kafkawire.Response) {
			switch resp := resp.(type) {
			case *kafkawire.DescribeGroupsResponse:
				for _, g := range resp.Groups {
					if g.ID == "grown" || g.ID == "leaderless" {
						g.Assignment.Topics[0].Name = g.ID
					}
				}
			case *kafkawire.OffsetFetchResponse:
				if resp.GroupID == "first-commit" {
					blockPartition(resp, 1)
				}
			}
		},
	}
}

// withLastBrokerAsLeader is like withStuckGroups, but all brokers are up, and the last one leads the topic "leaderless".
func withLastBrokerAsLeader(brokers int32, healthy int) democluster.Layout {
	layout := withStuckGroups(healthy)
	layout.Brokers = brokers
	layout.Down = nil
	layout.Topics[2].Replicas = []int32{brokers}
	return layout
}

// blockPartition makes the offset of a partition pending, if the request has named that partition.
func blockPartition(resp *kafkawire.OffsetFetchResponse, partition int32) {
	for _, topic := range resp.Topics {
		for n, p := range topic.Partitions {
			if p.Partition == partition {
				topic.Partitions[n].ErrorCode = kafkawire.ErrUnstableOffsetCommit
			}
		}
	}
}

// diagnoses runs explain, and returns for each key what must not depend on the size of the call.
func (s *stage) diagnoses(t *testing.T, keys []string, flags ...string) map[string]string {
	t.Helper()
	var resp coordsvcv1.FindCoordinatorsResponse
	unmarshal(t, s.run(t, slices.Concat([]string{"explain", "-o", "json"}, flags, keys)...).out, &resp)
	byKey := map[string]string{}
	for _, result := range resp.GetResults() {
		e := result.GetExplanation()
		byKey[result.GetKey()] = fmt.Sprintf("%s, exists: %t, problem: %t", e.GetFinding(), e.GetDescription().GetExists(), e.GetDescription().GetProblem() != "")
	}
	return byKey
}

func TestKeyHasTheSameDiagnosisInACallOfAnySize(t *testing.T) {
	t.Parallel()

	crashedLeader := withLastBrokerAsLeader(30, 600)
	crashedLeader.Crashed = []int32{30}

	layouts := map[string]democluster.Layout{"stuck groups": withStuckGroups(600), "crashed leader": crashedLeader}
	names := strings.Fields(`staging catching-up scratch retired controllers resized no-quorum hidden-topic hidden-quorum prod-eu
		prod-us outage demo-outage healing empty vendor hidden crashed no-controller loading hidden-minimum redpanda old-single no-address
		one-down one-replica one-replica-down refused-quorum no-quorum-api poisoned damaged failed-disk failed-disks cut-off unheard-topic
		frozen behind stale migration zookeeper migration-frozen no-listener no-listener-hidden racks starting loading-logs no-controllers
		observer new-disk`)
	for _, scene := range testenv.Sample(names, 3) {
		layouts[scene] = democluster.Scene(scene)
	}

	for name, layout := range layouts {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			simulate(t, func(t *testing.T, n network) {
				random := rand.New(rand.NewPCG(1, uint64(len(name))))
				keys := []string{"billing-daily", "audit-trail", democluster.Names(20)[random.IntN(20)], democluster.Names(20)[random.IntN(20)]}
				others := democluster.Names(600)
				if layout.OddGroups != nil {
					keys = slices.Concat(stuckGroups, []string{"app-0001"})
					others = numbered(600)
				}
				random.Shuffle(len(others), func(a, b int) { others[a], others[b] = others[b], others[a] })

				s := n.startLayout(t, layout)
				among25 := s.diagnoses(t, slices.Concat(others[:25], keys))
				among600 := s.diagnoses(t, slices.Concat(others, keys), "--strict")
				for _, key := range keys {
					alone := s.diagnoses(t, []string{key})[key]
					require.Equal(t, alone, among25[key], "%s among 25", key)
					require.Equal(t, alone, among600[key], "%s among 600", key)
					if slices.Contains(stuckGroups, key) {
						require.Equal(t, "SERVING, exists: true, problem: true", alone, key)
					}
				}
			})
		})
	}
}

func TestStrictPassesOnlyWhatItHasChecked(t *testing.T) {
	t.Parallel()

	onOffsetsOf := func(group string, change func(*kafkawire.OffsetFetchResponse)) func(kafkawire.Response) {
		return func(resp kafkawire.Response) {
			if offsets, ok := resp.(*kafkawire.OffsetFetchResponse); ok && offsets.GroupID == group && len(offsets.Topics) > 0 {
				change(offsets)
			}
		}
	}
	hang := func(*kafkawire.OffsetFetchResponse) { time.Sleep(6 * time.Second) }
	deny := func(resp *kafkawire.OffsetFetchResponse) {
		resp.Topics[0].Partitions[0].ErrorCode = kafkawire.ErrTopicAuthorizationFailed
	}
	refuseWith := func(code kafkawire.ErrorCode) func(*kafkawire.OffsetFetchResponse) {
		return func(resp *kafkawire.OffsetFetchResponse) { resp.ErrorCode = code }
	}
	block := func(resp *kafkawire.OffsetFetchResponse) { blockPartition(resp, 0) }

	for name, c := range map[string]struct {
		alter            func(kafkawire.Response)
		code             int
		says             string
		reachesLastGroup bool
	}{
		"healthy":                {func(kafkawire.Response) {}, exitOK, `1,200 of 1,200 groups .* no known problem`, true},
		"a missing ACL":          {onOffsetsOf("app-0001", deny), exitOK, `could not check whether offsets are pending`, true},
		"a denied group":         {onOffsetsOf("app-0001", refuseWith(kafkawire.ErrGroupAuthorizationFailed)), exitOK, `could not check whether offsets are pending`, true},
		"an unsupported request": {onOffsetsOf("app-0001", refuseWith(kafkawire.ErrUnsupportedVersion)), exitOK, `could not check whether offsets are pending`, true},
		"a problem":              {onOffsetsOf("app-0001", block), exitFailed, `1 group \(needs attention\): app-0001\n`, true},
		"a call times out":       {onOffsetsOf("app-0600", hang), exitFailed, `[2-7]\d\d of 1,200 groups could not be checked in full; try again with a longer --timeout`, false},
		"the last times out":     {onOffsetsOf("app-1199", hang), exitFailed, `1 of 1,200 groups could not be checked in full`, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			simulate(t, func(t *testing.T, n network) {
				names := numbered(1200)
				var hasReached atomic.Bool
				noteLast := onOffsetsOf("app-1199", func(*kafkawire.OffsetFetchResponse) { hasReached.Store(true) })
				layout := democluster.Layout{Brokers: 3, OddGroups: stableGroups(names...), Topics: []democluster.Topic{democluster.Orders}}
				layout.Alter = func(_ int32, resp kafkawire.Response) {
					noteLast(resp)
					c.alter(resp)
				}
				s := n.serveLayout(t, layout)
				defer time.Sleep(time.Minute) // lets the brokers finish

				require.Equal(t, exitOK, s.run(t, append([]string{"explain"}, names...)...).code)
				require.False(t, hasReached.Load(), "only --strict makes further calls")

				for _, run := range []func(*testing.T, ...string) outcome{s.run, s.runViaService} {
					got := run(t, append([]string{"explain", "--strict"}, names...)...)
					require.Equal(t, c.code, got.code, got.err)
					require.Regexp(t, c.says, got.out+got.err)
					require.Equal(t, c.reachesLastGroup, hasReached.Load())
				}
			})
		})
	}
}

func TestStrictFailsIfTheTimeIsTooShortToJudgeALeaderOrTheQuorum(t *testing.T) {
	t.Parallel()

	const leader = 6
	for fact, hangs := range map[string]func(int32, kafkawire.Response) bool{
		"whether broker 6 serves the group's topics": func(node int32, _ kafkawire.Response) bool { return node == leader },
		"the controller quorum": func(_ int32, resp kafkawire.Response) bool {
			_, isQuorum := resp.(*kafkawire.DescribeQuorumResponse)
			return isQuorum
		},
	} {
		t.Run(fact, func(t *testing.T) {
			t.Parallel()
			simulate(t, func(t *testing.T, n network) {
				var hasRecovered atomic.Bool
				layout := withLastBrokerAsLeader(leader, 1)
				alter := layout.Alter
				layout.Alter = func(node int32, resp kafkawire.Response) {
					if hangs(node, resp) && !hasRecovered.Load() {
						time.Sleep(30 * time.Second)
					}
					alter(node, resp)
				}
				s := n.startLayout(t, layout)
				defer time.Sleep(3 * time.Minute) // lets the brokers finish

				got := s.run(t, "explain", "--strict", "--timeout", "1s", "leaderless")
				require.Equal(t, exitFailed, got.code)
				require.Contains(t, got.err, "--timeout")
				require.Contains(t, got.out, "could not check "+fact)

				hasRecovered.Store(true)
				got = s.run(t, "explain", "--strict", "--timeout", "1s", "leaderless")
				require.Equal(t, exitOK, got.code, got.out+got.err)
			})
		})
	}
}

func TestStrictFailsIfTheTimeIsTooShortToJudgeAFollower(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, n network) {
		const follower = 2 // of the partition of group "a"
		var hasRecovered atomic.Bool
		topic := democluster.Orders
		topic.Replicas = []int32{1}
		layout := democluster.Layout{Brokers: 3, Voters: []int32{1}, OddGroups: stableGroups("a"), Topics: []democluster.Topic{topic}}
		layout.Alter = func(node int32, _ kafkawire.Response) {
			if node == follower && !hasRecovered.Load() {
				time.Sleep(30 * time.Second)
			}
		}
		s := n.startLayout(t, layout)
		defer time.Sleep(3 * time.Minute) // lets the brokers finish

		got := s.run(t, "explain", "--strict", "--timeout", "1s", "a")
		require.Equal(t, exitFailed, got.code)
		require.Contains(t, got.out, "could not check whether broker 2 holds up writes")
		require.Contains(t, got.err, "--timeout")

		hasRecovered.Store(true)
		require.Equal(t, exitOK, s.run(t, "explain", "--strict", "--timeout", "1s", "a").code)
	})
}

func TestStrictWaitsForASlowLeader(t *testing.T) {
	t.Parallel()

	for _, brokers := range []int32{6, 30} { // the roll call rarely asks the last of 30 brokers
		simulate(t, func(t *testing.T, n network) {
			layout := withLastBrokerAsLeader(brokers, 1)
			alter := layout.Alter
			layout.Alter = func(node int32, resp kafkawire.Response) {
				if node == brokers {
					time.Sleep(1200 * time.Millisecond)
				}
				if described, ok := resp.(*kafkawire.DescribeGroupsResponse); ok {
					for i, g := range described.Groups {
						if g.ID == "first-commit" {
							described.Groups[i].ErrorCode = kafkawire.ErrCoordinatorLoadInProgress
						}
					}
				}
				alter(node, resp)
			}
			s := n.startLayout(t, layout)
			defer time.Sleep(time.Minute) // lets the brokers finish

			got := s.run(t, "explain", "--strict", "--timeout", "30s", "leaderless")
			require.Equal(t, exitOK, got.code, got.out+got.err)

			got = s.run(t, "explain", "--timeout", "30s", "leaderless", "first-commit") // a finding makes explain ask all brokers
			require.Contains(t, got.out, "loading")
			require.NotContains(t, got.out, "no working leader")
			require.NotContains(t, got.out, "serves the group's topics")
		})
	}
}

func TestStrictKeepsItsResultsIfALaterCallFailsOrIsCutShort(t *testing.T) {
	resultsFor := func(keys []string, retry string) *coordsvcv1.FindCoordinatorsResponse {
		resp := new(coordsvcv1.FindCoordinatorsResponse)
		for _, key := range keys {
			e := &coordsvcv1.Explanation{Finding: "SERVING", Gaps: []*coordsvcv1.Gap{{Retry: &retry}}}
			resp.Results = append(resp.Results, &coordsvcv1.CoordinatorResult{Key: key, Explanation: e})
		}
		return resp
	}
	all := resultsFor(numbered(1200), retryFewerKeys)
	all.GetResults()[0].Explanation.Advice = "Restart a member."

	calls := 0
	err := finishChecks(all, func(keys []string) (*coordsvcv1.FindCoordinatorsResponse, error) {
		calls++
		if calls > 1 {
			return nil, status.Error(codes.Unavailable, "the service is busy")
		}
		resp := resultsFor(keys, "")
		resp.GetResults()[0].Explanation.Gaps[0].Retry = new(retryLater)
		return resp, nil
	}, new(strings.Builder))

	require.Equal(t, 2, calls)
	require.Equal(t, "Restart a member.", all.GetResults()[0].GetExplanation().GetAdvice())
	require.EqualError(t, uncheckedFailure(coordsvcv1.KeyType_GROUP, all.GetResults(), err),
		"701 of 1,200 groups could not be checked in full, because a call failed (the service is busy); try again")
}
