package sequences

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/internal/testkit/routes"
)

// oldClusterOffset is high enough that each recreation in a sequence can start far below the one before.
const oldClusterOffset = 1_000_000

// A world is everything outside coordsvc.
type world struct {
	setup
	t       *testing.T
	network *kafkatest.Network
	began   time.Time

	// mu guards the fields below, and the clusters, machines and links. An event holds it, except while it sleeps.
	mu        sync.Mutex
	random    *rand.Rand // only the events use it, so that coordsvc's behavior can't change a seed's sequence
	balancing *rand.Rand // the load balancer's choices
	pacing    *rand.Rand // the slow logins and short deadlines

	first      *cluster // the cluster that the route leads to
	second     *cluster // nil until an address leads there
	machines   []*machine
	diversions map[string]diversion
	links      map[string]*link           // by the client's address
	accepted   map[string]*kafkatest.Conn // by the client's address

	history       []string
	hasLostTouch  bool      // the running service has been without a working connection to the first cluster
	lastSuspicion time.Time // when there last was a reason to call a broker outdated
}

func newWorld(t *testing.T, seed uint64) *world {
	random := rand.New(rand.NewPCG(seed, 0))
	w := &world{
		setup:      drawSetup(random),
		t:          t,
		network:    kafkatest.NewNetwork(),
		began:      time.Now(),
		random:     random,
		balancing:  rand.New(rand.NewPCG(seed, 1)),
		pacing:     rand.New(rand.NewPCG(seed, 2)),
		diversions: map[string]diversion{},
		links:      map[string]*link{},
		accepted:   map[string]*kafkatest.Conn{},
	}
	w.network.SetSilent(string(silent), true)
	w.diversions[spareAddr] = pick(random, refusing, refusing, silent)

	w.first = w.startCluster(clusterConfig{
		id:             "first",
		topicID:        w.newTopicID(),
		host:           routes.AdvertisedHost,
		firstOffset:    oldClusterOffset,
		hasIdleRecords: w.hasIdleRecords,
	})
	w.maybeLeaveBrokerDown(2, 3)
	return w
}

func (w *world) newTopicID() [16]byte {
	return [16]byte{1, byte(len(w.machines)), byte(len(w.machines) >> 8)}
}

func (w *world) startCluster(config clusterConfig) *cluster {
	c := &cluster{clusterConfig: config, hasQuorum: true, began: time.Now(), lastChange: time.Now()}
	c.truth = view{offset: config.firstOffset, moves: w.random.IntN(partitions)}
	for i := range w.size {
		c.machines = append(c.machines, newMachine(w, c, i+1))
		c.truth.brokers = append(c.truth.brokers, i+1)
	}
	return c
}

// maybeLeaveBrokerDown sometimes takes one of the nodes out of a cluster that has just started.
func (w *world) maybeLeaveBrokerDown(nodes ...int32) {
	if !oneIn(w.random, 3) {
		return
	}
	node := pick(w.random, nodes...)
	w.first.machine(node).stop()
	w.first.fence(node)
	w.note("broker %d doesn't start", node)
}

// stopCluster stops all machines of c, including those that were replaced.
func (w *world) stopCluster(c *cluster) {
	for _, m := range w.machines {
		if m.cluster == c {
			m.stop()
		}
	}
}

// note adds a line to the history that a failure prints.
func (w *world) note(format string, args ...any) {
	w.history = append(w.history, w.clock(time.Now())+"  "+fmt.Sprintf(format, args...))
}

func (w *world) clock(t time.Time) string { return fmt.Sprintf("%5.1fs", t.Sub(w.began).Seconds()) }

// sleep lets time pass during an event. The caller holds w.mu.
func (w *world) sleep(d time.Duration) {
	w.mu.Unlock()
	defer w.mu.Lock()
	time.Sleep(d)
}

// tick runs the controllers, and notes what the running service can have seen.
func (w *world) tick(running *process) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.first.tick()
	if w.second != nil {
		w.second.tick()
	}
	w.noteSuspicion()

	inTouch := filter(running.links, func(l *link) bool { return l.machine.cluster == w.first && l.works() })
	seesItWork := slices.ContainsFunc(inTouch, func(l *link) bool { return l.machine.isWorking() })
	w.hasLostTouch = w.hasLostTouch || len(inTouch) == 0
	switch {
	case !seesItWork:
		w.first.watchedFor = 0
	case w.first.hasQuorum:
		w.first.watchedFor += idleInterval
		w.first.wasWatched = w.first.wasWatched || w.first.watchedFor >= longPause
	}
}

// noteSuspicion notes the time, unless all brokers that respond belong to the first cluster and have a growing offset.
func (w *world) noteSuspicion() {
	isSuspect := func(m *machine) bool { return m.responds() && (!m.isWorking() || m.cluster != w.first) }
	offsetsGrow := w.release == withKRaft && w.first.offsetGrows()
	if !offsetsGrow || slices.ContainsFunc(w.machines, isSuspect) {
		w.lastSuspicion = time.Now()
	}
}
