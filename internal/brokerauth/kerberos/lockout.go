package kerberos

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"sync"
	"time"
)

// This file limits failed logins with an outdated keytab. Too many of them make the KDC lock the account, which also
// locks out every other program that uses it.

// refusalPause is the wait before another login with a keytab that the KDC has refused. A typical KDC locks an account
// after five failed logins, and resets its count after 30 quiet minutes. Suppose that three coordsvc instances share an
// outdated keytab. Each fails once in two hours, so on average the failures are 40 minutes apart, and the count is reset
// before it reaches five.
const refusalPause = 2 * time.Hour

// A loginHistory records when a KDC last refused one of the keytab's keys. After a refusal, coordsvc doesn't log in with
// that keytab for a while (see refusalPause), so that the KDC doesn't lock the account.
type loginHistory struct {
	mu        sync.Mutex // held during a login, so that the next login sees whether the key was refused
	refusal   error      // nil unless the KDC has refused the key
	refusedAt time.Time
}

// loginHistories holds each *loginHistory, indexed by a digest that [loginHistoryOf] computes. It is global, because
// several clusters may log in with the same Kerberos keys.
var loginHistories sync.Map

// loginHistoryOf returns the [loginHistory] for a keytab and a set of KDCs, and creates it on first use. The history
// pauses logins after a KDC has refused a key. Two copies of a keytab get the same history, so one refusal pauses both.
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
