package service

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/english"
	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/service/internal/inspect"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// OkToStop implements the RPC of that name.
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
	report, err := s.inspector.OkToStop(ctx, req.GetNodeIds())
	var wrong *inspect.WrongBrokersError
	switch {
	case errors.As(err, &wrong):
		bad.add("node_ids", wrong.Problem)
		return nil, bad.status()
	case errors.Is(err, inspect.ErrNoTopic):
		return nil, errorStatus(failure(ReasonTopicMissing, ""), "the cluster has no internal topic yet, so no broker coordinates a key; any broker may stop", nil)
	case err != nil:
		return nil, inspectionFailure(err)
	}
	return stopReportToProto(req.GetNodeIds(), report), nil
}

func stopReportToProto(nodes []int32, r *inspect.StopReport) *coordsvcv1.OkToStopResponse {
	resp := &coordsvcv1.OkToStopResponse{Verdict: coordsvcv1.OkToStopResponse_Verdict(r.Verdict), NotSeen: r.NotSeen}
	resp.Message, resp.Advice = verdictWords(english.Brokers(nodes), r)
	if down := r.Down(); len(down) > 0 && (r.Verdict == inspect.Wait || r.Verdict == inspect.NotSafe) {
		resp.Advice = "Start " + english.Brokers(down) + ". " + resp.GetAdvice()
	}
	for i := range r.Partitions {
		p := &r.Partitions[i]
		resp.Partitions = append(resp.Partitions, partitionToProto(p.Topic, p.Partition, p.Leader, p.Fate, p.Keys))
	}
	return resp
}

// verdictWords returns the verdict on the named brokers in one sentence, and advice.
func verdictWords(brokers string, r *inspect.StopReport) (message, advice string) {
	switch r.Verdict {
	case inspect.Safe:
		message = "It is safe to stop " + brokers + "."
		if moving := sum(r, partitions.Moves); moving.partitions > 0 {
			message = fmt.Sprintf("It is safe to stop %s: %s will get another coordinator.", brokers, moving)
		}
		return message, ""
	case inspect.Wait:
		var reasons, ends []string
		if len(r.Lagging) > 0 {
			replicas := "replicas on " + english.Brokers(r.Lagging) + " are "
			reasons, ends = append(reasons, replicas+"not in sync"), append(ends, "until "+replicas+"back in sync")
		}
		if len(r.Loading) > 0 {
			loading, is, has, its := english.Brokers(r.Loading), " is", " has", "its"
			if len(r.Loading) > 1 {
				is, has, its = " are", " have", "their"
			}
			reasons, ends = append(reasons, loading+is+" still loading keys"), append(ends, "until "+loading+has+" loaded "+its+" keys")
		}
		return fmt.Sprintf("Wait before you stop %s: %s.", brokers, strings.Join(reasons, ", and ")), "Wait " + strings.Join(ends, ", and ") + "."
	case inspect.NotSafe:
		var losses []string
		if lost := sum(r, partitions.NoCoordinator); lost.partitions > 0 {
			losses = append(losses, lost.String()+" would have no coordinator")
		}
		if failing := sum(r, partitions.CommitsFail); failing.partitions > 0 {
			losses = append(losses, failing.String()+" could not commit")
		}
		return fmt.Sprintf("Not safe to stop %s: %s.", brokers, strings.Join(losses, ", and ")), notSafeAdvice(r)
	default:
		return fmt.Sprintf("coordsvc cannot tell whether it is safe to stop %s, because it could not see %s.", brokers, strings.Join(r.Undecided, "; ")),
			"Fix what not_seen names, and ask again."
	}
}

func notSafeAdvice(r *inspect.StopReport) string {
	if len(r.Lagging) > 0 {
		return "Wait until replicas on " + english.Brokers(r.Lagging) + " are back in sync."
	}
	if len(r.Stopping) > 1 {
		return "Stop fewer brokers at the same time. Waiting does not help, because all replicas are in sync."
	}
	return "Give the internal topics more replicas, or lower their min.insync.replicas. Waiting does not help, because all replicas are in sync."
}

// total counts partitions with the same fate, and the keys in them.
type total struct{ partitions, groups, transactions int }

func sum(r *inspect.StopReport, fate partitions.Fate) (t total) {
	for i := range r.Partitions {
		p := &r.Partitions[i]
		if p.Fate != fate {
			continue
		}
		t.partitions++
		if p.Topic.KeyType == kafkawire.KeyTypeTransaction {
			t.transactions += int(p.Keys)
		} else {
			t.groups += int(p.Keys)
		}
	}
	return t
}

// String returns "51 groups and 3 transactional ids in 2 partitions". It omits a number
// that is 0.
func (t total) String() string {
	var keys []string
	if t.groups > 0 {
		keys = append(keys, count(t.groups, "group"))
	}
	if t.transactions > 0 {
		keys = append(keys, count(t.transactions, "transactional id"))
	}
	if len(keys) == 0 {
		return count(t.partitions, "partition")
	}
	return strings.Join(keys, " and ") + " in " + count(t.partitions, "partition")
}

func count(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}
