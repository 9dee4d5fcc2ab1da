package kerberos

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/jcmturner/gokrb5/v8/iana/nametype"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"
	"golang.org/x/sync/singleflight"

	"github.com/coordsvc/coordsvc/internal/brokerauth/expiry"
	"github.com/coordsvc/coordsvc/internal/lograte"
)

// A ticket is a Kerberos ticket with its session key. It is immutable, so goroutines can share it.
type ticket struct {
	owner     principal
	server    string          // the server's principal without the realm; empty for a ticket from a ticket cache
	encrypted messages.Ticket // only the server can decrypt it
	key       types.EncryptionKey
	// refreshAt is when to replace the ticket, and expires is when to stop using it. For a ticket that we requested, both go
	// by our clock and come before the real end: 8 and 9.5 hours after the request, for a 10-hour ticket. A ticket from
	// kinit's cache has no refreshAt, and its expiry time goes by the KDC's clock.
	refreshAt, expires time.Time
}

func newTicket(owner principal, reply *messages.KDCRepFields, asked time.Time) *ticket {
	part := &reply.DecryptedEncPart
	lifetime := part.EndTime.Sub(startOf(reply)) - time.Second // the KDC counts whole seconds
	return &ticket{
		owner: owner, server: part.SName.PrincipalNameString(), encrypted: reply.Ticket, key: part.Key,
		refreshAt: asked.Add(lifetime * 4 / 5), expires: asked.Add(lifetime * 19 / 20),
	}
}

// apRequest returns an AP-REQ message, which contains the ticket and proves that we know its session key (RFC 4120,
// section 3.2).
func (t *ticket) apRequest(checksum types.Checksum) ([]byte, error) {
	authenticator, err := types.NewAuthenticator(t.owner.realm, types.NewPrincipalName(nametype.KRB_NT_PRINCIPAL, t.owner.name))
	if err != nil {
		return nil, err
	}
	authenticator.Cksum = checksum
	request, err := messages.NewAPReq(t.encrypted, t.key, authenticator)
	if err != nil {
		return nil, err
	}
	return request.Marshal()
}

// startOf returns the time from which a ticket is valid, on the clock of the KDC.
func startOf(reply *messages.KDCRepFields) time.Time {
	if start := reply.DecryptedEncPart.StartTime; !start.IsZero() {
		return start
	}
	return reply.DecryptedEncPart.AuthTime
}

// tickets is a cache of Kerberos tickets. It replaces a ticket by requesting a new one from the KDC. It doesn't renew
// tickets, because gokrb5 cannot recover from a renewal that comes too late.
type tickets struct {
	logger  *slog.Logger
	logRate lograte.Limiter

	mu      sync.Mutex
	slots   map[slotID]*ticket
	fetches singleflight.Group // call it only while holding mu
}

type slotID struct {
	owner  principal
	server string // the host of a broker, or "" for the ticket-granting ticket
}

func (id slotID) key() string {
	return fmt.Sprintf("%q %q %q", id.owner.name, id.owner.realm, id.server)
}

// get returns an unexpired ticket. If a new ticket is needed, get runs requestTicket in the background, and concurrent
// callers share that one request. The request continues even after ctx has ended. get waits for the result only if no
// valid ticket is cached, so a refresh doesn't delay the caller.
func (t *tickets) get(ctx context.Context, id slotID, requestTicket func() (*ticket, error)) (*ticket, error) {
	old, fetched := t.begin(id, requestTicket)
	if old != nil {
		return old, nil
	}
	select {
	case result := <-fetched:
		return result.Val.(*ticket), result.Err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// begin starts a fetch if the ticket is missing or due for a refresh. It returns the cached ticket (nil if there is no
// valid one) and a channel for the result of the fetch (nil if none is needed).
func (t *tickets) begin(id slotID, requestTicket func() (*ticket, error)) (*ticket, <-chan singleflight.Result) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if old := t.slots[id]; old != nil && expiry.HasPassed(old.expires) {
		delete(t.slots, id)
	}
	old := t.slots[id]
	if old != nil && !expiry.HasPassed(old.refreshAt) {
		return old, nil
	}
	return old, t.fetches.DoChan(id.key(), func() (any, error) { return t.run(id, requestTicket) })
}

func (t *tickets) run(id slotID, requestTicket func() (*ticket, error)) (fresh *ticket, err error) {
	err = withoutPanic(func() (err error) {
		fresh, err = requestTicket()
		return err
	})
	t.mu.Lock()
	defer t.mu.Unlock()
	t.fetches.Forget(id.key()) // a later caller must not get this result, but look at t.slots
	if err == nil {
		t.slots[id] = fresh
	} else if t.slots[id] != nil { // log the error, because callers get the old ticket and never see it
		t.logRate.Warn(t.logger, "cannot get a new Kerberos ticket, so the old one stays in use until it expires", "error", err)
	}
	return fresh, err
}

// forget drops a ticket that its server has refused, perhaps because the server has a new key.
func (t *tickets) forget(id slotID, refused *ticket) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.slots[id] == refused {
		delete(t.slots, id)
	}
}
