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
	cfg           Config
	clock         clock
	respondedAt   atomic.Int64 // when any broker last responded on a ready connection; 0: never
	count         counters
	id            identity
	problems      atomic.Pointer[[]AddressProblem] // written under mu
	cutOff        atomic.Pointer[[]string]         // the result of CutOff; written under mu
	noIDsUntil    atomic.Int64                     // see askAgainAfter
	noProbesUntil atomic.Int64                     // the same for made-up groups
	idsDenied     atomic.Bool                      // see IDsDenied
	dialTook      atomic.Int64                     // the duration of the last successful dial

	connections *kafkaconn.Config // how to make them
	zooKeeper   *lane

	base   context.Context // of dials, pings and refreshes; ends with Close
	cancel context.CancelFunc
	work   sync.WaitGroup // the goroutines of the pool
	wakeup chan struct{}  // wakes the background
	start  sync.Once

	// mu guards the fields below and the marked part of each broker. Nothing waits for the network while it
	// holds mu.
	mu           sync.Mutex
	closed       bool
	brokers      []*broker
	byAddr       map[string]*broker  // by endpointKey
	byNode       map[int32][]*broker // see indexNodes
	discovered   int                 // brokers that Metadata lists
	rotation     int                 // where the rotation of brokers stands
	idle         int                 // idle connections, of all brokers
	dialing      int                 // dials in progress
	slow         int                 // dials that take longer than hedgeAfter
	resting      int                 // connections that a quota throttles
	renewing     int                 // connections that re-authenticate
	renewalAt    int64               // when the next session must be renewed, or 0
	warmAt       int64               // paces the dials of the background, see backgroundDialEvery
	prepareUntil int64               // see [Cluster.Prepare]
	waiters      list.List
	discovery    discovery
	open         map[*conn]struct{}  // all connections, idle or in use
	departed     map[int32]departure // brokers that Metadata listed before, by node id

	lastList    brokerList // brokers that list the same brokers share this map
	forgottenAt int64      // when the pool last replaced a silent connection, see alive.go

	bootstrapCheck *check // nil: not begun
	brokerCheck    *check // nil: not running
	comparison     comparison
}

// wake makes the background look for work. It never waits.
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
	starved   bool // the last refresh got no connection; the next begins with the first new one
	none      bool // the last broker does not offer Metadata, or has just started and lists no broker
	// startOver is why the next refresh begins with the bootstrap addresses, see rebootstrap.
	startOver string
	// asked has the brokers that sent Metadata in this round. The next refresh asks another one.
	asked []string
	// omittedBy is the broker whose Metadata lacks brokers that still respond, the omitted ones. The pool
	// drops them only if a second broker omits them, too.
	omittedBy string
	omitted   []string
}

// refreshPause is the minimum time between two refreshes, also after failures.
const refreshPause = time.Second

// refreshSoon makes a refresh due, because brokers may have come or gone. A pause after the last one remains, or
// every failure would cost one more connection.
func (d *discovery) refreshSoon(now int64) { d.due = min(d.due, max(now, d.begun+int64(refreshPause))) }

// departure is what the pool last knew about a broker that Metadata no longer lists.
type departure struct {
	addr  string
	since time.Time
	last  BrokerStatus
}
