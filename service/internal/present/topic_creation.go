package present

import (
	"fmt"

	"github.com/coordsvc/coordsvc/internal/text/english"
	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/service/internal/inspect"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// CannotCreate says why Kafka can't create __consumer_offsets, and what to do.
func CannotCreate(e *inspect.Explanation) string {
	message, advice := cannotCreateWords(kafkawire.KeyTypeGroup, e, "a consumer")
	return message + " No consumer group can work without this topic. " + advice
}

// creationWarnings returns a warning if __consumer_offsets is missing and Kafka can't create it.
func creationWarnings(s *inspect.Survey) []string {
	// s.NoOffsetsTopic can be set although nothing is missing, so check its Topic.State too. A Kafka-compatible server may
	// serve groups without listing __consumer_offsets. Once coordsvc sees that groups work there, it corrects Topic.State,
	// but leaves s.NoOffsetsTopic set.
	if s.NoOffsetsTopic == nil || s.NoOffsetsTopic.Topic.State != inspect.Missing {
		return nil
	}

	return []string{CannotCreate(s.NoOffsetsTopic)}
}

// cannotCreateWords returns the message and the advice for [inspect.TopicCannotBeCreated]. The argument client says who
// needs the topic, such as "a consumer".
func cannotCreateWords(t kafkawire.KeyType, e *inspect.Explanation, client string) (message, advice string) {
	setting := inspect.FactorSetting(t)
	if e.Cordoned != nil {
		return cordonedWords(t, e)
	}

	cause := fmt.Sprintf("Kafka cannot create %s, because the topic needs %d brokers (%s), and the cluster has only %d", partitions.Topic(t), e.Factor, setting, e.Brokers)
	remedy := fmt.Sprintf("more brokers. If the cluster is meant to stay this small, set %s to %d on every broker and restart them instead. "+
		"The topic keeps that replication factor even if you add brokers later.", setting, e.Brokers)
	if e.StoppedNotSeen {
		return cause + " running. Stopped brokers count too, but this Kafka version doesn't report them (DescribeCluster v2).",
			"If the stopped brokers make up the difference, start " + client + ". Otherwise start " + remedy
	}

	return cause + ".", "Start " + remedy
}

func cordonedWords(t kafkawire.KeyType, e *inspect.Explanation) (message, advice string) {
	who := english.Brokers(e.Cordoned)
	message = fmt.Sprintf("Kafka cannot create %s, because the topic needs %s (%s), and all log directories of %s are cordoned, which leaves %d.",
		partitions.Topic(t), english.Count(int(e.Factor), "broker"), inspect.FactorSetting(t), who, e.Brokers)
	if int(e.Factor) > e.Brokers+len(e.Cordoned) {
		return message, "Remove a directory from " + inspect.CordonSetting + " on " + who + ", and start more brokers."
	}
	return message, "Remove a directory from " + inspect.CordonSetting + " on " + who + ", or start more brokers."
}
