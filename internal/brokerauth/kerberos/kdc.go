package kerberos

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jcmturner/gokrb5/v8/iana/asnAppTag"
	"github.com/jcmturner/gokrb5/v8/iana/errorcode"
	"github.com/jcmturner/gokrb5/v8/messages"

	"github.com/coordsvc/coordsvc/internal/dns"
	"github.com/coordsvc/coordsvc/internal/openfiles"
)

const (
	// kdcTimeout limits one request to one KDC. It begins after the name of the KDC is resolved.
	kdcTimeout = 5 * time.Second
	// oneAtATime can be passed to [kdcList.ask] as nextAfter. The next KDC is then tried only after the previous one
	// has failed.
	oneAtATime time.Duration = 0
	// nextKDCAfter is how long one KDC may be silent before the next one gets the request too.
	nextKDCAfter = 500 * time.Millisecond
	// primaryKDCHeadStart is how long a primary KDC may be silent before the next KDC gets the request too. It applies only
	// to the first request of a login. It is longer than nextKDCAfter, because a primary may be in a distant data center.
	primaryKDCHeadStart = time.Second
	// maxReply limits a KDC's reply over TCP, in bytes. Even the ticket of an account in many Active Directory groups
	// is far smaller.
	maxReply = 1 << 20
	// maxDatagram limits a KDC's reply over UDP, in bytes.
	maxDatagram = 1 << 16
)

// A kdcList holds the KDCs of a realm, and what we have learned about them during one login or one request for a ticket.
type kdcList struct {
	realm     string
	queries   *queries
	addrs     []string // in the order to try; a KDC that refuses a request or demands pre-authentication moves to the front
	primaries []string // the primary KDCs among addrs, which get more time before the next KDC is asked
	dnsFailed bool     // the SRV lookup failed, so an empty addrs doesn't mean that the realm has no KDC
	useUDP    bool     // set when a request gets no response from any KDC over TCP; from then on, only UDP is used
}

// kdcsOf returns the KDCs that krb5.conf lists for a realm, or else the KDCs in the realm's SRV records.
func (c *conf) kdcsOf(realm string, q *queries) *kdcList {
	list := &kdcList{realm: realm, queries: q, addrs: c.kdcs(realm)}
	if list.addrs == nil && c.asksDNS() {
		records, err := q.recordsOf(realm)
		list.dnsFailed = dns.Failed(err) && len(records) == 0
		for _, record := range records[:min(len(records), maxKDCs)] {
			list.addrs = append(list.addrs, net.JoinHostPort(strings.TrimSuffix(record.Target, "."), strconv.Itoa(int(record.Port))))
		}
	}
	return list
}

// kdcsForLogin is like kdcsOf, but puts the primary KDCs first, because a new key may not have reached the replicas yet.
func (c *conf) kdcsForLogin(realm string, q *queries) *kdcList {
	list := c.kdcsOf(realm, q)
	list.primaries = c.primaryKDCs(realm)
	replicas := slices.DeleteFunc(list.addrs, list.isPrimary)

	// Try the primary KDC first and accept its refusal as final, so that a wrong key counts only once toward locking the
	// account. kinit would cause two failed logins, because it tries a replica KDC and then the primary.
	list.addrs = slices.Concat(list.primaries, replicas)
	return list
}

func (l *kdcList) isPrimary(addr string) bool { return slices.Contains(l.primaries, addr) }

func (l *kdcList) failure(code int32) *kdcError {
	return &kdcError{code: code, realm: l.realm, addrs: slices.Sorted(slices.Values(l.addrs))}
}

// ask sends a request to the KDCs, and returns the first reply. If a KDC is silent for nextAfter, the next KDC gets the
// request too (but see oneAtATime). For a primary KDC, ask waits at least primaryKDCHeadStart. TCP is tried before UDP,
// because many firewalls drop UDP silently. The error is a *kdcError.
func (l *kdcList) ask(request []byte, nextAfter time.Duration) ([]byte, error) {
	if l.dnsFailed {
		return nil, l.failure(noResponse)
	}
	if len(l.addrs) == 0 {
		return nil, l.failure(noKDC)
	}
	reply, err := l.askInTurn(request, nextAfter)
	if hasCode(err, noResponse) && !l.useUDP {
		l.useUDP = true
		return l.askInTurn(request, nextAfter)
	}
	return reply, err
}

