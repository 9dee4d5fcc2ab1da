package singlefault

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/routes"
)

// A limit is an exception that the manual admits. Don't add one just to make a cell pass: first show that the pool can't
// do better, and tell users the way out.
type limit struct {
	page      string
	says      string
	allows    violation
	faults    []string
	appliesTo func(cell) bool
}

var limits = []limit{
	{
		page:      "rest.md",
		says:      "for clusters with ZooKeeper, whose brokers don't report what they have applied",
		allows:    wrongResult,
		faults:    []string{"stale"},
		appliesTo: func(c cell) bool { return c.release == withZooKeeper },
	},
	{
		page:      "operations.md",
		says:      "With ZooKeeper, results can be wrong without a warning",
		allows:    wrongResult,
		faults:    []string{"cut off", "replaced"},
		appliesTo: func(c cell) bool { return c.hasOnlyBalancer() && c.release == withZooKeeper },
	},
	{
		// Some of these faults rarely fail a lookup, but the load balancer may choose the same broker any number of times.
		page:      "operations.md",
		says:      "Lookups can fail for as long as the load balancer connects coordsvc to a faulty broker",
		allows:    failedLookup,
		faults:    []string{"frozen", "slow", "resets", "resets lookups", "not available", "loading", "login refused"},
		appliesTo: cell.hasOnlyBalancer,
	},
	{
		// With one key per request, a large call takes all connections to the address, so pool.max-connections-per-broker
		// forbids a new one.
		page:      "operations.md",
		says:      "a large call can also time out if a firewall has dropped the connections to a broker",
		allows:    failedLookup,
		faults:    []string{"connections dropped"},
		appliesTo: func(c cell) bool { return c.hasOnlyBalancer() && c.release == withZooKeeper && c.load == bulk },
	},
}

func (c cell) allows(v violation) bool {
	return slices.ContainsFunc(limits, func(l limit) bool {
		return l.allows == v && c.hasFault(l.faults...) && l.appliesTo(c)
	})
}

// hasOnlyBalancer reports whether the healthy brokers can be reached only through a load balancer.
func (c cell) hasOnlyBalancer() bool {
	isAdvertisedAndHealthy := func(node int32) bool { return node != c.node && !c.route.IsBlocked(node) }
	usesAdvertised := !c.route.NoDiscovery && slices.ContainsFunc(faultyNodes, isAdvertisedAndHealthy)
	return slices.Contains(c.route.Bootstrap, routes.BalancerAddr) && !usesAdvertised
}

func TestManualAdmitsEveryLimit(t *testing.T) {
	for _, l := range limits {
		page, err := os.ReadFile("../../../docs/" + l.page)
		require.NoError(t, err)
		assert.True(t, strings.Contains(string(page), l.says), "%s doesn't say %q", l.page, l.says)
	}
}
