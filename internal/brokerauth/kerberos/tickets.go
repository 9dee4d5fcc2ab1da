package kerberos

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/jcmturner/gokrb5/v8/iana/nametype"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"

	"github.com/coordsvc/coordsvc/internal/brokerauth/expiry"
)

// A ticket never changes.
type ticket struct {
	owner  principal
	server string          // its name without the realm; empty for a ticket from a cache
	sealed messages.Ticket // only its server can read it
	key    types.EncryptionKey
	// These times are on our clock. From due on, the next use fetches a new ticket.
	due, ends time.Time
}

func newTicket(owner principal, reply *messages.KDCRepFields, asked time.Time) *ticket {
	part := &reply.DecryptedEncPart
	lifetime := part.EndTime.Sub(startOf(reply)) - time.Second // the KDC counts whole seconds
	return &ticket{
		owner: owner, server: part.SName.PrincipalNameString(), sealed: reply.Ticket, key: part.Key,
		due: asked.Add(lifetime * 4 / 5), ends: asked.Add(lifetime * 19 / 20),
	}
}

// present returns an AP-REQ, which has the ticket and proves that we know its key (RFC 4120, section 3.2).
func (t *ticket) present(checksum types.Checksum) ([]byte, error) {
	authenticator, err := types.NewAuthenticator(t.owner.realm, types.NewPrincipalName(nametype.KRB_NT_PRINCIPAL, t.owner.name))
	if err != nil {
		return nil, err
	}
	authenticator.Cksum = checksum
	request, err := messages.NewAPReq(t.sealed, t.key, authenticator)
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

// tickets keeps tickets until they end. It never renews one, because the library cannot recover from a renewal that
// comes too late.
type tickets struct {
	logger *slog.Logger

	mu    sync.Mutex
	slots map[slotID]*slot
}

type slotID struct {
	owner  principal
	server string // the host of a broker, or "" for the ticket-granting ticket
}

type slot struct {
	ticket *ticket
	fetch  *fetch // in progress, or nil
}

type fetch struct {
	done   chan struct{}
	ticket *ticket
	err    error
}

// get returns a ticket that has not ended. Concurrent callers share one call of request, which goes on after ctx has
// ended. While the old ticket lasts, nobody waits for the KDC.
func (t *tickets) get(ctx context.Context, id slotID, request func() (*ticket, error)) (*ticket, error) {
	old, f := t.begin(id, request)
	if old != nil {
		return old, nil
	}
	select {
	case <-f.done:
		return f.ticket, f.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// begin returns a ticket that lasts, or else the fetch to wait for.
func (t *tickets) begin(id slotID, request func() (*ticket, error)) (*ticket, *fetch) {
	t.mu.Lock()
	defer t.mu.Unlock()
	s := t.slots[id]
	if s == nil {
		s = new(slot)
		t.slots[id] = s
	}
	if s.ticket != nil && expiry.HasPassed(s.ticket.ends) {
		s.ticket = nil
	}
	isDue := s.ticket == nil || expiry.HasPassed(s.ticket.due)
	if isDue && s.fetch == nil {
		s.fetch = &fetch{done: make(chan struct{})}
		go t.run(id, s, s.fetch, request)
	}
	return s.ticket, s.fetch
}

func (t *tickets) run(id slotID, s *slot, f *fetch, request func() (*ticket, error)) {
	defer close(f.done)
	f.err = withoutPanic(func() (err error) {
		f.ticket, err = request()
		return err
	})
	t.mu.Lock()
	defer t.mu.Unlock()
	s.fetch = nil
	if f.err == nil {
		s.ticket = f.ticket
	}
	if f.err != nil && s.ticket != nil { // no caller sees the error
		t.logger.Warn("cannot get a new Kerberos ticket, so the old one stays in use until it expires", "error", f.err)
	}
	if s.ticket == nil {
		delete(t.slots, id)
	}
}

// forget drops a ticket that its server has refused, perhaps because the server has a new key.
func (t *tickets) forget(id slotID, refused *ticket) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if s := t.slots[id]; s != nil && s.ticket == refused {
		s.ticket = nil
	}
}
