package pool

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/jackc/puddle/v2"

	"github.com/coordsvc/coordsvc/internal/lograte"
	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool/internal/kafkaconn"
)

// warnEvery is the minimum time between two warnings of the same type (cannot connect, or throttled) about one broker.
const warnEvery = 10 * time.Second

// A broker is one address with its connections. [Cluster.mu] guards the fields after "Under mu".
//
// Ready connections are stored in b.pool, which comes from the puddle library. Connections are added, taken and returned
// only under [Cluster.mu], so the counters b.idle and b.inUse match puddle's own counts. We keep our own counters because
// [puddle.Pool.Stat] allocates.
type broker struct {
	addr     string // host:port
	host     string
	port     int32
	log      *slog.Logger
	logRate  lograte.Limiter
	dialer   *kafkaconn.Dialer
	activity *activity
	pool     *puddle.Pool[*conn]
	base     context.Context // the context of dials
	cancel   func()          // cancels b.base when the pool drops this address
	node     atomic.Int32    // the node id, or -1 if it is not known

	// Under mu:
	health           health
	stall            stall
	lanes            map[kafkawire.APIKey]*lane
	rack             string
	bootstrap        bool                       // this is a bootstrap address
	discovered       bool                       // Metadata lists this address; always false with discovery off
	removed          bool                       // the pool has dropped this address
	listedAt         instant                    // when Metadata began to list this address
	sharedBy         []kafkawire.MetadataBroker // the brokers that advertise this address, if several do; b.node is then -1
	sighting         sighting                   // which cluster the address leads to
	conns            []*conn                    // the connections that the pool may still lend, whether idle or in use
	freshness        freshness                  // that of the freshest connection, see evidence.go
	doubtedAt        instant                    // when a connection was last found to be behind or outdated
	isLoggedAsStale  bool
	featuresRetest   retest // when to try ApiVersions v3 again, if a proxy seems to drop it
	idle             int
	inUse            int
	yielding         []*conn // the connections held by low-priority callers (see [Yielding]), oldest first
	dialing          int
	slowDials        int   // dials that are taking so long that the pool also dials another broker
	epoch            int64 // raised by [Cluster.retireConnections]; connections of an older epoch are not reused
	newest           *conn // the latest connection, which may be closed; nil before the first
	tending          int   // connections that the pool has taken for upkeep
	needsReview      bool  // upkeep is due on a connection, or has disturbed the order of the idle ones
	pingedAt         instant
	state            brokerChange // the current state, see [broker.noteState]
	previous         brokerChange
	lastError        *BrokerError
	lastSlowDNSError *BrokerError // slowDNSError caches its result here, so that BrokerStatus values can compare equal
	recovered        bool         // a dial or a check in visits.go has succeeded since lastError
	logged           bool         // a connection failure was logged as a warning, and no recovery has been logged since
	loggedError      string       // the error in the last warning

	handshake *task // the certificate check in progress, or nil

	visiting     bool // visits.go is checking this address right now
	failedVisits int  // visits in a row that have not reached our cluster
	logins       logins
}

func (b *broker) open() int { return b.idle + b.inUse }

// isAdvertised reports whether a broker advertises this address, so that it leads to that broker only.
func (b *broker) isAdvertised() bool {
	return b.discovered || b.sighting.list.has(strings.ToLower(b.addr))
}

// version returns the FindCoordinator version of the broker's newest connection. b.newest must not be nil.
func (b *broker) version() kafkawire.Version { return b.newest.Versions().FindCoordinator }

// cost estimates how long one more caller would wait for this broker. It multiplies the latency by the number of
// connections that would then be in use. All latencies below a millisecond count as equal.
func (b *broker) cost() time.Duration {
	return max(b.activity.latency.Load(), time.Millisecond) * time.Duration(b.inUse+1)
}

func (b *broker) dialSucceeded(cn *conn) {
	b.newest, b.recovered = cn, true
	b.log.Debug("connected", "find_coordinator", int16(cn.Versions().FindCoordinator))
	b.health.dialSucceeded(cn.accepted)
	b.logRecovery()
}

// dialFailed records a failed dial that began at openedAt. The caller holds c.mu.
func (c *Cluster) dialFailed(b *broker, err error, openedAt instant) {
	now := c.clock.now()
	c.noteStall(b, openedAt, err)
	b.noteError(err)
	kind := KindOf(err)
	if IsLoginOutage(err) || errors.Is(err, ErrLoginPaused) { // retry soon, because another dial can't lock an account
		kind = Unreachable
	}
	b.health.dialFailed(kind, b.open() > 0, now)
	if errors.Is(err, kafkaconn.ErrTooManyLogins) {
		b.health.noDialUntil = now.Add(jittered(loginRatePause))
	}
	b.logConnectFailure("cannot connect to the broker", c.forLog(b, err))
	b.logCertificate(err)
}

