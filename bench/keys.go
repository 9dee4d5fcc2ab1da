package main

import "fmt"

// A coordinator is the result of looking up one key.
type coordinator struct {
	node int32
	host string
	port int32
}

// An oracle provides the expected coordinators, without using the code that is being measured.
type oracle interface {
	coordinators(keys []string) ([]coordinator, error)
}

// A keyset holds keys and the expected coordinator of each key.
type keyset struct {
	keys []string
	want []coordinator
}

// newKeyset generates n distinct group IDs and asks the oracle for their coordinators.
func newKeyset(n int, o oracle) (*keyset, error) {
	k := &keyset{keys: make([]string, n)}
	for i := range k.keys {
		k.keys[i] = fmt.Sprintf("consumer-group-%06d", i)
	}
	var err error
	if k.want, err = o.coordinators(k.keys); err != nil {
		return nil, fmt.Errorf("what the right answers are: %w", err)
	}
	return k, nil
}

// question returns the n keys for a caller's i-th call. If there are enough keys, each caller gets its own range, so
// that no two callers look up the same key.
func (k *keyset) question(caller, callers, i, n int) *keyset {
	own := len(k.keys) / callers
	if own < n { // too few keys, so the callers share them and start at different offsets
		start := (caller*len(k.keys)/callers + i*n) % (len(k.keys) - n + 1)
		return &keyset{k.keys[start : start+n], k.want[start : start+n]}
	}
	start := caller*own + i%(own/n)*n
	return &keyset{k.keys[start : start+n], k.want[start : start+n]}
}

// check returns an error unless key is the i-th key and got is its expected coordinator.
func (k *keyset) check(i int, key string, got coordinator) error {
	if key != k.keys[i] || got != k.want[i] {
		return fmt.Errorf("wrong answer: asked for %q, got %q at %+v, want %+v", k.keys[i], key, got, k.want[i])
	}
	return nil
}

func (k *keyset) checkLen(n int) error {
	if n != len(k.keys) {
		return fmt.Errorf("wrong answer: asked for %d keys, got %d", len(k.keys), n)
	}
	return nil
}
