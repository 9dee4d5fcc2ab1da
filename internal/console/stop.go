package console

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"google.golang.org/grpc/status"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/english"
)

// stopScreen shows whether brokers may stop, and what happens to their keys.
type stopScreen struct {
	Boxes []checkbox
	Racks []link

	req coordsvcv1.OkToStopRequest
}

type checkbox struct {
	Node          int32
	Host          string
	Checked, Down bool
}

type stopEffects struct {
	Flow    *flow
	AtRisk  []keyAtRisk
	AllKeys []link
	Moves   bool
}

type keyAtRisk struct {
	keyRow
	Fate mark
}

// checkboxes returns one for each broker.
func (p *page) checkboxes(checked []int32) (boxes []checkbox) {
	var down []int32
	if !p.unreachable() { // else coordsvc has lost all brokers, and the form must stay usable
		down = recentlyDeparted(p.brokers)
	}
	for _, node := range p.nodes(slices.Concat(checked, down)...) {
		boxes = append(boxes, checkbox{node, p.broker(node).GetHost(), slices.Contains(checked, node), slices.Contains(down, node)})
	}
	return boxes
}

func (s *stopScreen) read(p *page) error {
	err := p.fill(&s.req)
	s.req.NodeIds = distinct(s.req.GetNodeIds())
	s.Boxes, p.Form = p.checkboxes(s.req.GetNodeIds()), s
	if len(s.req.GetNodeIds()) > 0 {
		p.Summary = "Stop " + nameBrokers(s.req.GetNodeIds())
	}
	racks := map[string][]int32{}
	for _, node := range p.nodes() {
		if b := p.broker(node); b.GetRack() != "" {
			racks[b.GetRack()] = append(racks[b.GetRack()], node)
		}
	}
	if len(racks) > 1 && len(racks) < len(p.nodes()) {
		for _, rack := range slices.Sorted(maps.Keys(racks)) {
			s.Racks = append(s.Racks, link{rack, p.Link("ok-to-stop", "nodeIds", racks[rack])})
		}
	}
	return err
}

func (s *stopScreen) answer(ctx context.Context, p *page) (*answer, error) {
	nodes := s.req.GetNodeIds()
	if len(nodes) == 0 {
		return p.invite("May these brokers stop?", "Choose the brokers that will stop at the same time.")
	}
	resp, err := p.api.OkToStop(ctx, &s.req)
	a := &answer{
		Headline: say(" to stop " + nameBrokers(nodes)),
		Copies:   &copies{"ok-to-stop", p.command("ok-to-stop", decimals(nodes)), p.curl("/v1/brokers:okToStop", p.query("nodeIds", nodes)), resp},
	}
	if topicMissing(err) {
		a.Tone, a.Verdict, a.Cause = good, "SAFE", "The cluster has no internal topic yet, so no broker coordinates a key."
		a.Stop = new(stopEffects)
		return a, nil
	}
	if violations(err) != nil && s.stopsAll(ctx, p) { // the API refuses this question, but the answer is clear
		a.Tone, a.Verdict, a.Cause = bad, "NOT SAFE", "No broker would remain, so no key would have a coordinator."
		a.Links = []link{{"All groups", p.Link("keys")}, {"All brokers", p.Link("brokers")}}
		return a, nil
	}
	if err != nil {
		return nil, withHeadline(err, english.Capitalized(nameBrokers(nodes))+" cannot be stopped")
	}
	all := partitions(resp.GetPartitions())
	s.setVerdict(p, a, resp)
	a.Stop = &stopEffects{Flow: newFlow(p, nodes, all, resp.GetNotSeen()), Moves: all.withFate(coordsvcv1.Fate_MOVES) != nil}
	notSeen := a.Stop.addKeysAtRisk(ctx, p, all.withFate(coordsvcv1.Fate_NO_COORDINATOR, coordsvcv1.Fate_COMMITS_FAIL))
	a.Notices = p.notSeen(slices.Concat(resp.GetNotSeen(), notSeen))
	return a, nil
}

// stopsAll reports whether the question names every running broker.
func (s *stopScreen) stopsAll(ctx context.Context, p *page) bool {
	resp, err := p.api.ListPartitions(ctx, &coordsvcv1.ListPartitionsRequest{Cluster: p.Cluster.GetName()})
	return err == nil && !slices.ContainsFunc(resp.GetBrokers(), func(b *coordsvcv1.RunningBroker) bool {
		return !slices.Contains(s.req.GetNodeIds(), b.GetNodeId())
	})
}

