package inspect

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
)

// This file detects that an internal topic has gained partitions since the brokers started. A broker reads the partition
// count only at startup, and uses it to hash each key to a partition. After a restart it would use the new count, so it
// would look for a key's offsets or transaction state in a different partition from the one that holds them. Kafka doesn't
// report which count a broker uses, so coordsvc infers that from FindCoordinator responses (see [resizeCheck]).

// A Resize says whether the partition count of an internal topic has changed since the brokers started. If so, restarting
// a broker would make it hash the topic's keys to other partitions.
type Resize struct {
	Topic *Topic
	// Changed reports that the partition count seems to have changed. The evidence is a broker whose FindCoordinator and
	// Metadata responses disagree about who leads a key's partition. A proxy that rewrites keys can cause the same mismatch.
	Changed bool
	// NotSeen says why coordsvc could not check the partition count. It is set only if the check failed at every broker.
	NotSeen Cause
}

// Gap returns a [Gap] that tells the user that coordsvc could not check the partition count. Call it if r.NotSeen is set.
func (r Resize) Gap() Gap {
	return Gap{Kind: GapPartitionCount, Fact: "whether the number of partitions of " + r.Topic.Name + " has changed", Cause: r.NotSeen, Topic: r.Topic}
}

// resizeCheckKeys is how many made-up keys we look up at each broker to detect a changed partition count. We notice the
// change if at least one of these keys moves to another coordinator. If a quarter of all keys move, the chance of missing
// the change is 1 in 10,000.
const resizeCheckKeys = 32

// checkResizes checks each existing internal topic for a changed partition count.
func (i *Inspector) checkResizes(ctx context.Context, view *View, lookUp LookUp) []Resize {
	existing := slices.DeleteFunc(view.topics(), func(t *Topic) bool { return t.Size() == 0 })
	return each(existing, func(t *Topic) Resize { return i.checkResize(ctx, view, t, lookUp) })
}

// checkResize finds out whether any broker still uses an old partition count for the topic. A broker reads
// the count only when it starts, so brokers that started at different times may use different counts.
// checkResize therefore asks all brokers.
func (i *Inspector) checkResize(ctx context.Context, view *View, topic *Topic, lookUp LookUp) Resize {
	s := newResizeCheck(topic, lookUp)
	results := each(view.Brokers, func(node int32) error { return i.compareCoordinators(ctx, s, node) })

	r := Resize{Topic: topic, Changed: s.changed}
	if r.Changed {
		return r
	}

	if !slices.Contains(results, nil) {
		denial := slices.IndexFunc(results, func(err error) bool { return !s.causeOf(err).Failed })
		r.NotSeen = s.causeOf(results[max(denial, 0)])
		return r
	}

	for n, err := range results {
		if err != nil && s.causeOf(err).Failed {
			view.noteUnread(r.Gap(), view.Brokers[n], err)
		}
	}

	return r
}

// compareCoordinators sets s.changed if the given broker seems to use an old partition count. The sign is a key whose
// coordinator is not the leader of the key's partition. A leader change can cause the same mismatch, so
// compareCoordinators confirms a mismatch with a second lookup.
func (i *Inspector) compareCoordinators(ctx context.Context, s *resizeCheck, node int32) error {
	found, err := askNode(ctx, i.cluster, node, s.lookUpAll(&i.learned().mayProbe[s.keyType]))
	if err != nil {
		return err
	}

	s.confirmLock <- struct{}{}
	defer func() { <-s.confirmLock }()

	if s.changed || !s.disagrees(found, s.topic) {
		return nil
	}

	current, err := askNode(ctx, i.cluster, node, s.confirm)
	if err != nil {
		return err
	}

	s.changed = current.Changed
	if current.Topic.Size() > 0 { // leaders may have moved, so compare the remaining brokers with the new leaders
		s.topic = current.Topic
	}

	return nil
}

// A resizeCheck tests whether any broker still uses an old partition count for one internal topic. A key's coordinator
// should be the leader of the key's partition. A broker with an old count maps some keys to other partitions, so the check
// looks for keys that get an unexpected coordinator.
type resizeCheck struct {
	keyType kafkawire.KeyType
	// These made-up keys are spread over the partitions (see [scatteredKey]).
	keys   []string
	lookUp LookUp

	// confirmLock is a channel used as a lock, so that only one goroutine at a time calls [resizeCheck.confirm]. The
	// first goroutine stores its result in the fields below, so the others can usually skip that call.
	confirmLock chan struct{} // guards the fields below
	topic       *Topic
	changed     bool
}

