package service

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// FindCoordinators implements the RPC of that name.
func (s *CoordinatorService) FindCoordinators(ctx context.Context, req *coordsvcv1.FindCoordinatorsRequest) (*coordsvcv1.FindCoordinatorsResponse, error) {
	keyType, err := s.check(req.GetKeyType(), req.GetTimeout(), "keys", req.GetKeys())
	if err != nil {
		return nil, err
	}
	if req.GetExplain() {
		return s.explain(ctx, keyType, req.GetKeys(), req.GetTimeout())
	}
	results, err := s.find(ctx, keyType, req.GetKeys(), req)
	if err != nil {
		return nil, err
	}
	if err := wholeFailure(results); err != nil {
		return nil, err
	}
	resp := toProto(keyType, results)
	resp.Warning = s.warning(results)
	s.warnOfLostCoordinators(resp.Results)
	return resp, nil
}

// GetCoordinator implements the RPC of that name.
func (s *CoordinatorService) GetCoordinator(ctx context.Context, req *coordsvcv1.GetCoordinatorRequest) (*coordsvcv1.GetCoordinatorResponse, error) {
	keyType, err := s.check(req.GetKeyType(), req.GetTimeout(), "key", []string{req.GetKey()})
	if err != nil {
		return nil, err
	}
	if req.GetExplain() {
		explained, err := s.explain(ctx, keyType, []string{req.GetKey()}, req.GetTimeout())
		if err != nil {
			return nil, err
		}
		return &coordsvcv1.GetCoordinatorResponse{Result: explained.GetResults()[0], Warning: explained.Warning}, nil
	}
	results, err := s.find(ctx, keyType, []string{req.GetKey()}, req)
	if err != nil {
		return nil, err
	}
	if results[0].Err != nil {
		return nil, keyFailure(keyType, &results[0])
	}
	row := &coordsvcv1.CoordinatorResult{}
	translate(row, &explainer{keyType: keyType}, &results[0], coordinators{})
	s.warnOfLostCoordinators([]*coordsvcv1.CoordinatorResult{row})
	return &coordsvcv1.GetCoordinatorResponse{Result: row, Warning: s.warning(results)}, nil
}

// check refuses what no broker should be asked. The status names each bad field.
func (s *CoordinatorService) check(t coordsvcv1.KeyType, timeout *durationpb.Duration, field string, keys []string) (kafkawire.KeyType, error) {
	var bad violations
	keyType, ok := bad.checkKeyType(t)
	bad.checkTimeout(timeout)
	switch {
	case len(keys) == 0:
		bad.add(field, "has no key; name at least one")
	case len(keys) > s.limits.MaxKeys:
		bad.add(field, fmt.Sprintf("%d keys exceed the limit of %d per call (lookup.max-keys); split the call", len(keys), s.limits.MaxKeys))
	case ok:
		for i, key := range keys {
			if err := CheckKey(keyType, key); err != nil {
				name := field
				if field == "keys" {
					name = fmt.Sprintf("keys[%d]", i)
				}
				description := err.Error()
				if bad.count > 0 { // the first one has the hint
					description = strings.TrimSuffix(description, shareKeyHint)
				}
				bad.add(name, description)
			}
		}
	}
	return keyType, bad.status()
}

// lookupOptions are the fields that the requests of all lookups have.
type lookupOptions interface {
	GetTimeout() *durationpb.Duration
	GetReadOnly() bool
}

