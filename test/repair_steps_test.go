package test

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/stretchr/testify/require"

	coordsvcv1 "github.com/coordsvc/coordsvc/api/gen/coordsvc/v1"
)

// follow does the steps under a heading of the repairs page, in the order in which the page has them.
func (in *incident) follow(anchor string) {
	in.t.Helper()
	for _, s := range stepsUnder(in.t, repairsPage, anchor) {
		if strings.HasPrefix(s.text, "With KRaft") && !in.kraft {
			continue
		}
		in.t.Log("STEP:", s.text)
		if link := sharedSteps.FindStringSubmatch(s.text); link != nil {
			in.follow(link[1])
			continue
		}
		in.do(s)
		in.letProducersOvertake()
	}
}

// do does what a step says. A client is stopped or started only if the step has the words for it. A step without any
// of these phrases must consist of commands.
func (in *incident) do(s step) {
	in.t.Helper()
	actions := map[string]func(step){
		"Stop the producers and the consumers of the listed topics": in.stopClientsOfListedTopics,
		"stop the consumers of every group that has no coordinator": in.stopGroupsWithoutCoordinator,
		"Stop all consumers":                           in.stopConsumersAndExport,
		"on the broker's host":                         in.format,
		"Stop the broker, and replace only the failed": in.replaceDisk,
		"Start the new broker":                         in.startLostBroker,
		"Start the broker":                             in.startLostBroker,
		"with `offline.json` in place of `elect.json`": in.electAgain,
		"Find the groups whose committed offset":       in.findGroupsAhead,
		"repeat steps 2 and 3 until `ahead.csv`":       in.moveGroupsBack,
		"For each group that you wrote down":           in.restoreLostOffsets,
		"stores its offsets outside Kafka":             in.lowerStoredOffsets,
		"Repeat this command until it prints":          in.repeatUntilPrinted,
		"Restart all brokers":                          in.restartAllBrokers,
		"Start the producers and the consumers":        in.startProducersAndConsumers,
		"Start the consumers":                          in.startConsumers,
	}
	for phrase, action := range actions {
		if strings.Contains(s.text, phrase) {
			action(s)
			return
		}
	}
	require.NotEmpty(in.t, s.commands, "the test doesn't know how to do this step: %s", s.text)
	in.term.run(s.commands)
}

func (in *incident) stopClientsOfListedTopics(step) {
	listed := in.term.read("offline.txt")
	isListed := func(topic string) bool { return strings.Contains(listed, "Topic: "+topic+"\t") }
	for topic, p := range in.producers {
		if isListed(topic) {
			p.stop()
		}
	}
	for _, c := range in.consumers {
		if isListed(c.topic) {
			c.stop()
		}
	}
}

func (in *incident) stopGroupsWithoutCoordinator(s step) {
	members := slices.DeleteFunc(slices.Clone(in.consumers), func(c *consumer) bool { return c.store == outsideKafka })
	var groups string
	for _, c := range members {
		groups += c.group + "\n"
	}
	in.term.write("my-groups.txt", groups)
	out, _ := in.term.try(s.commands) // the exit code is 1 if a group has no coordinator
	for _, c := range members {
		if regexp.MustCompile(`(?m)^` + regexp.QuoteMeta(c.group) + ` .*COORDINATOR_NOT_AVAILABLE`).MatchString(out) {
			c.stop()
			in.writtenDown = append(in.writtenDown, c)
		}
	}
}

func (in *incident) stopConsumersAndExport(s step) {
	for _, c := range in.consumers {
		c.stop()
	}
	in.term.runUntil(in.operator, s.commands, func(string) bool { return !strings.Contains(in.term.read("offsets.csv"), "Error") })
}

func (in *incident) format(s step) {
	var clusters coordsvcv1.ListClustersResponse
	in.read(&clusters, "clusters")
	in.term.set("CLUSTER_ID", clusters.GetClusters()[0].GetClusterId())
	in.term.run("cd " + in.lostPath(".") + "\n" + s.commands)
}

func (in *incident) replaceDisk(step) {
	require.NoError(in.t, in.cluster.Broker(lostBroker).Stop())
	require.NoError(in.t, os.Remove(in.lostPath(secondDisk)))
	require.NoError(in.t, os.Mkdir(in.lostPath(secondDisk), 0o700))
}

func (in *incident) startLostBroker(step) {
	if in.kraft { // otherwise the test kit would format the disk itself
		require.FileExists(in.t, filepath.Join(in.lostPath(firstDisk), "meta.properties"))
	}
	require.NoError(in.t, in.cluster.Broker(lostBroker).Restart(in.t.Context()))
}

func (in *incident) electAgain(step) {
	commands := strings.Split(strings.TrimSpace(blockWith(in.t, repairsPage, "--election-type unclean")), "\n")
	in.term.run(strings.Replace(commands[len(commands)-1], "elect.json", "offline.json", 1))
}

func (in *incident) findGroupsAhead(s step) {
	in.findStep = s
	in.term.runUntil(in.operator, s.commands, func(string) bool { return true })
}

func (in *incident) moveGroupsBack(s step) {
	in.term.runUntil(in.operator, s.commands+in.findStep.commands, func(string) bool { return in.term.read("ahead.csv") == "" })
}

func (in *incident) restoreLostOffsets(s step) {
	for _, c := range in.writtenDown {
		in.term.set("GROUP", c.group)
		in.term.set("TOPIC", c.topic)
		in.term.runUntil(in.operator, s.commands, func(out string) bool { return !strings.Contains(out, "Error") })
	}
}

func (in *incident) lowerStoredOffsets(s step) {
	for _, c := range in.consumers {
		if c.store != outsideKafka {
			continue
		}
		in.term.set("TOPIC", c.topic)
		out := in.term.run(s.commands)
		line := regexp.MustCompile(`(?m)^` + c.topic + `,0,(\d+)$`).FindStringSubmatch(out)
		require.NotNil(in.t, line, out)
		end, err := strconv.ParseInt(line[1], 10, 64)
		require.NoError(in.t, err)
		c.position.Store(min(c.position.Load(), end))
	}
}

func (in *incident) repeatUntilPrinted(s step) {
	wanted := strings.Split(s.text, "`")[1]
	in.term.runUntil(in.operator, s.commands, func(out string) bool { return strings.Contains(out, wanted) })
}

func (in *incident) restartAllBrokers(step) { in.restartWithNewPartitionCount() }

func (in *incident) startProducersAndConsumers(s step) {
	for _, p := range in.producers {
		if !p.running() {
			p.start()
		}
	}
	in.letProducersOvertake()
	in.startConsumers(s)
}

// startConsumers first waits for new records, which a consumer without an offset would skip.
func (in *incident) startConsumers(step) {
	in.awaitRecords(10)
	for _, c := range in.consumers {
		if !c.running() {
			c.start()
		}
	}
}
