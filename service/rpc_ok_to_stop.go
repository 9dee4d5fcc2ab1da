package service

import (
	"context"
	"fmt"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/english"
	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
	"github.com/coordsvc/coordsvc/service/internal/verdict"
)

// OkToStop implements the RPC of that name. The rules are in service/internal/verdict.
func (s *CoordinatorService) OkToStop(ctx context.Context, req *coordsvcv1.OkToStopRequest) (*coordsvcv1.OkToStopResponse, error) {
	var bad violations
	bad.checkTimeout(req.GetTimeout())
	if len(req.GetNodeIds()) == 0 {
		bad.add("node_ids", "is empty; name at least one broker")
	}
	if err := bad.status(); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, s.timeout(ctx, req.GetTimeout()))
	defer cancel()
	view, err := s.inspector.View(ctx, allKeyTypes...)
	if err != nil {
		return nil, inspectionFailure(err)
	}
	if err := view.CheckRunning(req.GetNodeIds()); err != nil {
		bad.add("node_ids", err.Error())
		return nil, bad.status()
	}
	stop := verdict.NewStop(view, req.GetNodeIds())
	if stop.StopsAll() {
		bad.add("node_ids", fmt.Sprintf("no broker would remain; name fewer brokers than are running (%s)", english.And(view.Brokers)))
		bad.cause = verdict.NoBrokerRemains
		return nil, bad.status()
	}
	return reportToProto(stop.Judge(s.inspector.Survey(ctx, view, stop.LeadersOfChanged, stop.Involved()))), nil
}

var verdicts = map[verdict.Verdict]coordsvcv1.OkToStopResponse_Verdict{
	verdict.Safe:    coordsvcv1.OkToStopResponse_SAFE,
	verdict.Wait:    coordsvcv1.OkToStopResponse_WAIT,
	verdict.Unknown: coordsvcv1.OkToStopResponse_UNKNOWN,
	verdict.NotSafe: coordsvcv1.OkToStopResponse_NOT_SAFE,
}

func reportToProto(r *verdict.Report) *coordsvcv1.OkToStopResponse {
	resp := &coordsvcv1.OkToStopResponse{
		NodeIds: r.Brokers, Verdict: verdicts[r.Verdict], Reasons: reasonsToProto(r.Reasons),
		Message: r.Message, Cause: r.Cause, Advice: r.Advice, WaitingHelps: r.WaitingHelps,
	}
	resp.Gaps, resp.NotSeen = gapsToProto(r.Gaps)
	for _, p := range r.Partitions {
		resp.Partitions = append(resp.Partitions, partitionToProto(p.Topic, p.Partition, p.NextLeader, p.Fate, p.Keys))
	}
	for _, o := range r.Outcomes {
		resp.Outcomes = append(resp.Outcomes, outcomeToProto(o))
	}
	return resp
}

func reasonsToProto(reasons []verdict.Reason) (list []*coordsvcv1.StopReason) {
	for _, r := range reasons {
		list = append(list, &coordsvcv1.StopReason{
			Name: r.Name, Verdict: verdicts[r.Verdict], Message: r.Message, Advice: r.Advice, Brokers: r.Brokers, WaitingHelps: r.WaitingHelps,
		})
	}
	return list
}

func outcomeToProto(o verdict.Outcome) *coordsvcv1.StopOutcome {
	m := &coordsvcv1.StopOutcome{
		Fate: coordsvcv1.Fate(o.Fate), Cause: o.Cause,
		Groups: o.Partitions.Keys(kafkawire.KeyTypeGroup), TransactionalIds: o.Partitions.Keys(kafkawire.KeyTypeTransaction),
	}
	if o.Fate == partitions.Moves {
		m.NextLeader = &o.NextLeader
	}
	for _, p := range o.Partitions {
		m.Partitions = append(m.Partitions, fmt.Sprintf("%s-%d", p.Topic.Name, p.Index))
	}
	for _, t := range o.Partitions.NotCounted() {
		m.NotCounted = append(m.NotCounted, keyTypeToProto(t))
	}
	return m
}
