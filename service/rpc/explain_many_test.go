package rpc

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/democluster"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// groupsWithOwnTopics returns one broker with stable classic groups. Each has one member, which owns two partitions of a
// topic with the group's name. The function change may be nil.
func groupsWithOwnTopics(count int, partitions int32, change func(*kafkawire.DescribedGroup)) (layout democluster.Layout, names []string) {
	layout.Brokers = 1
	for n := range count {
		name := fmt.Sprintf("g-%04d", n)
		names = append(names, name)
		layout.OddGroups = append(layout.OddGroups, kafkawire.ListedGroup{ID: name, Type: "classic", ProtocolType: "consumer", State: "Stable"})
		layout.Topics = append(layout.Topics, democluster.Topic{Name: name, Partitions: partitions, Replicas: []int32{1}})
	}
	layout.Alter = func(_ int32, resp kafkawire.Response) {
		for _, g := range groupsOf(resp) {
			g.Members = g.Members[:1]
			g.Assignment = &kafkawire.GroupAssignment{Members: []memberAssignment{{Partitions: 2}}, Topics: []kafkawire.GroupTopic{{Name: g.ID}}}
			if change != nil {
				change(g)
			}
		}
	}
	return layout, names
}

// keysWithRetry returns the keys whose explanations have a gap that can be closed in the given way.
func keysWithRetry(resp *coordsvcv1.FindCoordinatorsResponse, retry string) (keys []string) {
	for _, result := range resp.GetResults() {
		if slices.ContainsFunc(result.GetExplanation().GetGaps(), func(g *coordsvcv1.Gap) bool { return g.GetRetry() == retry }) {
			keys = append(keys, result.GetKey())
		}
	}
	return keys
}

func explainMany(t *testing.T, s *CoordinatorService, keys []string) *coordsvcv1.FindCoordinatorsResponse {
	t.Helper()
	resp, err := invoke(t.Context(), s, &coordsvcv1.FindCoordinatorsRequest{Keys: keys, Explain: true}, (*CoordinatorService).FindCoordinators)
	require.NoError(t, err)
	return resp
}

func TestExplainChecksTheTopicsOfAllGroupsInSmallRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		layout, names := groupsWithOwnTopics(1100, 3, nil)
		var mu sync.Mutex
		var mostGroups, mostTopics int
		alsoAlter(&layout, func(_ int32, resp kafkawire.Response) {
			mu.Lock()
			defer mu.Unlock()
			mostGroups = max(mostGroups, len(groupsOf(resp)))
			if m, ok := resp.(*kafkawire.MetadataResponse); ok {
				mostTopics = max(mostTopics, len(m.Topics))
			}
		})

		resp := explainMany(t, newLink(t, layout, time.Millisecond).service(t), names)
		for _, result := range resp.GetResults() {
			require.Contains(t, result.GetExplanation().GetDescription().GetProblem(), fmt.Sprintf("has 1 partition of topic %q", result.GetKey()))
		}
		require.Equal(t, names, keysWithRetry(resp, "FEWER_KEYS"))

		mu.Lock()
		defer mu.Unlock()
		require.Equal(t, 250, mostGroups)
		require.Equal(t, 1000, mostTopics)
	})
}

func TestHugeGroupCostsOnlyItsOwnCheck(t *testing.T) {
	const huge = "g-0007"
	manyMembers := func(g *kafkawire.DescribedGroup) {
		if g.ID == huge {
			g.Members = slices.Repeat(g.Members, 10_000)
			g.Assignment.Members = slices.Repeat(g.Assignment.Members, 10_000)
		}
	}
	withHugeTopic, names := groupsWithOwnTopics(30, 2, nil)
	withHugeTopic.Topics[7].Partitions = 20_000
	withManyMembers, _ := groupsWithOwnTopics(30, 2, manyMembers)

	withManyOffsets, _ := groupsWithOwnTopics(30, 2, nil)
	alsoAlter(&withManyOffsets, func(_ int32, resp kafkawire.Response) {
		if offsets, ok := resp.(*kafkawire.OffsetFetchResponse); ok && offsets.GroupID == huge && len(offsets.Topics) > 0 {
			offsets.Topics[0].Partitions = slices.Repeat(offsets.Topics[0].Partitions, 10_000)
		}
	})

	for name, layout := range map[string]democluster.Layout{"topic": withHugeTopic, "members": withManyMembers, "offsets": withManyOffsets} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newLink(t, layout, time.Millisecond).service(t)
				limitResponses(1<<20, s)
				resp := explainMany(t, s, names)
				require.Equal(t, []string{huge}, keysWithRetry(resp, "MORE_MEMORY"))
				require.Empty(t, keysWithRetry(resp, "MORE_TIME"))
			})
		})
	}
}

func TestFailedBatchCostsOnlyItsOwnGroupsTheirCheck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		layout, names := groupsWithOwnTopics(1100, 2, nil)
		alsoAlter(&layout, func(_ int32, resp kafkawire.Response) {
			if m, ok := resp.(*kafkawire.MetadataResponse); ok && len(m.Topics) == 1000 {
				time.Sleep(time.Minute)
			}
		})
		require.Equal(t, names[:1000], keysWithRetry(explainMany(t, newLink(t, layout, time.Millisecond).service(t), names), "MORE_TIME"))
	})
}

func TestSimilarNamesDependOnHowManyKeysAreAbsent(t *testing.T) {
	for absent, isSearched := range map[int]bool{20: true, 21: false} {
		synctest.Test(t, func(t *testing.T) {
			layout, names := groupsWithOwnTopics(30, 2, nil)
			layout.TransactionalIDs = []string{"writer"}
			keys := slices.Concat([]string{"g-00011", "writer"}, democluster.Names(absent-2), names)

			all := explainAll(t, newLink(t, layout, time.Millisecond).service(t), coordsvcv1.KeyType_GROUP, keys...)
			require.Equal(t, isSearched, all[0].GetDescription().GetSimilarKey() != "")
			require.Equal(t, isSearched, all[1].GetDescription().GetExistsAsOtherType())
			if !isSearched {
				require.Regexp(t, `^Explain one of the missing keys alone[^.]*\.$`, all[2].GetAdvice())
			}
		})
	}
}
