package pool

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/jackc/puddle/v2"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool/internal/kafkaconn"
)

// warnEvery is the minimum time between two warnings about a broker that the pool cannot connect to.
const warnEvery = 10 * time.Second

// broker is one address with its connections. [Cluster.mu] guards the fields after "Under mu".
//
// The puddle pool stores the connections once they are ready. All its methods are called with the lock held, so b.idle
// and b.inUse always equal its own counts. These two fields exist because [puddle.Pool.Stat] allocates.
type broker struct {
	addr     string // host:port
	host     string
	port     int32
	log      *slog.Logger
	dialer   *kafkaconn.Dialer
	visitor  *kafkaconn.Dialer // only for visits to a bootstrap address
	activity *activity
	pool     *puddle.Pool[*conn]
	base     context.Context // the context of dials
	leave    func()          // cancels b.base when the broker has left the cluster
	node     atomic.Int32    // id; -1: not known

	// Under mu:
	health           health
	stall            stall
	lanes            map[kafkawire.APIKey]*lane
	rack             string
	bootstrap        bool // an address of the configuration
	discovered       bool // Metadata lists it
	removed          bool
	listedAt         int64                      // when Metadata first listed it
	sharedBy         []kafkawire.MetadataBroker // the brokers that advertise the address, if there are several; b.node is then -1
	identified       *conn                      // the connection that shows which broker is at the address, see [Cluster.leadsTo]
	clusterID        string                     // the cluster behind a bootstrap address, see [Cluster.sawCluster]
	listed           brokerList                 // the brokers that this broker last listed
	agreesWith       *sharedList                // the same list, if the broker is in it
	peerList         peerList                   // the list of another broker, which shows whether this one is cut off
	cutOff           bool                       // see cutoff.go
	clusterChecked   bool
	idle             int
	inUse            int
	yielding         []*conn // in use by callers that yield, oldest first
	dialing          int
	slow             int   // dials that take longer than hedgeAfter
	epoch            int64 // see [Cluster.reset]
	newest           *conn // the latest connection, which may be closed; nil before the first
	pinging          bool
	pingedAt         int64
	state            brokerChange // see noteState
	previous         brokerChange
	lastError        *BrokerError
	lastSlowName     *BrokerError // reused by slowName, so that an unchanged BrokerStatus stays equal
	refusedAt        int64        // when a dial last found nothing listening
	recovered        bool         // a dial or a visit has succeeded since lastError
	logged           bool         // a connection failure was logged as a warning, and no recovery has been logged since
	loggedError      string       // the error in the last warning
	loggedAt         int64
	throttleLoggedAt int64

	handshake           *handshake // nil unless one is running, see certificates.go
	certificateLoggedAt int64

	visiting bool // see visits.go
	visits   visits
	logins   logins
}

func (b *broker) open() int { return b.idle + b.inUse }

// version returns the FindCoordinator version of the newest connection, which must exist.
func (b *broker) version() kafkawire.Version { return b.newest.Versions().FindCoordinator }

// cost estimates how long one more caller would wait: the latency times the connections in use, including that
// caller's. All latencies below a millisecond count as equal.
func (b *broker) cost() int64 {
	return max(b.activity.latency.Load(), int64(time.Millisecond)) * int64(b.inUse+1)
}

func (b *broker) dialSucceeded(cn *conn) {
	b.newest, b.recovered = cn, true
	b.log.Debug("connected", "find_coordinator", int16(cn.Versions().FindCoordinator))
	b.health.dialSucceeded(cn.accepted)
	b.logRecovery()
}

func (c *Cluster) dialFailed(b *broker, err error, now int64) {
	b.note(err)
	if errors.Is(err, syscall.ECONNREFUSED) {
		b.refusedAt = now
	}
	if b.open() == 0 {
		b.peerList = peerList{} // a restarted broker has fresh Metadata, so forget the old evidence
	}
	kind := KindOf(err)
	if IsLoginOutage(err) { // retry soon: nobody has refused the credentials, so no account can be locked
		kind = Unreachable
	}
	b.health.dialFailed(kind, b.open() > 0, now)
	b.logTrouble("cannot connect to the broker", c.forLog(b, err), now)
	b.logCertificate(err, now)
}

