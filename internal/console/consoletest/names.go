package consoletest

import (
	"strings"
	"testing"

	"github.com/coordsvc/coordsvc/internal/democluster"
	"github.com/coordsvc/coordsvc/internal/server"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// LongNames lists group names that are long, but not unusual. The first two differ only in the middle, and the last has no
// dash at which a line could break.
var LongNames = []string{
	"connect-cluster-production-eu-west-1-jdbc-sink-customers-v2-consumer-group",
	"connect-cluster-production-eu-west-2-jdbc-sink-invoices-v2-consumer-group",
	strings.Repeat("com.example.billing_", 12) + "listener",
}

// StartWithNames is like [Start], but serves one healthy cluster whose keys are easy to misread. The groups in [LongNames]
// are rebalancing. The site has no policy, because a policy keeps coordsvc from looking for a key under the other key type.
func StartWithNames(t testing.TB, changes ...func(*server.Config)) *Site {
	t.Helper()
	layout := democluster.Layout{
		Brokers:          3,
		Groups:           []string{"orders", "payments", "shipping", "my group", "eu,us"},
		TransactionalIDs: []string{"ledger-1", "ledger-2"},
	}
	for _, name := range LongNames {
		layout.OddGroups = append(layout.OddGroups, kafkawire.ListedGroup{ID: name, ProtocolType: "consumer", Type: "classic", State: "PreparingRebalance"})
	}

	withoutPolicy := func(cfg *server.Config) { cfg.Auth.PolicyFile = "" }
	site := new(Site)
	site.serve(t, []scene{{"names", layout}}, append(changes, withoutPolicy)...)
	return site
}
