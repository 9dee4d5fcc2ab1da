package verdict

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/service/internal/inspect"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// A model is a simplified cluster from which the tests compute the expected verdicts. It shares no logic with the Judge.
// Each set of nodes is a bit mask with one bit per node.
type model struct {
	running, voters, current uint
	capped                   bool
	partitions               []modelPartition // the first partition belongs to an internal topic
}

type modelPartition struct {
	replicas, inSync, adding uint
	minimum                  int
}

const modelBrokers, modelNodes = 5, 8 // nodes 0 to 4 are brokers, and nodes 5 to 7 can only be controllers

func members(set uint) (list []int32) {
	for node := range int32(modelNodes) {
		if set&(1<<node) != 0 {
			list = append(list, node)
		}
	}
	return list
}

func size(set uint) int { return len(members(set)) }

// randomSubset returns a subset that includes each member of the set with probability p.
func randomSubset(r *rand.Rand, set uint, p float64) (subset uint) {
	for _, node := range members(set) {
		if r.Float64() < p {
			subset |= 1 << node
		}
	}
	return subset
}

func randomModel(r *rand.Rand) model {
	const brokers, all = 1<<modelBrokers - 1, 1<<modelNodes - 1
	m := model{running: randomSubset(r, brokers, 0.95), voters: randomSubset(r, all, 0.6), capped: r.IntN(2) == 0}
	m.current = randomSubset(r, m.voters&(m.running|^uint(brokers)), 0.95)
	for range 1 + r.IntN(3) {
		p := modelPartition{replicas: randomSubset(r, brokers, 0.7) | 1<<r.IntN(modelBrokers), minimum: 1 + r.IntN(2)}
		p.inSync = randomSubset(r, p.replicas&m.running, 0.85)
		p.adding = randomSubset(r, p.replicas&^p.inSync, 0.3)
		m.partitions = append(m.partitions, p)
	}
	return m
}

func (m model) writable(p modelPartition) bool {
	if m.capped {
		p.minimum = min(p.minimum, size(p.replicas))
	}
	return size(p.inSync) >= p.minimum
}

// stop returns the model's verdict on stopping the given nodes. It removes them from the quorum and from each ISR, and
// checks what still works.
func (m model) stop(nodes uint) Verdict {
	verdict := Safe
	if m.voters != 0 && 2*size(m.current&^nodes) <= size(m.voters) || m.running&^nodes == 0 {
		return NotSafe
	}
	for _, before := range m.partitions {
		after := before
		after.inSync &^= nodes
		switch changed := after != before; {
		case before.replicas&nodes == 0:
		case changed && !m.writable(after):
			return NotSafe
		case !m.writable(after), changed && after.inSync|after.adding|nodes != after.replicas|nodes:
			verdict = Wait
		}
	}
	return verdict
}

func (m model) writesFail() bool {
	return slices.ContainsFunc(m.partitions, func(p modelPartition) bool { return !m.writable(p) })
}

// lags reports whether a voter or a replica is behind. A new replica doesn't count while its broker is running.
func (m model) lags() bool {
	underReplicated := func(p modelPartition) bool { return p.inSync|p.adding&m.running != p.replicas }
	return m.current != m.voters || slices.ContainsFunc(m.partitions, underReplicated)
}

func (m model) healthy() bool { return !m.writesFail() && !m.lags() }

// healed returns a copy of the cluster in which all brokers are running, and all replicas and voters have caught up.
func (m model) healed() model {
	m.running, m.current, m.partitions = 1<<modelBrokers-1, m.voters, slices.Clone(m.partitions)
	for i := range m.partitions {
		m.partitions[i].inSync, m.partitions[i].adding = m.partitions[i].replicas, 0
	}
	return m
}

