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

// Visibility says whether ACLs hide topics of a broker. Metadata omits them without an error.
// The zero value means that they hide none.
type Visibility struct {
	// Hidden are the names of the hidden topics. No response may contain them.
	Hidden []string
	// Unlisted is not zero if the broker did not list what it stores, so Hidden is not known.
	Unlisted Cause
	// Likely reports that an Unlisted broker probably hides nothing, because coordsvc may describe
	// a topic of a random name. Only an ACL that denies single topics can then hide some.
	Likely bool
	// NoACLs reports that the brokers offer no API for ACLs, so ACLs are only one way in which they may hide topics.
	NoACLs bool
}

// DescribeTopics is the cause of topics that ACLs hide.
var DescribeTopics = missing(ACL{"DESCRIBE", "TOPIC", "*"})

// visibility compares Metadata with the log directories of the brokers, which list every topic
// whatever the ACLs of topics say.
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
			v = v.guess(wildcard())
			v.NoACLs = i.cluster.OffersNoACLs()
		}
		all[brokers[n]] = v
	}
	return all
}

// guess completes the visibility of a broker that did not list its topics.
func (v Visibility) guess(wildcard bool, err error) Visibility {
	switch {
	case errors.Is(err, kafkawire.ErrNotExpressible): // a request would create the topic
		return Visibility{Unlisted: Cause{Text: "the broker does not offer Metadata v4, so a check could create a topic"}}
	case err != nil:
		return Visibility{Unlisted: failed(err)}
	case !wildcard:
		return Visibility{Unlisted: DescribeTopics}
	default:
		return Visibility{Unlisted: v.Unlisted, Likely: !v.Unlisted.Failed}
	}
}

// hiddenOn returns the topics that a broker stores and that coordsvc may not describe.
func (i *Inspector) hiddenOn(ctx context.Context, f *Facts, node int32) Visibility {
	s := f.snapshot
	soon, cancel := halfOf(ctx)
	defer cancel()
	stored, err := askShared(soon, i.cluster, node, i.stored, node, f.began, readStored)
	switch {
	case errors.Is(err, codeError(kafkawire.ErrClusterAuthorizationFailed)):
		return Visibility{Unlisted: s.view.refusal("list its log directories")}
	case pool.KindOf(err) == pool.Unsupported:
		return Visibility{Unlisted: Cause{Text: reason(err)}}
	case err != nil:
		return Visibility{Unlisted: failed(err)}
	}
	// A topic is also missing if somebody has just created or deleted it. So we ask again, by name.
	omitted := slices.DeleteFunc(slices.Clone(stored), func(topic string) bool { return s.has(topic) || IsInternal(topic) || topic == "__cluster_metadata" })
	hidden, err := i.deniedTopics(ctx, f.View, omitted)
	if err != nil {
		return Visibility{Unlisted: failed(err)}
	}
	return Visibility{Hidden: hidden}
}

// readStored returns the names of the topics in the log directories of a broker.
func readStored(ctx context.Context, lease *pool.Lease) (topics []string, err error) {
	var resp kafkawire.DescribeLogDirsResponse
	switch err := lease.Do(ctx, new(kafkawire.DescribeLogDirsRequest), &resp); {
	case err != nil:
		return nil, err
	case resp.ErrorCode != kafkawire.ErrNone:
		return nil, codeError(resp.ErrorCode)
	case len(resp.Dirs) == 0: // below v3, the response has no error code
		return nil, codeError(kafkawire.ErrClusterAuthorizationFailed)
	}
	for _, dir := range resp.Dirs {
		for _, topic := range dir.Topics {
			topics = append(topics, topic.Name)
		}
	}
	slices.Sort(topics)
	return slices.Compact(topics), nil
}

// deniedTopics returns the topics that coordsvc may not describe. It creates none of them.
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