// forLog drops the advice to start Kafka while other brokers work, as they do in every rolling restart. The caller holds
// c.mu.
func (c *Cluster) forLog(b *broker, err error) error {
	works := func(other *broker) bool { return other != b && other.health.connected && other.open() > 0 }
	if !errors.Is(err, ErrNotListening) || !slices.ContainsFunc(c.brokers, works) {
		return err
	}

	cause, _ := kafkaconn.Parts(err)
	return errors.New(cause)
}

// released updates the broker's health when a connection comes back to the pool.
func (b *broker) released(cn *conn) {
	if cn.Accepted() {
		b.health.accept()
		b.logRecovery()
	}
}

// logTrouble logs a warning if the broker cannot be connected to, once for each reason.
func (b *broker) logTrouble(message string, err error, now int64) {
	level := slog.LevelDebug
	works := b.health.connected && b.open() > 0
	recent := b.loggedAt != 0 && now-b.loggedAt <= int64(warnEvery)
	why, _ := kafkaconn.Parts(err) // the whole error for an expired certificate has the current time
	if !works && !recent && (!b.logged || why != b.loggedError) {
		level = slog.LevelWarn
		b.logged, b.loggedError, b.loggedAt = true, why, now
	}
	b.log.Log(context.Background(), level, message, "error", err.Error())
}

// logThrottle logs a warning if a quota throttles us, at most every warnEvery.
func (b *broker) logThrottle(d time.Duration, clientID string, now int64) {
	if b.throttleLoggedAt == 0 || now-b.throttleLoggedAt > int64(warnEvery) {
		b.throttleLoggedAt = now
		b.log.Warn("the broker is throttling coordsvc because of a client quota; if the broker has spare capacity, raise the quota for coordsvc's user or client id", "for", d.Round(time.Millisecond), "client_id", clientID)
	}
}

func (b *broker) logRecovery() {
	if b.logged && b.health.connected {
		b.log.Info("broker is reachable again")
		b.logged = false
	}
}

// note keeps the error for [Cluster.Brokers].
func (b *broker) note(err error) {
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

// trouble returns an error that says why the broker has no connection. While a dial is in progress, it takes care not
// to present the error of an earlier dial as the result of this dial.
func (b *broker) trouble() error {
	if slow := b.slowName(); slow != nil {
		return slow.err
	}

	isFirstAttempt := b.dialing > 0 && (b.lastError == nil || b.health.failedDials == 0)
	switch {
	case isFirstAttempt && b.dialer.Silent() && !b.dialer.SpokeRecently():
		return b.dialer.NoResponseYet()
	case isFirstAttempt:
		return &Error{Kind: Unreachable, Addr: b.addr, Err: ErrStillConnecting}
	case b.dialing > 0 && !slices.Contains([]ErrorKind{Unreachable, Timeout}, KindOf(b.lastError.err)): // these two kinds are still accurate during a dial
		return &Error{Kind: Unreachable, Addr: b.addr, Err: fmt.Errorf("still connecting; the previous attempt failed: %w", b.lastError.err)}
	case b.lastError != nil:
		return b.lastError.err
	default:
		return &Error{Kind: Unreachable, Addr: b.addr, Err: errors.New("not connected")}
	}
}

// BrokerError describes a failed dial or request to a broker.
type BrokerError struct {
	Kind    ErrorKind
	Message string
	// Cause says what failed, without the address. Advice is empty unless the pool knows how to fix it.
	Cause, Advice string
	Time          time.Time
	err           error
}

// Err returns the error itself.
func (e *BrokerError) Err() error { return e.err }
