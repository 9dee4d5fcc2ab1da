package service

import (
	"context"
	"errors"
	"time"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/english"
	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/service/internal/inspect"
)

// explain implements FindCoordinators for a request with explain.
func (s *CoordinatorService) explain(ctx context.Context, t kafkawire.KeyType, req *coordsvcv1.FindCoordinatorsRequest) (*coordsvcv1.FindCoordinatorsResponse, error) {
	ctx, cancel := context.WithDeadline(ctx, time.Now().Add(s.timeout(ctx, req.GetTimeout())))
	defer cancel()
	all, err := s.inspector.Explain(ctx, t, req.GetKeys(), s.finder.findOnce)
	if errors.Is(err, kafkawire.ErrKeyType) {
		return nil, statusOf(failure(ReasonUnsupportedKeyType, ""))
	}
	if err != nil {
		return nil, inspectionFailure(err)
	}
	results := make([]Result, len(all))
	for i, key := range req.GetKeys() {
		results[i] = explainedResult(key, &all[i])
	}
	s.finder.answered(t, results)
	resp := toProto(t, results)
	for i, key := range req.GetKeys() {
		resp.Results[i].Explanation = explanationToProto(t, key, &all[i])
	}
	return resp, nil
}

func explainedResult(key string, e *inspect.Explanation) Result {
	r := Result{Key: key}
	switch {
	case e.Found == nil && e.Finding == inspect.BrokerStarting:
		r.Err = &LookupError{Contract: ContractOfCode(kafkawire.ErrCoordinatorNotAvailable)}
	case e.Found == nil:
		r.Err = failure(ReasonTopicMissing, "")
	case !errors.As(e.Found.Err, &r.Err):
		r.Coordinator = Coordinator{Host: e.Found.Host, NodeID: e.Found.NodeID, Port: e.Found.Port}
	}
	if e.Found != nil {
		r.APIVersion, r.AnsweredBy = e.Found.Version, e.Found.Addr
	}
	return r
}

func explanationToProto(t kafkawire.KeyType, key string, e *inspect.Explanation) *coordsvcv1.Explanation {
	m := &coordsvcv1.Explanation{Finding: string(e.Finding), Cause: cause(t, e)}
	m.Message, m.Advice = words(t, nameKey(t, key), e)
	if e.Finding == inspect.NotAllowed {
		m.Advice, m.Command = missingACL(t, key, e)
	}
	m.Message = english.Capitalized(m.Message)
	if p := e.Partition; p != nil {
		next, fate := p.IfStopped([]int32{p.Leader}, e.Topic.MinInSync)
		m.Partition = partitionToProto(e.Topic, p, next, fate, 0)
	}
	return m
}