// askInTurn sends the request to one KDC after another, over either TCP or UDP. It moves on if a KDC is slow,
// unreachable or unavailable, and stops as soon as a KDC grants or refuses the request.
func (l *kdcList) askInTurn(request []byte, nextAfter time.Duration) ([]byte, error) {
	type result struct {
		index int
		reply []byte
		err   error
	}

	ctx, cancel := context.WithCancel(l.queries.context())
	defer cancel()

	results := make(chan result, len(l.addrs))
	failure := l.failure(noResponse)
	for started, ended := 0, 0; ended < len(l.addrs); {
		var next <-chan time.Time
		if started < len(l.addrs) {
			go func(index int, addr string, useUDP bool) {
				reply, err := l.roundTrip(ctx, addr, useUDP, request)
				results <- result{index, reply, err}
			}(started, l.addrs[started], l.useUDP)
			next = l.nextTurn(l.addrs[started], nextAfter)
			started++
		}
		select {
		case <-next:
		case r := <-results:
			ended++
			refused, isRefusal := errors.AsType[messages.KRBError](r.err)
			isUnsent := dns.Failed(r.err) || openfiles.Shortage(r.err) != nil
			switch {
			case r.err == nil:
				return r.reply, nil
			case errors.Is(r.err, errNotKerberos):
				failure = &kdcError{code: notKDC, realm: l.realm, addrs: []string{l.addrs[r.index]}}
			case isUnsent && failure.code == noResponse:
				failure.sendErr = r.err
			case !isRefusal, refused.ErrorCode == errorcode.KRB_ERR_RESPONSE_TOO_BIG: // no usable reply, so try the next KDC
			case refused.ErrorCode == errorcode.KDC_ERR_SVC_UNAVAILABLE:
				failure = l.failure(refused.ErrorCode)
			default:
				l.addrs[0], l.addrs[r.index] = l.addrs[r.index], l.addrs[0]
				failure = l.failure(refused.ErrorCode)
				failure.data = refused.EData
				return nil, failure
			}
		}
	}
	return nil, failure
}

// nextTurn returns a channel that fires when we have waited long enough for the KDC at addr, and should also ask the
// next KDC. It returns nil if nextAfter is oneAtATime.
func (l *kdcList) nextTurn(addr string, nextAfter time.Duration) <-chan time.Time {
	switch {
	case nextAfter == oneAtATime:
		return nil
	case l.isPrimary(addr):
		return time.After(max(nextAfter, primaryKDCHeadStart))
	default:
		return time.After(nextAfter)
	}
}

var errNotKerberos = errors.New("the reply is not a Kerberos message")

// roundTrip sends one request to one KDC (RFC 4120, section 7.2). If the KDC refuses, the error is a messages.KRBError.
func (l *kdcList) roundTrip(ctx context.Context, addr string, useUDP bool, request []byte) ([]byte, error) {
	network, exchange := "tcp", exchangeOverTCP
	if useUDP {
		network, exchange = "udp", exchangeOverUDP
	}

	addrs, err := l.queries.addressesOf(ctx, addr)
	if err != nil {
		return nil, err
	}

	deadline := time.Now().Add(kdcTimeout)
	conn, err := dns.Dialer{Timeout: kdcTimeout}.DialAny(ctx, network, addrs)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	if err := conn.SetDeadline(deadline); err != nil {
		return nil, err
	}

	reply, err := exchange(conn, request)
	if err != nil {
		return nil, err
	}

	if hasTag(reply, asnAppTag.ASREP) || hasTag(reply, asnAppTag.TGSREP) {
		return reply, nil
	}
	var refused messages.KRBError
	if withoutPanic(func() error { return refused.Unmarshal(reply) }) != nil {
		return nil, errNotKerberos
	}
	return nil, refused
}

// hasTag reports whether a Kerberos message begins with the given ASN.1 application tag, which identifies its type.
func hasTag(message []byte, tag byte) bool {
	const constructedApplication = 0x60
	return len(message) > 0 && message[0] == constructedApplication|tag
}

func exchangeOverTCP(conn net.Conn, request []byte) ([]byte, error) {
	sized := binary.BigEndian.AppendUint32(nil, uint32(len(request)))
	if _, err := conn.Write(append(sized, request...)); err != nil {
		return nil, err
	}
	var size uint32
	if err := binary.Read(conn, binary.BigEndian, &size); err != nil {
		return nil, err
	}
	if size > maxReply { // probably not a KDC: for example, the bytes "HTTP" decode as a huge size
		return nil, errNotKerberos
	}
	reply := make([]byte, size)
	_, err := io.ReadFull(conn, reply)
	return reply, err
}

func exchangeOverUDP(conn net.Conn, request []byte) ([]byte, error) {
	if _, err := conn.Write(request); err != nil {
		return nil, err
	}
	reply := make([]byte, maxDatagram)
	size, err := conn.Read(reply)
	return reply[:size], err
}
