package singlefault

import (
	"fmt"
	"slices"
	"strings"
)

// balancerAddr is a load balancer, which sends each new connection to any broker that accepts connections.
const balancerAddr = "balancer:9092"

func advertisedHost(node int32) string { return fmt.Sprint("broker-", node) }

func advertisedAddr(node int32) string { return advertisedHost(node) + ":9092" }

// aliasAddr leads to one broker, but is not advertised, like a port that Docker publishes.
func aliasAddr(node int32) string { return fmt.Sprintf("alias-%d:9092", node) }

// A route is a way to reach the cluster.
type route struct {
	name        string
	bootstrap   []string
	blocks      func(node int32) bool // whether the broker's advertised address is unreachable; nil if they all work
	hangs       bool                  // a dial to a blocked address hangs, instead of being refused
	isMapped    bool                  // kafka.address-map redirects the advertised addresses to the aliases
	noDiscovery bool
}

var (
	advertised = []string{advertisedAddr(1), advertisedAddr(2), advertisedAddr(3)}
	aliases    = []string{aliasAddr(1), aliasAddr(2), aliasAddr(3)}
	balancer   = []string{balancerAddr}
)

var routes = []route{
	{name: "advertised", bootstrap: advertised},
	{name: "one bootstrap", bootstrap: advertised[:1]},
	{name: "balancer and advertised", bootstrap: balancer},
	{name: "only balancer", bootstrap: balancer, blocks: allBut()},
	{name: "balancer and one advertised", bootstrap: balancer, blocks: allBut(1)},
	{name: "aliases", bootstrap: aliases, blocks: allBut()},
	{name: "aliases and firewall", bootstrap: aliases, blocks: allBut(), hangs: true},
	{name: "aliases and one advertised", bootstrap: aliases, blocks: allBut(1)},
	{name: "aliases and two advertised", bootstrap: aliases, blocks: allBut(1, 2), hangs: true},
	{name: "address map", bootstrap: advertised, blocks: allBut(), isMapped: true},
	{name: "no discovery", bootstrap: advertised, noDiscovery: true},
	{name: "no discovery on aliases", bootstrap: aliases, blocks: allBut(), noDiscovery: true},
	{name: "no discovery on balancer", bootstrap: balancer, noDiscovery: true},
}

func allBut(reachable ...int32) func(int32) bool {
	return func(node int32) bool { return !slices.Contains(reachable, node) }
}

func (r route) isBlocked(node int32) bool { return r.blocks != nil && r.blocks(node) }

// leadsTo returns the broker behind an advertised address or an alias, or false if the route blocks the address.
func (r route) leadsTo(addr string) (node int32, isReachable bool) {
	kind, idAndPort, _ := strings.Cut(addr, "-")
	if _, err := fmt.Sscanf(idAndPort, "%d:", &node); err != nil {
		return 0, false
	}
	return node, kind == "alias" || !r.isBlocked(node)
}
