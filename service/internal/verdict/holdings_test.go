package verdict

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/service/internal/inspect"
)

func TestSafeStopSaysWhatTheBrokersHoldAndWhichOthersFail(t *testing.T) {
	orders := topic("orders", "123", "123", 1)
	fiveBrokers := func(c *cluster) { c.view.Brokers = nodes("12356") }
	broker5IsSilent := func(c *cluster) { c.Evidence.Set(5, silent) }
	hidesTopics := visibility(inspect.Visibility{Hidden: []string{"secret"}})

	for name, c := range map[string]struct {
		nodes   string
		changes []change
		want    []string
	}{
		"a full broker":     {"2", []change{orders}, []string{"Broker 2 holds 4 replicas."}},
		"an ignored topic":  {"2", []change{orders, ignoreTopics("*")}, []string{"Broker 2 holds 4 replicas."}},
		"an emptied broker": {"5", []change{orders, fiveBrokers}, []string{"Broker 5 holds no replicas."}},
		"two brokers":       {"25", []change{topic("a", "1235", "1235", 1), fiveBrokers}, []string{"Brokers 2 and 5 hold 5 replicas."}},
		"a hidden topic":    {"2", []change{noTopic, hidesTopics}, []string{"Broker 2 holds no replicas that coordsvc can see."}},
		"a controller":      {"9", []change{voters("189", "")}, nil},

		"an outage elsewhere": {"2", []change{topic("a", "14", "1", 1)}, []string{"Broker 2 holds 3 replicas.", "Broker 4 is down."}},
		"a silent bystander":  {"2", []change{fiveBrokers, broker5IsSilent}, []string{"Broker 2 holds 3 replicas.", "Broker 5 is not responding."}},
		"an ignored broker":   {"2", []change{topic("a", "14", "1", 1), ignoreBroker4}, []string{"Broker 2 holds 3 replicas."}},
	} {
		t.Run(name, func(t *testing.T) {
			indexed := newJudge(c.changes...)
			indexed.IndexByBroker()
			for _, r := range []*Report{judge(nodes(c.nodes), c.changes...), indexed.Stop(nodes(c.nodes))} {
				require.Equal(t, Safe, r.Verdict, r.Message)
				require.Len(t, r.safeStopNotes(), len(c.want))
				for _, note := range c.want {
					require.Contains(t, r.Message, note)
					require.Contains(t, r.Summary().Effects, note)
				}
			}
		})
	}
}
