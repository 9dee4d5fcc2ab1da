package pool

import (
	"container/list"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coordsvc/coordsvc/pool/internal/kafkaconn"
)

// Cluster knows the brokers of one Kafka cluster and keeps connections to them. It is safe for concurrent
// use.
type Cluster struct {
	cfg            Config
	clock          clock
	respondedAt    atomic.Int64 // when any broker last responded on a ready connection; 0: never
	count          counters
	id             identity
	problems       atomic.Pointer[[]AddressProblem] // written under mu
	cutOff         atomic.Pointer[[]string]         // the result of CutOff; written under mu
	lastList       atomic.Pointer[sharedList]       // see shareList
	noIDsUntil     atomic.Int64                     // when the pool may ask brokers for their ids again, see askAgainAfter
	idsPausedUntil atomic.Int64                     // see IDsPaused
	noProbesUntil  atomic.Int64                     // when the pool may probe brokers with madeUpGroups again
	idsDenied      atomic.Bool                      // see IDsDenied
	dialTook       atomic.Int64                     // the duration of the last successful dial

	connections *kafkaconn.Config // the settings for new connections
	zooKeeper   *lane

	base   context.Context // the context of dials, pings and refreshes; Close cancels it
	cancel context.CancelFunc
	work   sync.WaitGroup // the goroutines of the pool
	wakeup chan struct{}  // wakes the background goroutine, see [Cluster.maintain]
	start  sync.Once

	starting chan struct{} // has an element for each caller in [Cluster.giveWay]

	// mu guards the fields below and the marked part of each broker. Nothing waits for the network while it
	// holds mu.
	mu           sync.Mutex
	closed       bool
	brokers      []*broker
	byAddr       map[string]*broker  // by endpointKey
	byNode       map[int32][]*broker // see indexNodes
	discovered   int                 // brokers that Metadata lists
	rotation     int                 // round-robin counter: where the next search of brokers starts
	idle         int                 // idle connections, of all brokers
	dialing      int                 // dials in progress
	slow         int                 // dials that take longer than hedgeAfter
	resting      int                 // connections that a quota throttles
	renewing     int                 // connections that re-authenticate
	renewalAt    int64               // when the next session must be renewed, or 0
	warmAt       int64               // paces background dials, see backgroundDialEvery
	prepareUntil int64               // see [Cluster.Prepare]
	waiters      list.List
	discovery    discovery
	open         map[*conn]struct{}  // all connections, idle or in use
	departed     map[int32]departure // brokers that Metadata listed before, by node id

	forgottenAt int64 // when the pool last replaced a silent connection, see alive.go

	bootstrapCheck *check // compares the bootstrap addresses; nil until it begins
	brokerCheck    *check // asks the brokers for their ids; nil unless it is running
	comparison     comparison
}

// wake makes the background goroutine look for work. It never blocks.
func (c *Cluster) wake() {
	select {
	case c.wakeup <- struct{}{}:
	default:
	}
}

// discovery is the state of the Metadata refresh. [Cluster.mu] guards it.
type discovery struct {
	running   bool
	due       int64
	begun     int64 // when the last refresh began
	appliedAt int64 // when the pool last used a Metadata response
	failures  int
	starved   bool // the last refresh got no connection, so the next new connection triggers a refresh
	none      bool // the broker asked last does not offer Metadata, or has just started and lists no broker
	// startOver is why the next refresh begins with the bootstrap addresses, see rebootstrap.
	startOver string
	// asked has the brokers that sent Metadata in this round. The next refresh asks another one.
	asked []string
	// omittedBy is the broker whose Metadata left out brokers that still respond, and the field omitted has their addresses.
	// The pool drops them only if a second broker omits them, too.
	omittedBy string
	omitted   []string
}

// refreshPause is the minimum time between two refreshes, also after failures.
const refreshPause = time.Second

// refreshSoon schedules an early refresh, because brokers may have joined or left. It still waits for refreshPause
// after the last refresh, because otherwise every failure would cost one more connection.
func (d *discovery) refreshSoon(now int64) { d.due = min(d.due, max(now, d.begun+int64(refreshPause))) }

// departure is what the pool last knew about a broker that Metadata no longer lists.
type departure struct {
	addr  string
	since time.Time
	last  BrokerStatus
}
