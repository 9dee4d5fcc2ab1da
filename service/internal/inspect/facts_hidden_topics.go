package inspect

import (
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"sync"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
)

// Visibility says whether ACLs hide any of a broker's user topics from coordsvc. Metadata omits such topics without an
// error. The zero value means that no user topic is hidden.
type Visibility struct {
	// Hidden holds the names of the hidden topics. coordsvc must not reveal these names to its callers. The exception is
	// Kafka's own topics, such as __remote_log_metadata.
	Hidden []string
	// Unlisted is the reason why the search for hidden topics could not be completed. If it is set, an empty Hidden field
	// proves nothing.
	Unlisted Cause
	// Likely is true if coordsvc probably sees every topic, although the search for hidden topics was incomplete. The
	// evidence is that coordsvc is authorized to describe a randomly named topic. That suggests an ACL that allows all
	// topics. It is no proof, because a DENY ACL could still hide a topic.
	Likely bool
	// NoACLs is true if the brokers don't support Kafka's ACL APIs. Such brokers may still hide topics through another kind
	// of authorization. coordsvc fills in this field only if the search for hidden topics was incomplete.
	NoACLs bool
}

// DescribeTopics is the cause to report when ACLs may hide topics from coordsvc.
var DescribeTopics = missing(ACL{"DESCRIBE", "TOPIC", "*"})

// visibility finds the topics that ACLs hide on each broker. It compares Metadata with the broker's log directories,
// which list every topic regardless of topic ACLs.
func (i *Inspector) visibility(ctx context.Context, f *Facts, brokers []int32) map[int32]Visibility {
	all := map[int32]Visibility{}
	if !f.snapshot.authorizer {
		return all
	}
	wildcard := sync.OnceValues(func() (bool, error) {
		denied, err := i.deniedTopics(ctx, f.View, []string{rand.Text()})
		return denied == nil, err
	})
	for n, v := range each(brokers, func(node int32) Visibility { return i.hiddenOn(ctx, f, node) }) {
		if v.Unlisted != (Cause{}) {
			v = v.guessFromRandomTopic(wildcard())
			v.NoACLs = i.cluster.OffersNoACLs()
		}
		all[brokers[n]] = v
	}
	return all
}

// guessFromRandomTopic guesses whether coordsvc sees all topics, when the search for hidden topics is incomplete. The
// arguments are the result of trying to describe a randomly named topic. In practice, only a wildcard ACL matches a random
// name. So if coordsvc may describe that topic, it probably sees all topics, and the result has [Visibility.Likely] set.
// Likely stays false if the search ended in a failure, such as a timeout (see [Cause.Failed]).
func (v Visibility) guessFromRandomTopic(mayDescribeRandom bool, err error) Visibility {
	switch {
	case errors.Is(err, kafkawire.ErrNotExpressible): // a request would create the topic
		return Visibility{Unlisted: Cause{Text: "the broker doesn't support Metadata v4, so a check could create a topic"}}
	case err != nil:
		return Visibility{Unlisted: failed(err)}
	case !mayDescribeRandom:
		return Visibility{Unlisted: DescribeTopics}
	default:
		return Visibility{Unlisted: v.Unlisted, Likely: !v.Unlisted.Failed}
	}
}

// hiddenOn finds the user topics that a broker stores and that coordsvc isn't authorized to describe.
func (i *Inspector) hiddenOn(ctx context.Context, f *Facts, node int32) Visibility {
	s := f.snapshot
	soon, cancel := halfOf(ctx)
	defer cancel()
	stored, err := i.storedTopicsNotIn(soon, s, node)
	switch {
	case errors.Is(err, codeError(kafkawire.ErrClusterAuthorizationFailed)):
		return Visibility{Unlisted: s.view.refusal("list its log directories")}
	case pool.KindOf(err) == pool.Unsupported:
		return Visibility{Unlisted: Cause{Text: reason(err)}}
	case err != nil:
		return Visibility{Unlisted: failed(err)}
	}
	// The broker may store topics that the snapshot doesn't list. Such a topic is either hidden by an ACL, or
	// was just created or deleted. Request these topics by name, because Kafka then returns an authorization
	// error for the hidden ones.
	omitted := slices.DeleteFunc(slices.Clone(stored), s.has)
	hidden, err := i.deniedTopics(ctx, f.View, omitted)
	if err != nil {
		return Visibility{Unlisted: failed(err)}
	}
	return Visibility{Hidden: hidden}
}

// deniedTopics returns which of the given topics coordsvc isn't authorized to describe. It creates none of them.
func (i *Inspector) deniedTopics(ctx context.Context, view *View, topics []string) ([]string, error) {
	if len(topics) == 0 {
		return nil, nil
	}
	return askAny(ctx, i.cluster, view.sources(), func(ctx context.Context, lease *pool.Lease) (denied []string, err error) {
		m, err := readMetadata(ctx, lease, &kafkawire.MetadataRequest{Topics: topics})
		if err != nil {
			return nil, err
		}
		for _, topic := range m.Topics {
			if topic.ErrorCode == kafkawire.ErrTopicAuthorizationFailed {
				denied = append(denied, topic.Name)
			}
		}
		return denied, nil
	})
}