func newResizeCheck(topic *Topic, lookUp LookUp) *resizeCheck {
	s := &resizeCheck{keyType: topic.KeyType, lookUp: lookUp, confirmLock: make(chan struct{}, 1), topic: topic}
	for n := range uint32(resizeCheckKeys) {
		key := scatteredKey(n)
		if s.keyType == kafkawire.KeyTypeShare {
			key += ":AAAAAAAAAAAAAAAAAAAAAQ:0"
		}
		s.keys = append(s.keys, key)
	}
	return s
}

// onlyForBrokers is the reason to show when coordsvc can't run a check because it lacks CLUSTER_ACTION. The text doesn't
// ask the user to grant that permission, because it would let coordsvc read every record. CLUSTER_ACTION is meant for
// brokers, which use it to replicate data.
var onlyForBrokers = Cause{Text: "Kafka reports this only to brokers"}

// lookUpAll returns a request that asks one broker for the coordinators of all keys in s.keys. These keys are made up, so
// ACLs may deny them. The flag "allowed" remembers whether Kafka permitted the lookup, and the request updates it. While
// the flag is false, the request tries a single key first, and sends the whole list only if Kafka permits that key.
func (s *resizeCheck) lookUpAll(allowed *atomic.Bool) request[[]Found] {
	return func(ctx context.Context, lease *pool.Lease) ([]Found, error) {
		// Kafka logs every key that an ACL denies. To avoid flooding that log, test the permission with a single key first.
		if !allowed.Load() {
			if err := orDenial(s.lookUp(ctx, lease, s.keyType, s.keys[:1])); err != nil {
				return nil, err
			}
		}

		found, err := s.lookUp(ctx, lease, s.keyType, s.keys)
		if err == nil {
			err = orDenial(found, nil)
			// Other checks read and update this flag too.
			allowed.Store(err == nil)
		}

		return found, err
	}
}

// orDenial turns the result of a lookup into an error. It returns err if that is not nil, a codeError if Kafka denied
// access to the first key, and nil otherwise.
func orDenial(found []Found, err error) error {
	if err != nil {
		return err
	}

	if code := found[0].ErrorCode; denied(code) || code == kafkawire.ErrClusterAuthorizationFailed {
		return codeError(code)
	}

	return nil
}

// causeOf converts the error of a lookup into a Cause. It sets Cause.Failed for errors that may be temporary, but not for
// an ACL denial or an error such as an unsupported request (see isFinal).
func (s *resizeCheck) causeOf(err error) Cause {
	switch {
	case errors.Is(err, codeError(kafkawire.ErrClusterAuthorizationFailed)):
		return onlyForBrokers
	case errors.As(err, new(codeError)):
		return missing(KeyACL(s.keyType, "*"))
	case isFinal(err):
		return Cause{Text: reason(err)}
	default:
		return failed(err)
	}
}

// disagrees reports whether a lookup of s.keys contradicts the topic's metadata. A key's coordinator should be the leader
// of the key's partition, and should be missing only if there is no leader. Leaders can move during a lookup, so the
// caller may pass the metadata from several moments. A result is then accepted if it matches any of them.
func (s *resizeCheck) disagrees(found []Found, topics ...*Topic) bool {
	// A broker that names no coordinator at all is probably just starting.
	if !slices.ContainsFunc(found, func(f Found) bool { return f.Err == nil }) {
		return false
	}
	for n, f := range found {
		explains := func(t *Topic) bool {
			p := t.Of(s.keys[n])
			return p == nil || p.Leader == f.NodeID
		}

		// Only two kinds of result can be compared with the leader in Metadata: a coordinator, or COORDINATOR_NOT_AVAILABLE,
		// which means "no leader". Other errors say nothing about the leader.
		conclusive := f.Err == nil || f.ErrorCode == kafkawire.ErrCoordinatorNotAvailable
		if conclusive && !slices.ContainsFunc(topics, explains) {
			return true
		}
	}
	return false
}

// confirm repeats a lookup that returned unexpected coordinators, because a leader election can look like a changed
// partition count. It reads the leaders before and after the lookup, on the same connection. Resize.Topic holds the latest
// leaders. Resize.Changed is true only if some key's coordinator matches neither the earlier nor the later leader.
func (s *resizeCheck) confirm(ctx context.Context, lease *pool.Lease) (Resize, error) {
	before, err := readTopic(ctx, lease, s.keyType)
	if err != nil {
		return Resize{}, err
	}
	found, err := s.lookUp(ctx, lease, s.keyType, s.keys)
	if err != nil || !s.disagrees(found, before) {
		return Resize{Topic: before}, err
	}
	after, err := readTopic(ctx, lease, s.keyType)
	return Resize{Topic: after, Changed: err == nil && s.disagrees(found, before, after)}, err
}
