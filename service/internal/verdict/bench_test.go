package verdict

import (
	"fmt"
	"strings"
	"testing"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/service/internal/inspect"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

const (
	manyTopics = 10_000
	maxEntries = 256 // the most topic patterns or broker ids that one API call may ignore
)

func numbered(format string, count int) (list []string) {
	for n := range count {
		list = append(list, fmt.Sprintf(format, n))
	}
	return list
}

// This benchmark measures --ignore-topic when no pattern matches, so every pattern is tried on every topic. The case
// "usual" has short topic names. The other cases have long names that almost match the patterns.
func BenchmarkIgnoreTopics(b *testing.B) {
	a := func(n int) string { return strings.Repeat("a", n) }
	for _, shape := range []struct{ name, topic, pattern string }{
		{"usual", "orders-%05d", "scratch-%03d-*"},
		{"common start", a(244) + "%05d", a(244) + "b%03d*"},
		{"common start and end", a(122) + "%05d" + a(122), a(120) + "*b%03d*" + a(120)},
		{"long part", a(244) + "%05d", "*" + a(120) + "b%03d*"},
		{"question marks", a(244) + "%05d", "*" + strings.Repeat("a?", 60) + "b%03d*"},
		{"many stars", a(244) + "%05d", strings.Repeat("*a", 122) + "b%03d*"},
	} {
		b.Run(shape.name, func(b *testing.B) {
			changes := []change{ignoreTopics(numbered(shape.pattern, maxEntries)...)}
			for _, name := range numbered(shape.topic, manyTopics) {
				changes = append(changes, topic(name, "123", "123", 2))
			}
			for b.Loop() {
				judge(broker2, changes...)
			}
		})
	}
}

// largeCluster gives the test cluster 100 brokers and 200,000 partitions.
func largeCluster(c *cluster) {
	const brokers = 100
	c.view.Brokers = nil
	for node := range int32(brokers) {
		c.view.Brokers = append(c.view.Brokers, node)
	}
	reader := &partitions.Reader{Release: release}
	var first int32
	for _, name := range numbered("orders-%05d", manyTopics) {
		described := &kafkawire.MetadataTopic{Name: name}
		for index := range int32(20) {
			first++
			replicas := []int32{first % brokers, (first + 33) % brokers, (first + 66) % brokers}
			described.Partitions = append(described.Partitions, kafkawire.MetadataPartition{Partition: index, Leader: replicas[0], Replicas: replicas, ISR: replicas})
		}
		t := inspect.NewUserTopic(described, reader)
		t.MinInSync = 2
		c.UserTopics = append(c.UserTopics, t)
	}
}

func ignoreAbsentBrokers(c *cluster) {
	for n := range int32(maxEntries) {
		c.options.IgnoreBrokers = append(c.options.IgnoreBrokers, 1000+n)
	}
}

// This benchmark measures ok-to-stop verdicts without the speedup from IndexByBroker. Each broker's verdict therefore
// scans all topics of a large cluster.
func BenchmarkVerdictForEveryBroker(b *testing.B) {
	for name, changes := range map[string][]change{
		"no exceptions":   {largeCluster},
		"ignored brokers": {largeCluster, ignoreAbsentBrokers},
	} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				j := newJudge(changes...)
				for _, node := range j.facts.Brokers {
					j.Stop([]int32{node})
				}
			}
		})
	}
}
