package pool

// By default, an idle controller writes two records per second, so an offset that stands still on all connections is a
// sign of trouble. But with metadata.max.idle.interval.ms=0, or behind a proxy that caches ApiVersions, it means nothing.
// No broker reports which case applies, so this file works it out from how the offset grows.

const (
	// tickTrials is how many readings, tickWithin apart, must each show growth when the pool first meets a cluster.
	tickTrials = 5
	// steadyRounds is how many readings in a row must show growth otherwise. Creating a few topics must not be enough.
	steadyRounds = 20
	// maxStandstills is how many standstills, with only single changes between them, show that there are no idle records.
	maxStandstills = 3
)

// ticks is what the pool knows about whether the controller writes idle records.
type ticks struct {
	isRegular   bool // it does
	trials      int  // how many of the first quick readings are still to come
	standstills int  // how many standstills have begun since the offset last grew twice in a row
}

// noteReading records that a connection's offset has now changed streak times in a row. The trials use only the leader.
func (t *ticks) noteReading(streak int, isLeader bool) {
	if isLeader && t.trials > 0 {
		t.trials--
		t.isRegular = t.trials == 0 && streak > 0
		if streak == 0 {
			t.trials = 0
		}
	}
	if streak > 1 {
		t.standstills = 0
	}
	if streak >= steadyRounds {
		t.isRegular = true
	}
}

// StandsStill reports whether the cluster's metadata has stopped changing on every broker that the pool can reach. Either
// the controllers have lost their quorum, or those brokers have lost contact with them. StandsStill takes no lock and
// sends no request.
func (c *Cluster) StandsStill() bool { return c.standsStill.Load() }

// isStill reports whether no offset grows, whatever the reason. The caller holds c.mu.
func (c *Cluster) isStill(now instant) bool {
	for cn := range c.conns() {
		isRecent := now.Sub(cn.progress.readAt) < 2*offsetsInterval
		if isRecent && cn.progress.streak > 0 {
			return false
		}
	}
	f := &c.frontier
	return f.leader != nil && f.readAt.Sub(f.movedAt) >= settleTime
}

// noteStandstill updates the result of [Cluster.StandsStill]. The caller holds c.mu.
func (c *Cluster) noteStandstill(isStill bool) {
	t := &c.frontier.ticks
	switch wasStill := c.StandsStill(); {
	case wasStill && !isStill:
		c.standsStill.Store(false)
		if c.frontier.leader != nil {
			c.cfg.Logger.Info("the brokers are applying metadata again")
		}
	case wasStill || !isStill || !t.isRegular:
	case t.standstills == maxStandstills:
		*t = ticks{}
	default:
		t.standstills++
		c.standsStill.Store(true)
		c.cfg.Logger.Warn("no broker that coordsvc can reach is applying metadata, so results may be out of date; check the controllers, and the network between them and the brokers")
	}
}
