package kerberos

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"sync"
	"time"
)

// This file keeps an old keytab from locking the account, which would also lock out its other users.

// refusalPause is how long coordsvc waits before it offers a refused key again. A usual policy locks the account after
// five failures, and resets the count only after 30 minutes without one. Three instances leave such a gap only if
// each waits for more than 90 minutes.
const refusalPause = 2 * time.Hour

// An offer is the history of one key at the KDCs of its realm.
type offer struct {
	mu        sync.Mutex // held during a login, so that the next one knows its result
	refusal   error      // nil unless the KDC has refused the key
	refusedAt time.Time
}

// offers maps a digest to an *offer. It belongs to the process, because several clusters may use the same key.
var offers sync.Map

// offerOf returns the same offer for equal keys, even if the rest of their keytabs differs.
func offerOf(k *keys, kdcs []string) *offer {
	digest := sha256.New()
	fmt.Fprintln(digest, k.owner, k.version, slices.Sorted(slices.Values(kdcs)))
	for _, e := range k.table.Entries {
		digest.Write(e.Key.KeyValue)
	}
	found, _ := offers.LoadOrStore(string(digest.Sum(nil)), new(offer))
	return found.(*offer)
}

// logIn gets a ticket-granting ticket, unless the KDC has recently refused the keys.
func (c *conf) logIn(k *keys, q *queries) (*ticket, error) {
	o := offerOf(k, c.kdcs(k.owner.realm))
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.refusal != nil && time.Since(o.refusedAt) < refusalPause {
		return nil, o.refusal
	}
	tgt, err := c.kdcsForLogin(k.owner.realm, q).logIn(k)
	explained := explainLogin(err, k)
	if refusesKey(err) {
		o.refusal = explained
		o.refusedAt = time.Now()
	}
	return tgt, explained
}
