package verdict

import (
	"slices"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// An Effect is what speaks against a stop in one partition. A greater one is worse. The numbers are
// those of the API, which describes them.
type Effect int

// The effects.
const (
	NoEffect Effect = iota
	Lagging
	AlreadyFailing
	WritesFail
	Offline
	RecordsLost
	effects // their number
)

// A placement is a partition of any topic, with the other facts that decide about it.
type placement struct {
	partitions.Partition

	minInSync int32 // 0 if it is not known
	unclean   bool
	move      kafkawire.Reassignment // zero if there is none
}

// leaderless is also true if the leader lacks the listener of coordsvc.
func (p placement) leaderless() bool { return p.Leader == kafkawire.NoNode }

// reallyLeaderless is false if the leader only lacks the listener of coordsvc.
func (p placement) reallyLeaderless() bool { return p.leaderless() && !p.Hidden }

// neverWorks reports whether writes fail although all replicas may be in sync.
func (p placement) neverWorks() bool { return p.Hidden || len(p.Replicas) < p.needed() }

// needed returns how many in-sync replicas the partition needs for a write.
func (p placement) needed() int { return max(1, p.Required(p.minInSync)) }

// effectOn has the rule for a partition with a replica on a stopping broker. The first true case counts.
func (s *Stop) effectOn(p *placement) Effect {
	touched, left := s.touches(p), 0
	for _, node := range p.InSync {
		if !s.stops(node) && s.inSync(p, node) {
			left++
		}
	}
	tooFewInSync := !s.whole && left < p.needed()
	fails := p.reallyLeaderless() || tooFewInSync || s.whole && p.neverWorks()
	lagMatters := touched || s.whole
	switch {
	case touched && left == 0 && p.unclean && s.remaining(p.Replicas) != nil:
		return RecordsLost
	case touched && left == 0, s.losesListener(p):
		return Offline
	case touched && left < p.needed():
		return WritesFail
	case s.awaitsLeader(p), fails && !s.givenUp(p) && !s.repairs(p):
		return AlreadyFailing
	case lagMatters && s.awaited(p) != nil:
		return Lagging
	default:
		return NoEffect
	}
}

// losesListener reports whether the next leader lacks the listener of coordsvc. Clients of this listener then
// find no leader.
func (s *Stop) losesListener(p *placement) bool {
	if len(p.Offline) == 0 || !s.stops(p.Leader) {
		return false
	}
	next, fate := p.IfStopped(s.Nodes, 0)
	return fate == partitions.NoCoordinator && s.inSync(p, next)
}

// touches reports whether the stop removes an in-sync replica.
func (s *Stop) touches(p *placement) bool {
	return slices.ContainsFunc(p.InSync, func(node int32) bool { return s.stops(node) && !slices.Contains(p.OnFailedDisk, node) })
}

// inSync does not believe a cluster with ZooKeeper, which lists a dead broker as in sync for a moment.
// With KRaft, an in-sync replica that is not among the brokers only lacks the listener of coordsvc.
func (s *Stop) inSync(p *placement, node int32) bool {
	justDied := s.facts.Quorum.ZooKeeper && !s.runs(node)
	return slices.Contains(p.InSync, node) && !justDied
}

// behind returns the replicas that are not in sync, and may catch up. Without a leader, none can.
func (s *Stop) behind(p *placement) []int32 {
	if p.reallyLeaderless() {
		return nil
	}
	return filter(p.Replicas, func(node int32) bool { return !s.inSync(p, node) && !slices.Contains(s.IgnoreBrokers, node) })
}

// awaited returns the replicas that make a stop wait. A replica that a reassignment adds is not among them, because
// copying it may take hours.
func (s *Stop) awaited(p *placement) []int32 {
	return filter(s.behind(p), func(node int32) bool {
		isCopying := slices.Contains(p.move.Adding, node) && !s.stallsMove(node)
		return !s.stops(node) && !isCopying
	})
}

// stallsMove reports whether a reassignment to this broker keeps the cluster from being healthy.
func (s *Stop) stallsMove(node int32) bool {
	return s.whole && !s.runs(node) && !slices.Contains(s.IgnoreBrokers, node) && s.broker(node).State != partitions.BrokerNotChecked
}

// gone reports whether an ignored broker has left the partition for good.
func (s *Stop) gone(p *placement, node int32) bool {
	serves := s.runs(node) && s.inSync(p, node) && !slices.Contains(p.OnFailedDisk, node)
	return slices.Contains(s.IgnoreBrokers, node) && !serves
}

// givenUp reports whether a failing partition cannot recover without an ignored broker.
func (s *Stop) givenUp(p *placement) bool {
	stays := func(node int32) bool { return !s.gone(p, node) }
	if p.leaderless() && !slices.ContainsFunc(p.ToStart(), stays) {
		return true
	}
	left := len(filter(p.Replicas, stays))
	return left < len(p.Replicas) && left < p.needed()
}

// repairs reports whether a failing partition waits for a disk of a broker that stops. The stop cannot make it worse.
func (s *Stop) repairs(p *placement) bool { return slices.ContainsFunc(p.OnFailedDisk, s.stops) }

// An obstacle is the reason why a stop would harm a partition even with all replicas in sync.
type obstacle int

// The advice is for the greatest obstacle.
const (
	noObstacle obstacle = iota
	noListener
	needsIgnoredBroker
	tooFewReplicas
	oneReplica
	tooManyStop
)

func (s *Stop) obstacleOf(p *placement) obstacle {
	final := *p // after the reassignment
	final.Replicas = filter(p.Replicas, func(node int32) bool { return !slices.Contains(p.move.Removing, node) })
	usable := filter(final.Replicas, func(node int32) bool { return !s.gone(p, node) })
	switch {
	case s.whole && p.Hidden:
		return noListener
	case s.whole && len(final.Replicas) < final.needed():
		return tooFewReplicas
	case !slices.ContainsFunc(final.Replicas, s.stops):
		return noObstacle
	case len(final.Replicas) == 1:
		return oneReplica
	case len(final.Replicas) <= final.needed():
		return tooFewReplicas
	case s.losesListener(p):
		return noListener
	case len(s.remaining(usable)) >= final.needed():
		return noObstacle
	case len(usable) > final.needed():
		return tooManyStop
	default:
		return needsIgnoredBroker
	}
}
