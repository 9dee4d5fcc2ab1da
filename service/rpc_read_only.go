package service

import (
	"context"
	"errors"
	"time"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// findTopic prepares a read-only lookup. If the internal topic for the keys is missing, a
// broker that gets a lookup creates it. So findTopic then returns the results of all keys,
// and the caller must not send a lookup. It returns nil if the topic exists.
func (s *CoordinatorService) findTopic(ctx context.Context, deadline time.Time, t kafkawire.KeyType, keys []string) ([]Result, error) {
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	exists, err := s.inspector.TopicExists(ctx, t, keys[0])
	missing := failure(ReasonTopicMissing, "")
	switch {
	case errors.Is(err, kafkawire.ErrKeyType):
		missing = failure(ReasonUnsupportedKeyType, "")
	case err != nil:
		return nil, inspectionFailure(err)
	case exists:
		return nil, nil
	}
	results := make([]Result, len(keys))
	for i, key := range keys {
		results[i] = Result{Key: key, Err: missing}
	}
	s.finder.answered(t, results)
	return results, nil
}
