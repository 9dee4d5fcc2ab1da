package test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
)

// follow performs the numbered steps under a heading of docs/repairs.md, in order.
func (in *incident) follow(anchor string) { in.followSteps(sectionUnder(in.t, repairsPage, anchor)) }

// followToEnd is like follow, but also performs the steps in the remaining sections of the same repair.
func (in *incident) followToEnd(anchor string) {
	in.followSteps(chapterFrom(in.t, repairsPage, anchor))
}

func (in *incident) followSteps(text string) {
	in.t.Helper()
	for _, s := range stepsIn(in.t, text) {
		if strings.HasPrefix(s.text, "With KRaft") && !in.kraft || strings.HasPrefix(s.text, "With share groups") && in.stopped == nil {
			continue
		}

		in.t.Log("STEP:", s.text)
		if link := sharedSteps.FindStringSubmatch(s.text); link != nil {
			if strings.Contains(s.text, "to its end") {
				in.followToEnd(link[1])
			} else {
				in.follow(link[1])
			}
			continue
		}

		in.do(s)
		in.letProducersOvertake()
	}
}

// do performs one step of docs/repairs.md. Some steps need more than shell commands, such as stopping the clients. The
// table below recognizes those steps by a phrase in their text, so that the document, not the test, decides when they
// happen. Every other step must have shell commands, which run as written.
func (in *incident) do(s step) {
	in.t.Helper()
	actions := map[string]func(step){
		"Stop the producers and the consumers of the listed topics": in.stopClientsOfListedTopics,
		"stop the consumers of every group that has no coordinator": in.stopGroupsWithoutCoordinator,
		"Stop all consumers":                           in.stopConsumersAndExport,
		"on the broker's host":                         in.format,
		"Stop the broker, and replace only the failed": in.replaceDisk,
		"Save the leader epochs":                       in.saveEpochs,
		"Start the broker":                             in.startLostBroker,
		"at which each log was cut":                    in.findCut,
		"Find the groups whose committed offset":       in.findGroupsAhead,
		"until `ahead.csv` is empty":                   in.moveGroupsBack,
		"they may have lost their offsets":             in.repeatWhileItFails,
		"stores its offsets outside Kafka":             in.lowerStoredOffsets,
		"Repeat this command until it prints":          in.repeatUntilPrinted,
		"Restart all brokers":                          in.restartAllBrokers,
		"Only then start the producers":                in.startConsumersAndProducers,
		"Start the consumers and the applications":     in.startConsumers,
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
		if isListed(topic) && !in.forgetsProducers {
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
		groups += c.topic + " " + c.group + "\n"
	}
	in.term.write("my-groups.txt", groups)
	stalled := strings.Split(in.term.run(s.commands), "\n")
	for _, c := range members {
		if slices.Contains(stalled, c.group) {
			c.stop()
		}
	}
}

func (in *incident) stopConsumersAndExport(s step) {
	for _, c := range in.consumers {
		c.stop()
	}
	in.repeatWhileItFails(s)
}

func (in *incident) format(s step) {
	var clusters coordsvcv1.ListClustersResponse
	in.read(&clusters, "clusters")
	in.term.set("CLUSTER_ID", clusters.GetClusters()[0].GetClusterId())
	in.term.run("cd " + in.lostPath(".") + "\n" + s.commands)
}

func (in *incident) replaceDisk(step) {
	require.NoError(in.t, in.cluster.Broker(lostBrokerID).Stop())
	require.NoError(in.t, os.Remove(in.lostPath(secondDisk)))
	require.NoError(in.t, os.Mkdir(in.lostPath(secondDisk), 0o700))
}

func (in *incident) startLostBroker(s step) {
	if in.kraft { // check that the repair has formatted the disk, because Restart would silently do so
		require.FileExists(in.t, filepath.Join(in.lostPath(firstDisk), "meta.properties"))
	}
	require.NoError(in.t, in.cluster.Broker(lostBrokerID).Restart(in.t.Context()))
	in.term.run(s.commands)
}

func (in *incident) saveEpochs(s step) {
	var hosts string
	for _, b := range in.cluster.Brokers() {
		if b.ID != lostBrokerID {
			hosts += filepath.Dir(b.Log()) + "\n"
		}
	}

	in.saveStep = s
	in.saveTooLittle(hosts)

	in.term.write("hosts.txt", hosts)
	in.term.set("LOG_DIRS", firstDisk+"*")
	in.term.run(s.commands)
}

func (in *incident) findCut(s step) {
	if in.forgetsProducers {
		in.changeLeaderAgain()
	}

	in.saveAfterElection()
	in.term.run(s.commands)
	in.enlargeCut()
}

func (in *incident) findGroupsAhead(s step) {
	in.findStep = s
	in.term.runUntil(in.operator, s.commands, func(string) bool { return true })
}

func (in *incident) moveGroupsBack(s step) {
	in.term.runUntil(in.operator, s.commands+in.findStep.commands, func(string) bool { return in.term.read("ahead.csv") == "" })
}

func (in *incident) repeatWhileItFails(s step) {
	in.term.runUntil(in.operator, s.commands, func(out string) bool { return !toolError.MatchString(out) })
}

func (in *incident) lowerStoredOffsets(step) {
	var cut map[string]int64
	require.NoError(in.t, json.Unmarshal([]byte(in.term.read("cut.json")), &cut))

	for _, c := range in.consumers {
		if offset, listed := cut[c.topic+"-0"]; listed && c.store == outsideKafka {
			c.position.Store(min(c.position.Load(), offset))
		}
	}
}

func (in *incident) repeatUntilPrinted(s step) {
	wanted := strings.Split(s.text, "`")[1]
	in.term.runUntil(in.operator, s.commands, func(out string) bool { return strings.Contains(out, wanted) })
}

func (in *incident) restartAllBrokers(step) { in.restartWithNewPartitionCount() }

func (in *incident) startConsumersAndProducers(s step) {
	in.startConsumers(s)
	for _, p := range in.producers {
		if !p.running() {
			p.start()
		}
	}
}

// startConsumers starts the stopped consumers.
func (in *incident) startConsumers(step) {
	// The test must notice if the repair has lost a committed offset. A consumer without an offset starts at the end of the
	// log, and skips any unread records. So let the running producers write a few records first, to give such a consumer
	// something to skip.
	in.awaitRecords(10)
	for _, c := range in.consumers {
		if !c.running() {
			c.start()
		}
	}
}
