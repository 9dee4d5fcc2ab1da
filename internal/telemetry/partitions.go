package telemetry

import (
	"maps"
	"slices"
	"strconv"

	"github.com/coordsvc/coordsvc/service"
)

var (
	keyPartitions = desc("key_partitions", "Partitions of the internal topic behind keys, by state. coordsvc reads them every admin.key-partitions-interval. "+
		"The series are absent if the read fails, or if the topic is missing or hidden. Without DESCRIBE_CONFIGS on the topic, and while ZooKeeper is down, only no_coordinator is known.", "key_type", "state")
	keyPartitionsLed = desc("key_partitions_led", "Partitions of the internal topic behind keys that a broker leads. The broker coordinates their keys.", "key_type", "node")
)

func (ch scrape) partitions(k *service.KeyPartitions) {
	keyType := k.KeyType.String()
	ch.gauge(keyPartitions, k.NoCoordinator, keyType, "no_coordinator")
	if k.CommitsKnown {
		ch.gauge(keyPartitions, k.Healthy, keyType, "healthy")
		ch.gauge(keyPartitions, k.CommitsFail, keyType, "commits_fail")
	}
	rest := 0
	for i, node := range slices.Sorted(maps.Keys(k.Led)) {
		if i < brokersShown {
			ch.gauge(keyPartitionsLed, k.Led[node], keyType, strconv.Itoa(int(node)))
		} else {
			rest += k.Led[node]
		}
	}
	if len(k.Led) > brokersShown {
		ch.gauge(keyPartitionsLed, rest, keyType, other)
	}
}
