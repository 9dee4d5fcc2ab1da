package main

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"sync/atomic"
)

// A deployment is a group of coordsvc instances that receive calls round-robin, as with client-side load balancing.
type deployment struct {
	*contender
	instances []*server
}

func (b *bench) deploy(c *cluster, replicas int) (*deployment, error) {
	d := &deployment{contender: &contender{name: strconv.Itoa(replicas)}}
	var askers []asker
	var stops []func()
	d.stop = func() {
		for _, stop := range stops {
			stop()
		}
	}
	for range replicas {
		s, err := startCoordsvc(b.program, c.bootstrap, nil)
		if err != nil {
			d.stop()
			return nil, err
		}
		stops = append(stops, s.stop)
		d.instances = append(d.instances, s)
		ask, stop, err := grpcAsker(s.grpc, connectionsOfCallers, nil)
		if err != nil {
			d.stop()
			return nil, err
		}
		stops = append(stops, stop)
		askers = append(askers, ask)
	}
	var turn atomic.Uint64
	d.ask = func(ctx context.Context, caller int, q *keyset) error {
		return askers[turn.Add(1)%uint64(len(askers))](ctx, caller, q)
	}
	return d, nil
}

const (
	connectionsOpen figure = "connections"
	residentSum     figure = "total memory" // MiB
)

// meter adds up the CPU time, memory, requests and broker connections of all instances.
func (d *deployment) meter() (figures, error) {
	f := figures{}
	for _, s := range d.instances {
		used, err := cpuTime(s.cmd.Process.Pid)
		if err != nil {
			return nil, err
		}
		resident, err := memory(s.cmd.Process.Pid, residentNow)
		if err != nil {
			return nil, err
		}
		f[serverCPU] += float64(used.Microseconds())
		f[residentSum] += resident
		requests, err := s.requests()
		if err != nil {
			return nil, err
		}
		f[requestsPer] += requests
		if err := s.scrape(func(series string, value float64) {
			if strings.HasPrefix(series, `coordsvc_pool_connections{`) && !strings.Contains(series, "dialing") {
				f[connectionsOpen] += value
			}
		}); err != nil {
			return nil, err
		}
	}
	return f, nil
}

// measure measures the deployment under a load for one round.
func (d *deployment) measure(c *cluster, l load) (figures, error) {
	before, err := d.meter()
	if err != nil {
		return nil, err
	}
	f, err := run(c, d.contender, l, c.keyset)
	if err != nil {
		return nil, err
	}
	after, err := d.meter()
	if err != nil {
		return nil, err
	}
	if f[connectionsOpen] = after[connectionsOpen]; f[connectionsOpen] == 0 || after[requestsPer] == before[requestsPer] {
		return nil, errors.New("the metrics know of no connection or request to a broker")
	}
	f[residentSum] = after[residentSum]
	f[requestsPer] = (after[requestsPer] - before[requestsPer]) / f[keysAnswered]
	f[serverCPU] = (after[serverCPU] - before[serverCPU]) / f[keysAnswered]
	return f, nil
}

// replicas measures 64 callers spread over 1, 2 and 4 coordsvc instances.
func (b *bench) replicas(c *cluster) error {
	b.progress("instances (%s)", c.name)
	var deployments []*deployment
	for _, n := range []int{1, 2, 4} {
		d, err := b.deploy(c, n)
		if err != nil {
			return err
		}
		defer d.stop()
		deployments = append(deployments, d)
	}
	measure := func(d *deployment) (figures, error) { return d.measure(c, b.load(64, 1)) }
	if _, err := takeTurns(1, deployments, measure); err != nil { // to warm up
		return err
	}
	found, err := takeTurns(b.rounds, deployments, measure)
	for d, figures := range found {
		b.record("instances", d.name, figures)
	}
	return err
}
