package inspect

import (
	"context"
	"slices"
	"sync"

	"github.com/coordsvc/coordsvc/kafkawire"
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
	var mu sync.Mutex
	var wait sync.WaitGroup
	for _, node := range view.Brokers {
		if slices.Contains(view.Evidence.Silent, node) {
			continue
		}
		wait.Go(func() {
			asked := make([]*Explanation, len(absent))
			for k, n := range absent {
				asked[k] = &Explanation{Key: q.Keys[n], Topic: other}
			}
			lease, err := i.acquireBehind(ctx, view, node)
			if err != nil {
				return
			}
			defer lease.Release()
			_ = describe(ctx, lease, other.KeyType, asked, detail{maySeeTopic: anyName}) // after an error, the hint is missing
			mu.Lock()
			defer mu.Unlock()
			for k, n := range absent {
				if d := asked[k].Description; d != nil && d.Exists {
					all[n].Description = &Description{OtherType: true} // keys can share the old one
				}
			}
		})
	}
	wait.Wait()
}

func anyName(string) bool { return true }
