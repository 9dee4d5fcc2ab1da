package console

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/text/english"
)

// affectedTopics is the table of the topics that stopping the brokers would harm, or that already have a problem.
type affectedTopics struct {
	Rows []affectedTopic
	More int
}

type affectedTopic struct {
	Name, Example string
	Effect        mark
	Partitions    int
}

var effectMarks = map[coordsvcv1.Effect]mark{
	coordsvcv1.Effect_EFFECT_RECORDS_LOST:    {bad, "Loses records"},
	coordsvcv1.Effect_EFFECT_OFFLINE:         {bad, "Goes offline"},
	coordsvcv1.Effect_EFFECT_WRITES_FAIL:     {bad, "Writes fail"},
	coordsvcv1.Effect_EFFECT_ALREADY_FAILING: {warn, "Already failing"},
	coordsvcv1.Effect_EFFECT_LAGGING:         {warn, "Under-replicated"},
}

// newAffectedTopics builds the table of topics, or returns nil if the response names no topic.
func newAffectedTopics(topics *coordsvcv1.UserTopics, stopping []int32) *affectedTopics {
	if len(topics.GetWorst()) == 0 {
		return nil
	}
	table := &affectedTopics{More: int(topics.GetAffectedTopics()) - len(topics.GetWorst())}
	for _, t := range topics.GetWorst() {
		table.Rows = append(table.Rows, affectedTopic{t.GetTopic(), exampleOf(t, stopping), effectMarks[t.GetEffect()], int(t.GetPartitions())})
	}
	return table
}

// exampleOf describes the topic's example partition, which the API has picked, as in "Partition 3 would have 1 of 3
// replicas in sync". If the topic is already failing or lagging, exampleOf counts the replicas that are in sync now.
// Otherwise it counts the replicas that would be in sync after the given brokers stop.
func exampleOf(t *coordsvcv1.AffectedTopic, stopping []int32) string {
	verb := "has"
	inSync := t.GetInSync()

	isAlreadySo := t.GetEffect() == coordsvcv1.Effect_EFFECT_ALREADY_FAILING || t.GetEffect() == coordsvcv1.Effect_EFFECT_LAGGING
	if !isAlreadySo {
		verb = "would have"
		inSync = slices.DeleteFunc(slices.Clone(inSync), func(node int32) bool { return slices.Contains(stopping, node) })
	}

	example := fmt.Sprintf("Partition %d %s %d of %d replicas in sync", t.GetExamplePartition(), verb, len(inSync), len(t.GetReplicas()))
	if t.RequiredInSync != nil {
		example += fmt.Sprintf(", and needs %d", t.GetRequiredInSync())
	}

	return example
}

// describeCoverage returns a sentence that says which partitions, topics and controllers OkToStop has checked, or "" if it
// has checked none.
func describeCoverage(resp *coordsvcv1.OkToStopResponse) string {
	var parts []string
	if n := len(resp.GetPartitions()); n > 0 {
		parts = append(parts, english.Count(n, "coordinator partition"))
	}
	if t := resp.GetTopics(); t.GetCheckedTopics() > 0 {
		parts = append(parts, english.Count(int(t.GetCheckedPartitions()), "partition")+" of "+english.Count(int(t.GetCheckedTopics()), "topic"))
	}
	if q := resp.GetQuorum(); q != nil && !resp.GetIgnored().GetQuorum() {
		parts = append(parts, "the controller quorum ("+english.Form(len(q.GetVoters()), "node ", "nodes ")+english.And(q.GetVoters())+")")
	}
	if parts == nil {
		return ""
	}
	where := ""
	if name := cmp.Or(resp.GetCluster(), resp.GetClusterId()); name != "" {
		where = " in cluster " + name
	}
	return "This check covered " + english.And(parts) + where + "."
}