func (m model) facts() *inspect.Facts {
	f := &inspect.Facts{
		View:   &inspect.View{Brokers: members(m.running), Quorum: &inspect.Quorum{Voters: members(m.voters), Lagging: members(m.voters &^ m.current)}},
		Survey: &inspect.Survey{Counts: map[kafkawire.KeyType]*inspect.Count{kafkawire.KeyTypeGroup: {}}},
		Moves:  inspect.Moves{ByTopic: map[string]map[int32]kafkawire.Reassignment{}},
	}

	reader := &partitions.Reader{Release: partitions.Release{Metadata: 10, CapsMinInSync: m.capped}}
	for i, p := range m.partitions {
		name := fmt.Sprint("topic-", i)
		described := kafkawire.MetadataPartition{
			Leader: append(members(p.inSync), kafkawire.NoNode)[0], Replicas: members(p.replicas), ISR: members(p.inSync), OfflineReplicas: members(p.replicas &^ m.running),
		}
		f.Moves.ByTopic[name] = map[int32]kafkawire.Reassignment{0: {Replicas: members(p.replicas), Adding: members(p.adding)}}
		if i == 0 {
			f.Topics = []inspect.Topic{{Name: name, MinInSync: int32(p.minimum), Partitions: []partitions.Partition{reader.Read(&described)}}}
			continue
		}
		t := inspect.NewUserTopic(&kafkawire.MetadataTopic{Name: name, Partitions: []kafkawire.MetadataPartition{described}}, reader)
		t.MinInSync = int32(p.minimum)
		f.UserTopics = append(f.UserTopics, t)
	}

	return f
}

func TestOkToStopAnswersMatchAReferenceModelOnRandomClusters(t *testing.T) {
	r := rand.New(rand.NewPCG(29, 1))
	seen := map[Verdict]int{}
	for range 20_000 {
		m := randomModel(r)
		stopping := randomSubset(r, m.running|m.voters>>modelBrokers<<modelBrokers, 0.15)
		if stopping == 0 || m.running&^stopping == 0 {
			continue
		}

		got := judgeOf(m.facts(), Options{}).Stop(members(stopping))
		seen[got.Verdict]++
		require.Equal(t, m.stop(stopping), got.Verdict, "%+v: %s", m, got.Message)
		if got.Verdict != Safe {
			require.Equal(t, m.healed().stop(stopping) == Safe, got.WaitingHelps, "%+v: %s %s", m, got.Message, got.Advice.Text)
		}

		checkSummary(t, got)
	}

	for _, verdict := range []Verdict{Safe, Wait, NotSafe} {
		require.Greater(t, seen[verdict], 1000, "the random clusters must produce each verdict often")
	}
}

func TestOneAtATimeIsAdvisedOnlyIfEachNodeMayStopInTheReferenceModel(t *testing.T) {
	r := rand.New(rand.NewPCG(29, 3))
	seen := map[bool]int{}
	for range 5_000 {
		m := randomModel(r)
		stopping := randomSubset(r, m.running|m.voters>>modelBrokers<<modelBrokers, 0.35)
		if stopping == 0 || m.running&^stopping == 0 {
			continue
		}

		got := judgeOf(m.facts(), Options{}).Stop(members(stopping))
		if got.Verdict == Safe || !got.lead().stopsTooMany() {
			continue
		}

		isBlocked := func(node int32) bool { return m.stop(1<<node) != Safe }
		eachMayStop := !slices.ContainsFunc(members(stopping), isBlocked)
		seen[eachMayStop]++
		action := got.Summary().Action.Text
		require.Equal(t, eachMayStop, strings.Contains(action, "one at a time"), "%+v: %s", m, action)
		checkSummary(t, got)
	}

	require.Greater(t, seen[true], 50)
	require.Greater(t, seen[false], 50)
}

func TestIsWholeAnswersMatchAReferenceModelOnRandomClusters(t *testing.T) {
	r := rand.New(rand.NewPCG(29, 2))
	needNewReplicas := 0
	for range 10_000 {
		random := randomModel(r)
		for _, m := range []model{random, random.healed()} {
			got := judgeOf(m.facts(), Options{}).Whole(nil, nil)
			heals := !m.healthy() && m.healed().healthy()

			require.Equal(t, m.healthy(), got.Verdict == Safe, "%+v: %s", m, got.Message)
			require.Equal(t, m.writesFail(), got.IsOutage(), "%+v: %s", m, got.Message)
			require.Equal(t, heals, got.WaitingHelps, "%+v: %s %s", m, got.Message, got.Advice.Text)
			checkSummary(t, got)

			if heals && !m.lags() {
				needNewReplicas++
			}
		}
	}

	require.Greater(t, needNewReplicas, 10, "in some clusters, the only problem must be that writes need a new replica")
}
