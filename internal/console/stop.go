package console

import (
	"cmp"
	"context"
	"maps"
	"slices"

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
	if causeOf(err) == "NO_BROKER_REMAINS" {
		a.Tone, a.Verdict, a.Cause = bad, "NOT SAFE", "No broker would remain, so no key would have a coordinator."
		a.Links = []link{{"All groups", p.Link("keys")}, {"All brokers", p.Link("brokers")}}
		return a, nil
	}
	if err != nil {
		return nil, withHeadline(err, english.Capitalized(nameBrokers(nodes))+" cannot be stopped")
	}
	all := partitions(resp.GetPartitions())
	p.showVerdict(a, resp)
	a.Stop = &stopEffects{Flow: newFlow(p, resp), Moves: all.withFate(coordsvcv1.Fate_MOVES) != nil}
	gaps := a.Stop.addKeysAtRisk(ctx, p, all.withFate(coordsvcv1.Fate_NO_COORDINATOR, coordsvcv1.Fate_COMMITS_FAIL))
	a.Notices = append(a.Notices, p.notSeen(slices.Concat(resp.GetGaps(), gaps))...)
	return a, nil
}

// showVerdict adds the verdict with its reasons and its advice.
func (p *page) showVerdict(a *answer, resp *coordsvcv1.OkToStopResponse) {
	nodes := resp.GetNodeIds()
	wait := p.command("ok-to-stop", decimals(nodes), "--wait", "10m")
	a.Cause, a.Fix = sentence(resp.GetCause()), adviceBox(resp.GetAdvice())
	switch resp.GetVerdict() {
	case coordsvcv1.OkToStopResponse_SAFE:
		them := english.Form(len(nodes), "it", "them")
		a.Tone, a.Verdict = good, "SAFE"
		a.Fix = &fix{Title: "Stop " + them + " now", Text: "In a script, run this before you stop " + them + ":", Command: wait}
	case coordsvcv1.OkToStopResponse_WAIT:
		a.Tone, a.Verdict = warn, "SAFE, BUT WAIT"
	case coordsvcv1.OkToStopResponse_NOT_SAFE:
		a.Tone, a.Verdict = bad, "NOT SAFE"
	default:
		a.Tone, a.Verdict, a.Headline = warn, "UNKNOWN", say(" whether "+nameBrokers(nodes)+" may stop")
	}
	if resp.GetWaitingHelps() {
		a.Fix.Command = wait
		a.Fix.Text += " This command waits up to 10 minutes. It exits with 0 when it is safe to stop " + nameBrokers(nodes) + ":"
	}
	for _, reason := range resp.GetReasons() {
		if reason.GetVerdict() != resp.GetVerdict() { // the cause has the others
			a.Notices = append(a.Notices, notice{Tone: warn, Lead: "Also:", Text: reason.GetMessage() + "."})
		}
	}
}

const shownAtRisk = 8

// addKeysAtRisk adds the first groups in the partitions, active ones first.
func (e *stopEffects) addKeysAtRisk(ctx context.Context, p *page, atRisk partitions) []*coordsvcv1.Gap {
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
		return []*coordsvcv1.Gap{{Fact: "the names of the groups at risk", Cause: status.Convert(err).Message()}}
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
	return list.GetGaps()
}