// find returns a result for each key.
func (s *CoordinatorService) find(ctx context.Context, t kafkawire.KeyType, keys []string, options lookupOptions) ([]Result, error) {
	began := time.Now()
	deadline := began.Add(s.timeout(ctx, options.GetTimeout()))
	prepare := s.checkCreation
	if options.GetReadOnly() || s.limits.ReadOnly {
		prepare = s.findTopic
	}
	if results, err := prepare(ctx, deadline, t, keys); results != nil || err != nil {
		s.adviseIAM(t, results)
		return results, err
	}
	results, err := s.finder.Find(timeLimit{ctx, deadline}, t, keys)
	switch {
	case errors.Is(err, ErrTooManyWaiting):
		return nil, tooManyWaiting(s.finder.cfg.MaxWaitingKeys)
	case errors.Is(err, ErrFinderClosed):
		return nil, statusOf(failure(ReasonShuttingDown, ""))
	case err != nil: // the caller left
		return nil, cancelled(err)
	}
	if results[0].AnsweredBy != "" && !s.lookedUp.Load() && !s.lookedUp.Swap(true) {
		s.awaitBootstrap(ctx, time.Since(began), deadline)
	}
	if s.cutOffSource(results) != "" { // the pool now prefers the other brokers
		if again, err := s.finder.Find(timeLimit{ctx, deadline}, t, keys); err == nil && wholeFailure(again) == nil {
			results = again
		}
	}
	s.adviseIAM(t, results)
	return results, nil
}

// awaitBootstrap lets the first lookup, which may be the only one of a command, notice a mixed bootstrap
// list or a broker that is cut off. The other addresses need about as long as the lookup took. A silent one must not add much more.
func (s *CoordinatorService) awaitBootstrap(ctx context.Context, took time.Duration, deadline time.Time) {
	const minWait, maxCompare = 100 * time.Millisecond, time.Second
	ctx, cancel := context.WithTimeout(ctx, min(max(maxCompare, took), time.Until(deadline)))
	defer cancel()
	soon, cancelSoon := context.WithTimeout(ctx, max(minWait, took))
	defer cancelSoon()
	s.cluster.CheckBootstrap(soon)
	s.cluster.CheckBrokerLists(ctx) // waits only for addresses that have responded
}

// toProto translates results. Long answers are the rule, so the rows are made in one
// allocation, and those of one coordinator share its message: nobody writes to it.
func toProto(t kafkawire.KeyType, results []Result) *coordsvcv1.FindCoordinatorsResponse {
	rows := make([]coordsvcv1.CoordinatorResult, len(results))
	found, words := coordinators{}, explainer{keyType: t}
	resp := &coordsvcv1.FindCoordinatorsResponse{Results: make([]*coordsvcv1.CoordinatorResult, len(results))}
	for i := range results {
		if results[i].Err != nil {
			resp.Failed++
		}
		translate(&rows[i], &words, &results[i], found)
		resp.Results[i] = &rows[i]
	}
	return resp
}

func translate(row *coordsvcv1.CoordinatorResult, words *explainer, r *Result, found coordinators) {
	row.Key, row.ApiVersion, row.AnsweredBy = r.Key, int32(r.APIVersion), r.AnsweredBy
	if r.Err != nil {
		row.Outcome = &coordsvcv1.CoordinatorResult_Error{Error: errorToProto(r, words.message(r))}
	} else {
		row.Outcome = found.of(r.Coordinator)
	}
}

// coordinators are those of an answer, by node.
type coordinators map[int32]*coordsvcv1.CoordinatorResult_Coordinator

func (known coordinators) of(c Coordinator) *coordsvcv1.CoordinatorResult_Coordinator {
	k, ok := known[c.NodeID]
	if ok && k.Coordinator.GetHost() == c.Host && k.Coordinator.GetPort() == c.Port {
		return k
	}
	k = &coordsvcv1.CoordinatorResult_Coordinator{Coordinator: &coordsvcv1.Coordinator{NodeId: c.NodeID, Host: c.Host, Port: c.Port}}
	known[c.NodeID] = k
	return k
}

func errorToProto(r *Result, message string) *coordsvcv1.LookupError {
	return &coordsvcv1.LookupError{
		Reason:    string(r.Err.Reason),
		KafkaCode: int32(r.Err.Code),
		Message:   message,
		Retriable: r.Err.Retriable,
	}
}
