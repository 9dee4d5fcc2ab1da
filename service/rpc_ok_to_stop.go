package service

import (
	"context"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/text/english"
	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/service/internal/inspect"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
	"github.com/coordsvc/coordsvc/service/internal/verdict"
)

// OkToStop implements the RPC of that name. The rules are in service/internal/verdict.
func (s *CoordinatorService) OkToStop(ctx context.Context, req *coordsvcv1.OkToStopRequest) (*coordsvcv1.OkToStopResponse, error) {
	var bad violations
	options := s.verdictOptions(ctx, req, &bad)
	ids, hosts, racks := limited(&bad, "node_ids", req.GetNodeIds()), bad.checkNames("hosts", req.GetHosts()), limited(&bad, "racks", req.GetRacks())
	if bad.count == 0 && len(ids)+len(hosts)+len(racks) == 0 {
		bad.add("node_ids", "is empty; name at least one broker, host or rack")
	}
	if err := bad.status(); err != nil {
		return nil, err
	}
	timeout := s.timeout(ctx, req.GetTimeout())
	interrupted := interruption(ctx, timeout)
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	facts, err := s.inspector.Facts(ctx)
	if err != nil {
		return nil, inspectionFailure(err)
	}
	nodes, err := s.stoppingNodes(ctx, facts, ids, hosts, racks)
	brokers := partitions.NodesOf(nodes).Where(facts.IsBroker)
	switch {
	case facts.Mixed != nil: // the names may be right for the other cluster
		nodes, brokers = ids, nil
	case err != nil:
		return nil, err
	}
	s.inspector.Complete(ctx, facts, brokers, verdict.LeadersOfChanged(brokers), s.finder.findOnce)
	options.ByRack = len(racks) > 0
	judge, err := verdict.NewJudge(facts, options, interrupted)
	if err != nil {
		return nil, err
	}
	r := judge.Stop(nodes)
	resp := s.adviser().reportToProto(r, facts)
	resp.Warnings = append(resp.Warnings, outOfTime(ctx, r)...)
	return resp, nil
}

// stoppingNodes returns the nodes that a request names, sorted. The error is a status.
func (s *CoordinatorService) stoppingNodes(ctx context.Context, facts *inspect.Facts, ids []int32, hosts, racks []string) ([]int32, error) {
	nodes, err := findNodes(facts, ids, hosts, racks)
	allListed := err == nil && len(without(nodes, facts.Brokers)) == 0
	if allListed && len(without(facts.Brokers, nodes)) > 0 {
		return nodes, nil
	}
	// Only the replicas of all topics tell a controller from a broker that is down or lacks our listener.
	if err := s.inspector.ReadHosts(ctx, facts); err != nil {
		return nil, inspectionFailure(err)
	}
	s.inspector.VisitMissing(ctx, facts.View)
	nodes, err = findNodes(facts, ids, hosts, racks)
	if err != nil || len(without(facts.Brokers, nodes)) > 0 {
		s.inspector.CheckObservers(ctx, facts, nodes)
		return nodes, err
	}
	bad := violations{cause: verdict.NoBrokerRemains, retriable: facts.MayReturn()}
	advice := "Keep at least one broker running"
	if bad.retriable {
		advice += ", or wait until another broker is back"
	}
	bad.add("node_ids", fmt.Sprintf("no broker would remain after stopping %s. %s", english.Brokers(facts.Brokers), advice))
	return nil, bad.status()
}

func without(nodes, others []int32) []int32 {
	return partitions.NodesOf(nodes).Without(others)
}

// findNodes returns the status for the first wrong name, if there is one.
func findNodes(facts *inspect.Facts, ids []int32, hosts, racks []string) ([]int32, error) {
	wrong := func(field string, err error) ([]int32, error) {
		var bad violations
		bad.add(field, err.Error())
		return nil, bad.status()
	}
	nodes := slices.Clone(ids)
	for _, node := range ids {
		if err := facts.CheckNode(node); err != nil {
			return wrong("node_ids", err)
		}
	}
	for _, host := range hosts {
		node, err := facts.NodeAt(host)
		if err != nil {
			return wrong("hosts", err)
		}
		nodes = append(nodes, node)
	}
	for _, rack := range racks {
		brokers, err := facts.BrokersOf(rack)
		if err != nil {
			return wrong("racks", err)
		}
		nodes = append(nodes, brokers...)
	}
	slices.Sort(nodes)
	return slices.Compact(nodes), nil
}

func (a *adviser) reportToProto(r *verdict.Report, facts *inspect.Facts) *coordsvcv1.OkToStopResponse {
	resp := &coordsvcv1.OkToStopResponse{
		NodeIds: r.Nodes, Controllers: r.Controllers, Cluster: r.Cluster, ClusterId: facts.ClusterID,
		Verdict: verdicts[r.Verdict], Reasons: reasonsToProto(r.Reasons), Message: r.Message, Cause: r.Cause, Advice: r.Advice, WaitingHelps: r.WaitingHelps,
		Topics: topicsToProto(&r.Topics), Ignored: ignoredToProto(r.Ignored), Warnings: r.Warnings, Summary: summaryToProto(r.Summary()),
	}
	resp.Gaps, resp.NotSeen = a.gapsToProto(r.Gaps)
	resp.NotChecked, _ = a.gapsToProto(r.NotChecked)
	if voters := facts.Quorum.Voters; voters != nil {
		resp.Quorum = &coordsvcv1.Quorum{Voters: voters, Lagging: r.LaggingVoters()}
	}
	if active, known := facts.ActiveController(); known {
		resp.ActiveController = &active
	}
	for _, p := range r.Partitions {
		row := partitionToProto(p.Topic, &p.Partition, p.NextLeader, p.Fate)
		row.Keys, row.KeysNotCounted = p.Keys, !p.Counted
		resp.Partitions = append(resp.Partitions, row)
	}
	for _, o := range r.Outcomes {
		resp.Outcomes = append(resp.Outcomes, outcomeToProto(o))
	}
	return resp
}

func topicsToProto(t *verdict.UserTopics) *coordsvcv1.UserTopics {
	m := &coordsvcv1.UserTopics{CheckedTopics: uint32(t.Checked), CheckedPartitions: uint32(t.CheckedPartitions), AffectedTopics: uint32(t.Affected)}
	for effect := verdict.RecordsLost; effect > verdict.NoEffect; effect-- {
		if topics, count := t.Total(effect); count > 0 {
			m.Totals = append(m.Totals, &coordsvcv1.EffectTotal{Effect: coordsvcv1.Effect(effect), Topics: uint32(topics), Partitions: uint32(count)})
		}
	}
	for _, a := range t.Worst {
		row := &coordsvcv1.AffectedTopic{
			Topic: a.Name, Effect: coordsvcv1.Effect(a.Effect), Partitions: uint32(a.Partitions), WaitingHelps: a.WaitingHelps,
			ExamplePartition: a.Example.Index, Replicas: a.Example.Replicas, InSync: a.Example.InSync,
		}
		if a.Needed > 0 {
			row.RequiredInSync = proto.Int32(int32(a.Needed))
		}
		m.Worst = append(m.Worst, row)
	}
	return m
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
