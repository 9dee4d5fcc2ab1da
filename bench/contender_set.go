package main

import (
	"fmt"
)

// connectionsOfCallers is the number of gRPC connections that the callers share.
const connectionsOfCallers = 4

// A contenderSet starts the services and clients that are compared on one cluster, and stops them together.
type contenderSet struct {
	b       *bench
	c       *cluster
	members []*contender
	ours    *server
	err     error // the first startup error; once it is set, nothing more is started
}

func (set *contenderSet) stop() {
	for _, x := range set.members {
		x.stop()
		if x.server != nil {
			x.server.stop()
		}
	}
}

func (set *contenderSet) add(x *contender, stop func(), err error) *contender {
	if err != nil {
		if set.err == nil {
			set.err = fmt.Errorf("%s: %w", x.name, err)
		}
		if x.server != nil {
			x.server.stop()
		}
		return nil
	}
	x.stop = stop
	set.members = append(set.members, x)
	return x
}

// coordsvc starts the coordsvc binary with the extra flags, and adds a contender that calls it over gRPC.
func (set *contenderSet) coordsvc(name string, connections int, flags ...string) *contender {
	return set.coordsvcWith(nil, name, connections, flags...)
}

// oneThread adds a coordsvc instance that runs with GOMAXPROCS=1.
func (set *contenderSet) oneThread(connections int) *contender {
	return set.coordsvcWith([]string{"GOMAXPROCS=1"}, "GOMAXPROCS=1", connections)
}

func (set *contenderSet) coordsvcWith(env []string, name string, connections int, flags ...string) *contender {
	x := &contender{name: name}
	if set.err != nil {
		return nil
	}
	var err error
	if x.server, err = startCoordsvc(set.b.program, set.c.bootstrap, env, flags...); err != nil {
		return set.add(x, nil, err)
	}
	set.ours = x.server
	return set.overGRPC(x, connections, nil)
}

// overGRPC connects x to its server's gRPC port and adds x to the set. If x is the no-op service, which returns the same
// coordinator for every key, pass that coordinator as want, so that it counts as correct. Otherwise pass nil.
func (set *contenderSet) overGRPC(x *contender, connections int, want *coordinator) *contender {
	ask, stop, err := grpcAsker(x.server.grpc, connections, want)
	x.ask = ask
	return set.add(x, stop, err)
}

// rest adds a contender that calls the most recently started coordsvc over REST.
func (set *contenderSet) rest(name string) *contender {
	if set.err != nil {
		return nil
	}
	x := &contender{name: name, server: set.ours}
	ask, stop := restAsker(set.ours.rest)
	x.ask = ask
	return set.add(x, stop, nil)
}

// service starts and adds one of the baseline services in contenders.go.
func (set *contenderSet) service(kind string, connections int) *contender {
	if set.err != nil {
		return nil
	}
	x := &contender{name: kind}
	var err error
	if x.server, err = startContender(kind, set.c.bootstrap); err != nil {
		return set.add(x, nil, err)
	}
	var want *coordinator
	if kind == noopService {
		want = &noopAnswer
	}
	return set.overGRPC(x, connections, want)
}

func (set *contenderSet) direct(name string, callers int, overKadm bool) *contender {
	if set.err != nil {
		return nil
	}
	x := &contender{name: name, count: new(requestCount)}
	ask, stop, err := kgoAsker(set.c.bootstrap, callers, overKadm, x.count)
	x.ask = ask
	return set.add(x, stop, err)
}