// forLog returns a dial error in the form to log. It drops the advice to start Kafka if another broker is connected,
// because that advice would be misleading during a rolling restart. The caller holds c.mu.
func (c *Cluster) forLog(b *broker, err error) error {
	works := func(other *broker) bool { return other != b && other.health.connected && other.open() > 0 }
	if !errors.Is(err, ErrNotListening) || !slices.ContainsFunc(c.brokers, works) {
		return err
	}

	cause, _ := kafkaconn.Parts(err)
	return errors.New(cause)
}

// noteReleasedConn updates the broker's health when cn returns to the pool. A successful login or request on cn is
// evidence that the broker works. [kafkaconn.Conn.Accepted] has the exact rule.
func (b *broker) noteReleasedConn(cn *conn) {
	if cn.Accepted() {
		b.health.accept()
		b.logRecovery()
	}
}

// logConnectFailure logs a failed connection at debug level, or as a warning if the cause is new and the broker has no
// working connection. It warns at most once per warnEvery.
func (b *broker) logConnectFailure(message string, err error) {
	level := slog.LevelDebug
	works := b.health.connected && b.open() > 0
	why, _ := kafkaconn.Parts(err) // compare only the cause: an expired certificate's full error includes the current time
	isNew := !b.logged || why != b.loggedError
	if !works && isNew && b.logRate.AllowEvery(warnEvery, "connection") {
		level = slog.LevelWarn
		b.logged, b.loggedError = true, why
	}
	b.log.Log(context.Background(), level, message, "error", err.Error())
}

// logThrottle warns that a client quota is throttling us, at most once per warnEvery.
func (b *broker) logThrottle(d time.Duration, clientID string) {
	if b.logRate.AllowEvery(warnEvery, "throttling") {
		b.log.Warn("the broker is throttling coordsvc because of a client quota; if the broker has spare capacity, raise the quota for coordsvc's user or client id", "for", d.Round(time.Millisecond), "client_id", clientID)
	}
}

func (b *broker) logRecovery() {
	if b.logged && b.health.connected {
		b.log.Info("broker is reachable again")
		b.logged = false
	}
}

// noteError records the broker's latest error, which [Cluster.Brokers] reports.
func (b *broker) noteError(err error) {
	b.recovered = false
	b.lastError = newBrokerError(err, time.Now())
}

func newBrokerError(err error, at time.Time) *BrokerError {
	kind := KindOf(err)
	if kind == 0 {
		kind = Unreachable
	}
	cause, advice := kafkaconn.Parts(err)
	return &BrokerError{Kind: kind, Message: err.Error(), Cause: cause, Advice: advice, Time: at, err: err}
}

// whyUnconnected returns an error that says why the broker has no connection. It usually describes the dial in progress,
// the last failure, or both.
func (b *broker) whyUnconnected() error {
	if slow := b.slowDNSError(); slow != nil {
		return slow.err
	}

	isFirstAttempt := b.dialing > 0 && (b.lastError == nil || b.health.failedDials == 0)
	switch {
	case isFirstAttempt && b.dialer.Silent() && !b.dialer.SpokeRecently():
		return b.dialer.NoResponseYet()
	case isFirstAttempt:
		return &Error{Kind: Unreachable, Addr: b.addr, Err: ErrStillConnecting}
	case b.dialing > 0 && !slices.Contains([]ErrorKind{Unreachable, Timeout}, KindOf(b.lastError.err)):
		// The last error is more specific than Unreachable or Timeout, for example a TLS or SASL failure. The dial in progress
		// may still succeed, so make clear that the error is from the previous attempt.
		return &Error{Kind: Unreachable, Addr: b.addr, Err: fmt.Errorf("still connecting; the previous attempt failed: %w", b.lastError.err)}
	case b.lastError != nil:
		// Return the last error unchanged, because it still applies. If no dial is in progress, nothing newer is known. If one
		// is, the error's kind is Unreachable or Timeout. Such an error says only that the pool hasn't reached the broker,
		// which is still true during the dial.
		return b.lastError.err
	default:
		return &Error{Kind: Unreachable, Addr: b.addr, Err: errors.New("not connected")}
	}
}

// BrokerError describes a failed dial or request to a broker.
type BrokerError struct {
	Kind    ErrorKind
	Message string
	// Cause says what failed, without the address. Advice says how to fix it, and is empty if the pool doesn't know.
	Cause, Advice string
	Time          time.Time
	err           error
}

// Err returns the original error.
func (e *BrokerError) Err() error { return e.err }
