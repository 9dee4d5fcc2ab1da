package pool

import "time"

// By default, an idle controller writes two records per second, so an offset that stands still on all connections is a
// sign of trouble. But with metadata.max.idle.interval.ms=0, or behind a proxy that caches ApiVersions, it means nothing.
// No broker reports which case applies, so this file works it out from how the offset grows.

const (
	// tickTrials is how many readings, tickWithin apart, must each show growth. The pool tries that when it first meets a
	// cluster, and again once the offset has kept growing for retryTrialsAfter.
	tickTrials       = 5
	retryTrialsAfter = 35 * time.Second
	// steadyAfter is how long the offset must keep growing if idle records are too far apart to pass the trials.
	steadyAfter = 3 * time.Minute
	// maxStandstills is how many standstills, with only single changes between them, show that there are no idle records.
	maxStandstills = 3
)

// ticks is what the pool knows about whether the controller writes idle records.
type ticks struct {
	isRegular   bool  // it does
	trials      int   // how many quick readings of the leader are still to come
	floor       int64 // the floor when the last standstill began
	standstills int   // how many standstills have begun since the offset last grew twice in a row
}

func (t *ticks) noteTrial(hasPassed bool) {
	switch {
	case t.trials == 0:
	case hasPassed:
		t.trials--
		t.isRegular = t.trials == 0
	default:
		t.trials = 0
	}
}

// noteGrowth records that a connection's offset has grown at each reading for the duration d.
func (t *ticks) noteGrowth(d time.Duration) {
	t.standstills = 0
	if d >= steadyAfter {
		*t = ticks{isRegular: true}
	} else if d >= retryTrialsAfter && !t.isRegular && t.trials == 0 {
		t.trials = tickTrials
	}
}

// StandsStill reports whether the cluster's metadata has stopped changing on every broker that the pool can reach. Either
// the controllers have lost their quorum, or those brokers have lost contact with them. StandsStill takes no lock and
// sends no request.
func (c *Cluster) StandsStill() bool { return c.standsStill.Load() }

// noteStandstill updates the result of [Cluster.StandsStill]. The caller holds c.mu.
func (c *Cluster) noteStandstill() {
	t, isStill := &c.frontier.ticks, c.frontier.isStill
	switch wasStill := c.StandsStill(); {
	case wasStill && !isStill:
		c.standsStill.Store(false)
		if c.frontier.leader != nil {
			c.cfg.Logger.Info("the brokers are applying metadata again")
		}
	case wasStill || !isStill || !t.isRegular:
	case t.standstills == maxStandstills && t.floor != c.frontier.floor:
		*t = ticks{}
	default:
		if t.floor != c.frontier.floor { // otherwise the pool has only lost sight of the last one
			t.standstills++
		}
		t.floor = c.frontier.floor
		c.standsStill.Store(true)
		c.cfg.Logger.Warn("no broker that coordsvc can reach is applying metadata, so results may be out of date; check the controllers, and the network between them and the brokers")
	}
}
