package kerberos

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"sync"
	"time"
)

// This file keeps an old keytab from locking the account, which would also lock out its other users.

// refusalPause is how long coordsvc waits before it tries a refused key again. A typical policy locks the account after
// five failed logins, and resets the count only after 30 minutes without a failure. If three instances of coordsvc
// share the account, they are sure to leave 30 quiet minutes only if each instance waits for more than 90 minutes.
const refusalPause = 2 * time.Hour

// A loginHistory records whether the KDCs have refused a key, and when.
type loginHistory struct {
	mu        sync.Mutex // held during a login, so that the next login sees whether the key was refused
	refusal   error      // nil unless the KDC has refused the key
	refusedAt time.Time
}

// loginHistories maps the digest of a key to its *loginHistory. It is global, because several clusters may use the same
// key.
var loginHistories sync.Map

// loginHistoryOf returns the history of the keys at the given KDCs. Equal keys share one history, even if they come
// from different keytabs.
func loginHistoryOf(k *keys, kdcs []string) *loginHistory {
	digest := sha256.New()
	fmt.Fprintln(digest, k.owner, k.version, slices.Sorted(slices.Values(kdcs)))
	for _, e := range k.table.Entries {
		digest.Write(e.Key.KeyValue)
	}
	found, _ := loginHistories.LoadOrStore(string(digest.Sum(nil)), new(loginHistory))
	return found.(*loginHistory)
}

// logIn gets a ticket-granting ticket, unless the KDC has recently refused the keys.
func (c *conf) logIn(k *keys, q *queries) (*ticket, error) {
	history := loginHistoryOf(k, c.kdcs(k.owner.realm))
	history.mu.Lock()
	defer history.mu.Unlock()
	if history.refusal != nil && time.Since(history.refusedAt) < refusalPause {
		return nil, history.refusal
	}
	tgt, err := c.kdcsForLogin(k.owner.realm, q).logIn(k)
	explained := explainLogin(err, k)
	if refusesKey(err) {
		history.refusal = explained
		history.refusedAt = time.Now()
	}
	return tgt, explained
}
