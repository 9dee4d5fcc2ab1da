package sequences

import (
	"fmt"
	"slices"
	"time"
)

// An event changes the world. It runs with [world.mu] held, and returns false if it can't happen now.
type event struct {
	weight int
	run    func(w *world) bool
}

var events = []event{
	{5, stopBroker},
	{2, freezeBroker},
	{4, stopApplyingMetadata},
	{2, cutOffBroker},
	{2, replaceBroker},
	{5, bringBrokerBack},
	{4, loseQuorum},
	{4, regainQuorum},
	{3, createTopics},
	{3, moveLeaders},
	{3, recreateCluster},
	{2, restoreCluster},
	{2, switchToYoungerCluster},
	{4, divertToSecondCluster},
	{2, killAddress},
	{4, repairAddress},
	{8, stopSecondCluster},
}

// runEvent draws one of the events that can happen now, and returns when it is over.
func (w *world) runEvent() {
	var lots []event
	for _, e := range events {
		lots = append(lots, slices.Repeat([]event{e}, e.weight)...)
	}

	for hasHappened := false; !hasHappened; {
		hasHappened = pick(w.random, lots...).run(w)
	}
	w.noteSuspicion()
}

// drawMachine returns a matching machine, or nil. It takes one of brokers 1 to 3, because the routes treat them specially.
func (w *world) drawMachine(matches func(*machine) bool) *machine {
	candidates := filter(w.first.machines[:3], matches)
	if len(candidates) == 0 {
		return nil
	}
	return pick(w.random, candidates...)
}

func stopBroker(w *world) bool {
	m := w.drawMachine((*machine).isUp)
	if m == nil {
		return false
	}

	isControlled := oneIn(w.random, 2) && m.isWorking() && w.first.hasQuorum
	if isControlled {
		w.note("broker %d shuts down", m.node)
		w.first.fence(m.node)
	} else {
		w.note("broker %d is killed", m.node)
	}
	m.stop()
	return true
}

func freezeBroker(w *world) bool {
	m := w.drawMachine((*machine).isWorking)
	if m == nil {
		return false
	}
	w.note("broker %d freezes", m.node)
	m.stall(frozen)
	m.Pause()
	return true
}

func stopApplyingMetadata(w *world) bool {
	m := w.drawMachine((*machine).isWorking)
	if m == nil {
		return false
	}
	w.note("broker %d goes stale", m.node)
	m.stall(stale)
	if oneIn(w.random, 2) {
		moveLeaders(w)
	}
	return true
}

func cutOffBroker(w *world) bool {
	m := w.drawMachine((*machine).isWorking)
	if m == nil {
		return false
	}
	w.note("broker %d is cut off", m.node)
	m.stall(cutOff)
	return true
}

// replaceBroker gives a broker's names to a new machine, which can register only once the old session has expired.
func replaceBroker(w *world) bool {
	old := w.drawMachine((*machine).responds)
	if old == nil || !w.first.hasQuorum {
		return false
	}
	w.note("broker %d is cut off", old.node)
	old.stall(cutOff)
	w.sleep(sessionTimeout + between(w.random, time.Second, 15*time.Second))

	w.note("broker %d is replaced, and the old machine keeps running", old.node)
	old.condition = replaced
	w.startBroker(old.node)
	return true
}

func (w *world) startBroker(node int32) {
	w.first.machines[node-1] = newMachine(w, w.first, node)
	w.first.write(1) // the registration
	w.first.unfence(node)
}

func bringBrokerBack(w *world) bool {
	m := w.drawMachine(func(m *machine) bool { return !m.isWorking() })
	if m == nil || !w.first.hasQuorum {
		return false
	}
	w.note("broker %d returns", m.node)
	if !m.isUp() {
		w.startBroker(m.node)
		return true
	}

	m.condition = working
	m.stalledAt = nil
	m.lastHeartbeat = time.Now()
	m.Resume()
	w.first.unfence(m.node)
	return true
}

// loseQuorum stops the metadata log. Often, only one broker has got the last records.
func loseQuorum(w *world) bool {
	c := w.first
	if !c.hasQuorum {
		return false
	}
	c.hasQuorum = false
	ahead := w.drawMachine((*machine).isWorking)
	if oneIn(w.random, 3) || ahead == nil {
		w.note("the quorum is lost")
		return true
	}

	w.note("the quorum is lost, and broker %d is a record or two ahead", ahead.node)
	c.write(harmlessLag)
	for _, m := range c.machines {
		m.missingRecords = 1 + w.random.Int64N(harmlessLag)
	}
	ahead.missingRecords = 0
	return true
}

func regainQuorum(w *world) bool {
	c := w.first
	if c.hasQuorum {
		return false
	}
	w.note("the quorum returns")
	c.hasQuorum = true
	c.watchedFor = 0
	c.write(1) // the new leader's first record
	for _, m := range c.machines {
		m.missingRecords = 0
	}
	return true
}

