package service

import (
	"context"
	"errors"
	"time"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/service/internal/inspect"
)

// findTopic prepares a read-only lookup. If the internal topic for the keys is missing, a
// broker that gets a lookup creates it. So findTopic then returns the results of all keys,
// and the caller must not send a lookup. It returns nil if the topic exists.
func (s *CoordinatorService) findTopic(ctx context.Context, deadline time.Time, t kafkawire.KeyType, keys []string) ([]Result, error) {
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	absence, err := s.inspector.TopicAbsent(ctx, t, keys)
	var all *LookupError
	switch {
	case errors.Is(err, kafkawire.ErrKeyType):
		all = failure(ReasonUnsupportedKeyType, "")
	case err != nil:
		return nil, inspectionFailure(err)
	case absence == nil:
		return nil, nil
	default:
		all = s.topicAbsent(absence.Hidden)
	}
	results := make([]Result, len(keys))
	for i, key := range keys {
		results[i] = Result{Key: key, Err: all}
		if err == nil && absence.Denied[key] != kafkawire.ErrNone {
			results[i].Err = &LookupError{Contract: ContractOfCode(absence.Denied[key])}
		}
	}
	s.finder.answered(t, results)
	return results, nil
}

// checkCreation prepares any other lookup. If the lookup would wait for ZooKeeper to create its internal topic,
// checkCreation returns the results of all keys, and the caller must not send it. Otherwise it returns nil.
func (s *CoordinatorService) checkCreation(ctx context.Context, deadline time.Time, t kafkawire.KeyType, keys []string) ([]Result, error) {
	if !s.inspector.MayCreateTopic(t) {
		return nil, nil
	}
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	err := s.inspector.CheckCreation(ctx, t, keys, s.finder.findOnce)
	switch {
	case err == nil:
		return nil, nil
	case errors.Is(ctx.Err(), context.Canceled):
		return nil, cancelled(ctx.Err())
	}
	all := &LookupError{Contract: ContractOfCode(kafkawire.ErrCoordinatorNotAvailable)}
	all.Happened, all.Do = "coordsvc has not found %[1]s, and Kafka did not create it in time", "check ZooKeeper"
	all.Detail = err.Error()
	results := make([]Result, len(keys))
	for i, key := range keys {
		results[i] = Result{Key: key, Err: all}
	}
	s.finder.answered(t, results)
	return results, nil
}

// topicAbsent returns the error of a key that coordsvc must not look up. It advises a permission only
// if one may hide the topic.
func (s *CoordinatorService) topicAbsent(hidden bool) *LookupError {
	e := failure(ReasonTopicMissing, "")
	if !hidden {
		e.Happened = "a read-only lookup does not create %[1]s, which does not exist yet"
	}
	e.Do = "let a Kafka client use a key of this type first, or repeat the lookup without read-only"
	if hidden {
		e.Do += "; if the topic exists, grant coordsvc " + inspect.ACL{Operation: "DESCRIBE", ResourceType: "TOPIC", ResourceName: "%[1]s"}.Permission(s.login.IAM)
	}
	return e
}
