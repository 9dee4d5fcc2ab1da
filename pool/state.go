package pool

import (
	"container/list"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coordsvc/coordsvc/internal/lograte"
	"github.com/coordsvc/coordsvc/pool/internal/kafkaconn"
)

// Cluster knows the brokers of one Kafka cluster and keeps connections to them. It is safe for concurrent
// use.
type Cluster struct {
	cfg             Config
	clock           clock
	respondedAt     atomicOf[instant] // when any broker last responded on a ready connection; 0: never
	count           counters
	logRate         lograte.Limiter
	id              identity
	problems        atomic.Pointer[[]AddressProblem] // the result of AddressProblems; written under mu
	standsStill     atomic.Bool                      // the result of StandsStill; written under mu
	bootstrapCheck  atomic.Pointer[task]             // the work of CheckBootstrap, or nil until it begins; written under mu
	advertisedCheck atomic.Pointer[task]             // the work of checkAdvertised; written before bootstrapCheck
	suspectsLag     atomic.Bool                      // the result of SuspectsLag; written under mu
	lastList        atomic.Pointer[sharedList]       // the latest broker list, which shareList reuses
	noIDsUntil      atomicOf[instant]                // a broker refused to show its configs; don't ask again until then
	idsPausedUntil  atomicOf[instant]                // until when not to ask any broker for its id, see IDsPaused
	noProbesUntil   atomicOf[instant]                // ACLs denied the requests of askByGroups; don't retry until then
	idsDenied       atomic.Bool                      // the result of IDsDenied
	dialTook        atomicOf[time.Duration]          // the duration of the last successful dial

	connections *kafkaconn.Config // the settings for new connections
	zooKeeper   *lane             // the lane for requests that need ZooKeeper, shared by all brokers

	base   context.Context // the context of dials, pings and refreshes; Close cancels it
	cancel context.CancelFunc
	work   sync.WaitGroup // the goroutines of the pool
	wakeup chan struct{}  // wakes the background goroutine, see [Cluster.maintain]
	start  sync.Once

	givingWay chan struct{} // a semaphore that limits the callers in [Cluster.giveWay]

	// mu guards the fields below, and the fields of each broker that are marked "Under mu". Nobody waits for the network
	// while holding mu.
	mu           sync.Mutex
	closed       bool
	brokers      []*broker
	byAddr       map[string]*broker  // the brokers by lowercase host:port, see endpointKey
	byNode       map[int32][]*broker // the brokers by node id; indexNodes rebuilds it
	discovered   int                 // the number of distinct addresses of the discovered brokers
	rotation     int                 // round-robin counter: where the next search of brokers starts
	idle         int                 // idle connections, of all brokers
	dialing      int                 // dials in progress
	slowDials    int                 // dials in progress that count as slow, see hedgeAfter and hedgeSlowDNSAfter
	throttled    int                 // connections that are held back because of a client quota
	warmAt       instant             // a time that paces background dials; each dial moves it backgroundDialEvery ahead
	warmNext     int                 // whose turn it is for a background dial, so that hanging dials can't starve a broker
	prepareUntil instant             // when the effect of [Cluster.Prepare] ends
	waiters      list.List
	discovery    discovery
	open         map[*conn]struct{}  // all connections, idle or in use
	returning    map[*conn]instant   // the connections in upkeep, and when callers stop waiting for each
	departed     map[int32]departure // the brokers that Metadata no longer lists, by node id

	pingAllAt   instant // when something last gave reason to ping all brokers at once, such as a silent connection
	frontier    frontier
	lister      *conn    // the connection with the newest broker list, or nil
	doubted     int      // the number of connections to addresses that are behind or outdated
	isSearching bool     // a search of evidence_search.go is running
	claims      []*claim // the offsets that the first check has heard before a login

	addressChangedAt instant // when a bootstrap address last began to lead to a cluster, except in its first sighting

	brokerCheck *task // asks the brokers for their ids; nil unless it is running
	comparison  comparison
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
	running          *task // the refresh in progress, or nil
	due              instant
	begun            instant // when the last refresh began
	appliedAt        instant // when the pool last used a Metadata response
	failures         int
	lackedConnection bool // the last refresh got no connection, so the next new connection triggers a refresh
	foundNoBrokers   bool // the last refresh found that Metadata is not offered, or lists no broker yet
	// rebootstrapReason says why the pool must start over from the bootstrap addresses. If it is set, the background
	// goroutine calls [Cluster.rebootstrap].
	rebootstrapReason string
	// askedAddrs has the addresses that were used for recent Metadata refreshes. The next refresh prefers another address,
	// so that the brokers take turns.
	askedAddrs []string
	// These two fields are set when a Metadata response leaves out brokers that seem to work. The response may be outdated, so
	// the pool keeps those brokers for now (see [Cluster.keepOmitted]).
	omittingSender string   // the address that sent the response
	omittedAddrs   []string // the addresses of the brokers that it left out
}

// refreshPause is the shortened interval between Metadata refreshes when the pool needs an early refresh (see
// [discovery.refreshSoon]). The retry of a failed refresh has its own backoff, and may come sooner.
const refreshPause = time.Second

// refreshSoon schedules an early Metadata refresh after a failure, because brokers may have joined or left. Each refresh
// may need a new connection, so early refreshes start at least refreshPause apart, even in a burst of failures.
func (d *discovery) refreshSoon(now instant) { d.due = min(d.due, max(now, d.begun.Add(refreshPause))) }

// departure is what the pool last knew about a broker that Metadata no longer lists.
type departure struct {
	addr  string
	since time.Time
	last  BrokerStatus
}