func (s *stopScreen) setVerdict(p *page, a *answer, resp *coordsvcv1.OkToStopResponse) {
	nodes, all := s.req.GetNodeIds(), partitions(resp.GetPartitions())
	wait := p.command("ok-to-stop", decimals(nodes), "--wait", "10m")
	a.Cause, a.Fix = effect(all), adviceBox(resp.GetAdvice())
	switch resp.GetVerdict() {
	case coordsvcv1.OkToStopResponse_SAFE:
		them := english.Form(len(nodes), "it", "them")
		a.Tone, a.Verdict = good, "SAFE"
		a.Fix = &fix{Title: "Stop " + them + " now", Command: wait,
			Text: english.Form(len(nodes), "Its", "Their") + " partitions are in sync, and no coordinator is loading. In a script, run this before you stop " + them + ":"}
		return
	case coordsvcv1.OkToStopResponse_WAIT:
		a.Tone, a.Verdict = warn, "SAFE, BUT WAIT"
	case coordsvcv1.OkToStopResponse_NOT_SAFE:
		a.Tone, a.Verdict = bad, "NOT SAFE"
		if len(all.collect(lagging)) == 0 { // waiting does not help
			return
		}
	default:
		a.Tone, a.Verdict, a.Headline = warn, "UNKNOWN", say(" whether "+nameBrokers(nodes)+" may stop")
		a.Cause, a.Fix = "The verdict depends on facts that coordsvc could not see.", nil
		return
	}
	a.Fix.Command = wait
	a.Fix.Text += " This command waits up to 10 minutes. It exits with 0 when it is safe to stop " + nameBrokers(nodes) + ":"
}

// effect says what the stop does to the keys.
func effect(all partitions) string {
	var losses []string
	lost := all.withFate(coordsvcv1.Fate_NO_COORDINATOR)
	if before := lost.where(leaderless); before != nil {
		losses = append(losses, before.contents()+" already "+english.Form(len(before), "has", "have")+" no coordinator.")
	}
	if lost = slices.DeleteFunc(lost, leaderless); len(lost) > 0 {
		losses = append(losses, lost.contents()+" would lose "+english.Form(cmp.Or(lost.keys(), len(lost)), "its", "their")+" coordinator.")
	}
	if failing := all.withFate(coordsvcv1.Fate_COMMITS_FAIL); failing != nil {
		losses = append(losses, failing.contents()+" could not commit.")
	}
	if losses != nil {
		return strings.Join(losses, " ")
	}
	if moving := all.withFate(coordsvcv1.Fate_MOVES); moving != nil {
		return moving.contents() + " will move to " + nameBrokers(nextLeaders(moving)) + " and keep working."
	}
	return "No coordinator changes."
}

func nextLeaders(moving partitions) []int32 {
	return moving.collect(func(p *partition) []int32 { return []int32{p.GetNextLeader()} })
}

const shownAtRisk = 8

// addKeysAtRisk adds the first groups in the partitions, active ones first.
func (e *stopEffects) addKeysAtRisk(ctx context.Context, p *page, atRisk partitions) (notSeen []string) {
	for _, kind := range listedKinds {
		if n := atRisk.of(kind).keys(); n > 0 {
			e.AllKeys = append(e.AllKeys, link{english.Form(n, "The ", "All ") + kind.count(n), p.keysLink(kind, atRisk)})
		}
	}
	if atRisk = atRisk.of(groups); atRisk.keys() == 0 {
		return nil
	}
	list, err := p.api.ListKeys(ctx, &coordsvcv1.ListKeysRequest{Cluster: p.Cluster.GetName(), Partitions: atRisk.indexes(), PageSize: largestPage})
	if err != nil {
		return []string{"the names of the groups at risk: " + status.Convert(err).Message()}
	}
	lost := atRisk.withFate(coordsvcv1.Fate_NO_COORDINATOR).indexes()
	for _, key := range list.GetKeys() {
		row := keyAtRisk{newKeyRow(p, groups, key), mark{warn, "Cannot commit"}}
		if slices.Contains(lost, key.GetPartition()) {
			row.Fate = mark{bad, "Loses its coordinator"}
		}
		e.AtRisk = append(e.AtRisk, row)
	}
	idle := map[string]int{"Empty": 1, "Dead": 2}
	slices.SortStableFunc(e.AtRisk, func(a, b keyAtRisk) int {
		return cmp.Or(idle[a.State]-idle[b.State], severity[b.Fate.Tone]-severity[a.Fate.Tone])
	})
	e.AtRisk = e.AtRisk[:min(len(e.AtRisk), shownAtRisk)]
	return list.GetNotSeen()
}
