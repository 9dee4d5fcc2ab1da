package inspect

import (
	"context"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
	"github.com/coordsvc/coordsvc/service/internal/reads"
)

// OtherType returns the type with which people confuse a listable type.
func OtherType(t kafkawire.KeyType) kafkawire.KeyType {
	if t == kafkawire.KeyTypeGroup {
		return kafkawire.KeyTypeTransaction
	}
	return kafkawire.KeyTypeGroup
}

// checkOtherType sets Description.OtherType for keys that do not exist. It asks every broker, because a lookup could
// create the other internal topic. A caller with a filter learns nothing, because the filter is for one type.
func (i *Inspector) checkOtherType(ctx context.Context, view *View, all []Explanation, q Question) {
	var absent []int
	for n, e := range all {
		if e.Description != nil && !e.Description.Exists {
			absent = append(absent, n)
		}
	}
	if absent == nil || len(all) > MaxDetailed || q.MaySee != nil {
		return
	}
	ctx, cancel := context.WithTimeout(reads.Optional(ctx), confirmTimeout)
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
		asked, _ := askBehind(ctx, i.cluster, view, node, ask) // after an error, only the hint is missing
		return asked
	}) {
		for k, e := range asked {
			if e.Description != nil && e.Description.Exists {
				all[absent[k]].Description = &Description{OtherType: true} // a new one, because keys can share the old one
			}
		}
	}
}

func anyName(string) bool { return true }