func createTopics(w *world) bool {
	if !w.first.hasQuorum {
		return false
	}
	topics := 3 + w.random.IntN(8)
	pause := between(w.random, time.Second, 3*time.Second)
	w.note("%d topics are created, one every %.1fs", topics, pause.Seconds())
	for range topics {
		w.first.write(2 + w.random.Int64N(8)) // one record for the topic, and one for each partition
		w.sleep(pause)
	}
	return true
}

func moveLeaders(w *world) bool {
	if !w.first.hasQuorum {
		return false
	}
	w.note("the leaders move")
	w.first.moveLeaders()
	return true
}

func recreateCluster(w *world) bool {
	config := w.youngerConfig()
	if oneIn(w.random, 3) {
		w.restartCluster(config, "recreated with the same id")
		return true
	}
	config.id += "+"
	w.restartCluster(config, "recreated with a new id")
	return true
}

func restoreCluster(w *world) bool {
	config := w.first.clusterConfig
	config.firstOffset -= config.firstOffset / 10
	w.restartCluster(config, "restored from a backup")
	return true
}

func (w *world) youngerConfig() clusterConfig {
	config := w.first.clusterConfig
	config.firstOffset /= 3
	config.topicID = w.newTopicID()
	return config
}

// restartCluster stops the first cluster, and starts another one under its names. The pool starts over after 15 seconds
// without a response, so the downtime is either shorter or longer than that.
func (w *world) restartCluster(config clusterConfig, how string) {
	w.note("all brokers stop")
	w.stopCluster(w.first)
	quick := between(w.random, time.Second, 10*time.Second)
	slow := between(w.random, 15*time.Second, 40*time.Second)
	w.sleep(pick(w.random, quick, quick, slow))

	w.note("the cluster is %s", how)
	w.takeOver(config)
	w.maybeLeaveBrokerDown(1, 2, 3)
}

func (w *world) takeOver(config clusterConfig) {
	hasSameID := config.id == w.first.id
	w.first = w.startCluster(config)
	w.first.hasGoneBack = hasSameID
	w.hasLostTouch = true
}

func switchToYoungerCluster(w *world) bool {
	w.note("the addresses switch to a younger cluster with the same id, and the old machines fall silent")
	for _, l := range w.links {
		if l.machine.cluster == w.first {
			l.dropTraffic()
		}
	}
	for _, m := range w.machines {
		if m.cluster == w.first {
			m.condition = stopped // without resetting its connections
		}
	}
	w.takeOver(w.youngerConfig())
	return true
}

// drawBootstrapAddr prefers an address that is diverted already, such as the spare one.
func (w *world) drawBootstrapAddr() string {
	addrs := w.bootstrapAddrs()
	diverted := filter(addrs, func(addr string) bool { return w.diversions[addr] != notDiverted })
	if len(diverted) > 0 && !oneIn(w.random, 4) {
		return pick(w.random, diverted...)
	}
	return pick(w.random, addrs...)
}

func (w *world) hasSecondCluster() bool { return w.second != nil && w.second.machine(1).isUp() }

func divertToSecondCluster(w *world) bool {
	addr := w.drawBootstrapAddr()
	if w.hasSecondCluster() && w.diversions[addr] == toSecond {
		return false
	}
	if !w.hasSecondCluster() {
		w.second = w.startCluster(clusterConfig{
			id:             fmt.Sprint("second-", len(w.machines)),
			topicID:        w.newTopicID(),
			host:           secondHost,
			firstOffset:    pick[int64](w.random, 50, 2*oldClusterOffset),
			hasIdleRecords: !oneIn(w.random, 3),
		})
		w.note("a second cluster starts at offset %d, idle records %t", w.second.firstOffset, w.second.hasIdleRecords)
	}
	w.note("%s leads to the second cluster", addr)
	w.divert(addr, toSecond)
	return true
}

func killAddress(w *world) bool {
	addr := w.drawBootstrapAddr()
	how := pick(w.random, refusing, silent)
	if w.diversions[addr] == how {
		return false
	}
	if how == silent {
		w.note("%s falls silent", addr)
	} else {
		w.note("%s refuses connections", addr)
	}
	w.divert(addr, how)
	return true
}

func repairAddress(w *world) bool {
	addr := w.drawBootstrapAddr()
	if addr == spareAddr || w.diversions[addr] == notDiverted {
		return false
	}
	w.note("%s leads to the first cluster again", addr)
	w.divert(addr, notDiverted)
	return true
}

func stopSecondCluster(w *world) bool {
	if !w.hasSecondCluster() {
		return false
	}
	w.note("the second cluster stops")
	w.stopCluster(w.second)
	return true
}
