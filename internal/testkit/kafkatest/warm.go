package kafkatest

import (
	"context"
	"fmt"
	"slices"
	"time"
)

// warmKeys is how many keys Warm looks up. They cover all 50 partitions of an internal topic with a probability of
// about 99.8%.
const warmKeys = 500

// Warm makes Kafka create the internal topics for the given key types, and waits until all brokers return the same
// coordinators for many keys. All brokers must be running. Without keyTypes, it uses every type that the cluster's
// oldest Kafka version supports.
func (c *Cluster) Warm(ctx context.Context, keyTypes ...int8) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	if len(keyTypes) == 0 {
		keyTypes = c.oldest.keyTypes()
	}
	for _, keyType := range keyTypes {
		if err := c.warm(ctx, keyType); err != nil {
			return fmt.Errorf("warm up key type %d on %v: %w", keyType, c.Bootstrap(), err)
		}
	}
	return nil
}

func (c *Cluster) warm(ctx context.Context, keyType int8) error {
	for {
		err := c.tryWarm(keyType)
		if err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%w: %w", ctx.Err(), err)
		case <-time.After(100 * time.Millisecond):
		}
	}
}

func (c *Cluster) tryWarm(keyType int8) error {
	var first []RawCoordinator
	for _, b := range c.brokers {
		// Start with a single key, which makes the broker create the internal topic. More keys would only queue up
		// behind it.
		if _, err := b.findAll(keyType, WellFormedKeys(keyType, "warm", 1)); err != nil {
			return err
		}
		answers, err := b.findAll(keyType, WellFormedKeys(keyType, "warm", warmKeys))
		if err != nil {
			return err
		}
		if first == nil {
			first = answers
		}
		if !slices.Equal(first, answers) {
			return fmt.Errorf("%s and %s answer differently", c.brokers[0].Addr(), b.Addr())
		}
	}
	return nil
}

// findAll calls RawFindAll on the broker, and returns an error if any key has no coordinator.
func (b *Broker) findAll(keyType int8, keys []string) ([]RawCoordinator, error) {
	b.mu.Lock()
	version := b.release.findCoordinator()
	b.mu.Unlock()
	answers, err := RawFindAll(context.Background(), b.Addr(), version, keyType, keys)
	if err != nil {
		return nil, err
	}
	for i, a := range answers {
		if a.Code != 0 {
			return nil, fmt.Errorf("%s answers %q with code %d", b.Addr(), keys[i], a.Code)
		}
	}
	return answers, nil
}

// WellFormedKeys returns n distinct keys that start with prefix and are valid for the key type. A share key has the
// form groupId:topicId:partition.
func WellFormedKeys(keyType int8, prefix string, n int) []string {
	keys := make([]string, n)
	for i := range keys {
		keys[i] = fmt.Sprintf("%s-%d", prefix, i)
		if keyType == 2 {
			keys[i] += ":nT3i4OXyR0mr0my1RZx9pQ:0"
		}
	}
	return keys
}
