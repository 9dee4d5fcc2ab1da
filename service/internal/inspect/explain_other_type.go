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

// OtherType returns the key type that a user may have meant instead of t. It returns KeyTypeTransaction for KeyTypeGroup,
// and KeyTypeGroup for any other type.
func OtherType(t kafkawire.KeyType) kafkawire.KeyType {
	if t == kafkawire.KeyTypeGroup {
		return kafkawire.KeyTypeTransaction
	}
	return kafkawire.KeyTypeGroup
}

// checkOtherType detects that the user has mixed up groups and transactional ids. For example, if there is no group
// "orders" but there is a transactional id "orders", it sets Description.OtherType.
// absent has the indexes of the keys to check.
func (i *Inspector) checkOtherType(ctx context.Context, view *View, all []Explanation, absent []int, q Question) {
	// Skip the search if q.MaySee limits which keys the caller may see. That filter covers only the requested
	// key type, but the search looks at the other type. So a query for a group could reveal a transactional id
	// that the caller may not see.
	if absent == nil || q.MaySee != nil {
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
		return asked, describe(ctx, lease, other.KeyType, asked, detail{})
	}

	// Ask every working broker about the keys, instead of locating their coordinator. A FindCoordinator request could create
	// the internal topic of the other key type.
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
