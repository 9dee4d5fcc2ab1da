package inspect

import (
	"context"
	"time"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
	"github.com/coordsvc/coordsvc/service/internal/reads"
)

// otherTypeTimeout limits how long checkOtherType may take, so that a hung broker doesn't hold up the whole call.
const otherTypeTimeout = time.Second

// OtherType returns the key type that a user may have meant instead: transaction for group, and group otherwise.
func OtherType(t kafkawire.KeyType) kafkawire.KeyType {
	if t == kafkawire.KeyTypeGroup {
		return kafkawire.KeyTypeTransaction
	}
	return kafkawire.KeyTypeGroup
}

// checkOtherType detects a mix-up of key types, such as a transactional id that was given as a group. It sets
// Description.OtherType for each missing key that exists with the other type. It asks all working brokers instead of
// sending FindCoordinator, which could create the other type's internal topic.
//
// The check is skipped in a call with more than MaxDetailed keys.
func (i *Inspector) checkOtherType(ctx context.Context, view *View, all []Explanation, q Question) {
	var absent []int
	for n, e := range all {
		if e.Description != nil && !e.Description.Exists {
			absent = append(absent, n)
		}
	}

	// Skip the check for a caller who may see only some keys. A filter for groups, for example, can't tell which
	// transactional ids the caller may see.
	if absent == nil || len(all) > MaxDetailed || q.MaySee != nil {
		return
	}

	ctx, cancel := context.WithTimeout(reads.Optional(ctx), otherTypeTimeout)
	defer cancel()

	other := &Topic{KeyType: OtherType(q.KeyType)}
	ask := func(ctx context.Context, lease *pool.Lease) ([]*Explanation, error) {
		asked := make([]*Explanation, len(absent))
		for k, n := range absent {
			asked[k] = &Explanation{Key: q.Keys[n], Topic: other}
		}
		return asked, describe(ctx, lease, other.KeyType, asked, detail{maySeeTopic: anyName})
	}

	brokers := view.Brokers.Where(func(node int32) bool { return !view.Evidence.Broker(node).Fails() })
	for _, asked := range each(brokers, func(node int32) []*Explanation {
		return orZero(askNodeOrAddress(ctx, i.cluster, view, node, ask)) // this is only a hint, and doesn't affect the finding
	}) {
		for k, e := range asked {
			if e.Description != nil && e.Description.Exists {
				all[absent[k]].Description = &Description{OtherType: true} // a new value, because other keys may share the old one
			}
		}
	}
}

func anyName(string) bool { return true }
