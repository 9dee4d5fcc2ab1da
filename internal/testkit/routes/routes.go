// Package routes lists the ways in which coordsvc can reach a cluster, for the tests that simulate one.
package routes

import (
	"fmt"
	"slices"
	"strings"
)

// BalancerAddr is a load balancer, which sends each new connection to any broker that accepts connections.
const BalancerAddr = "balancer:9092"

// AdvertisedHost returns the host that a broker has in Metadata.
func AdvertisedHost(node int32) string { return fmt.Sprint("broker-", node) }

// AdvertisedAddr returns the address that a broker has in Metadata.
func AdvertisedAddr(node int32) string { return AdvertisedHost(node) + ":9092" }

// AliasAddr returns an address that leads to one broker, but is not advertised, like a port that Docker publishes.
func AliasAddr(node int32) string { return fmt.Sprintf("alias-%d:9092", node) }

// A Route is a way to reach the cluster.
type Route struct {
	Name        string
	Bootstrap   []string
	Hangs       bool // a dial to a blocked address hangs, instead of being refused
	IsMapped    bool // kafka.address-map redirects the advertised addresses to the aliases
	NoDiscovery bool

	blocks func(node int32) bool // whether the broker's advertised address is unreachable; nil if they all work
}

var (
	advertised = []string{AdvertisedAddr(1), AdvertisedAddr(2), AdvertisedAddr(3)}
	aliases    = []string{AliasAddr(1), AliasAddr(2), AliasAddr(3)}
	balancer   = []string{BalancerAddr}
)

// All has every route. The cluster needs at least three brokers.
var All = []Route{
	{Name: "advertised", Bootstrap: advertised},
	{Name: "one bootstrap", Bootstrap: advertised[:1]},
	{Name: "balancer and advertised", Bootstrap: balancer},
	{Name: "only balancer", Bootstrap: balancer, blocks: allBut()},
	{Name: "balancer and one advertised", Bootstrap: balancer, blocks: allBut(1)},
	{Name: "aliases", Bootstrap: aliases, blocks: allBut()},
	{Name: "aliases and firewall", Bootstrap: aliases, blocks: allBut(), Hangs: true},
	{Name: "aliases and one advertised", Bootstrap: aliases, blocks: allBut(1)},
	{Name: "aliases and two advertised", Bootstrap: aliases, blocks: allBut(1, 2), Hangs: true},
	{Name: "address map", Bootstrap: advertised, blocks: allBut(), IsMapped: true},
	{Name: "no discovery", Bootstrap: advertised, NoDiscovery: true},
	{Name: "no discovery on aliases", Bootstrap: aliases, blocks: allBut(), NoDiscovery: true},
	{Name: "no discovery on balancer", Bootstrap: balancer, NoDiscovery: true},
}

func allBut(reachable ...int32) func(int32) bool {
	return func(node int32) bool { return !slices.Contains(reachable, node) }
}

// IsBlocked reports whether a broker's advertised address is unreachable.
func (r Route) IsBlocked(node int32) bool { return r.blocks != nil && r.blocks(node) }

// LeadsTo returns the broker behind an advertised address or an alias, or false if the route blocks the address.
func (r Route) LeadsTo(addr string) (node int32, isReachable bool) {
	kind, idAndPort, _ := strings.Cut(addr, "-")
	if _, err := fmt.Sscanf(idAndPort, "%d:", &node); err != nil {
		return 0, false
	}
	return node, kind == "alias" || !r.IsBlocked(node)
}

// AddressMap returns kafka.address-map for a cluster of the given size, or nil if the route has none.
func (r Route) AddressMap(brokers int32) map[string]string {
	if !r.IsMapped {
		return nil
	}
	targets := map[string]string{}
	for i := range brokers {
		targets[AdvertisedAddr(i+1)] = AliasAddr(i + 1)
	}
	return targets
}
