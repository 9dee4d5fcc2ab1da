package service

import (
	"fmt"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/text/english"
	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/service/internal/inspect"
)

// describe adds the description of the key. The message then begins with what is wrong with the key itself.
func describe(m *coordsvcv1.Explanation, t kafkawire.KeyType, key string, e *inspect.Explanation) {
	d, name := e.Description, nameKey(t, key)
	m.Description = descriptionToProto(t, d)
	problem, advice := problemOf(d)
	m.Description.Problem = problem
	switch {
	case e.Finding == inspect.TopicCannotBeCreated: // this is why no key exists
	case !d.Exists:
		first := name + " does not exist."
		if d.Similar != "" {
			first += " Did you mean " + quoteKey(d.Similar) + "?"
		}
		if e.Finding == inspect.Serving {
			m.Message = fmt.Sprintf("broker %d would coordinate it.", e.Found.NodeID)
		}
		m.Message = first + " " + english.Capitalized(m.GetMessage())
	case problem != "" && e.Finding == inspect.Serving:
		m.Message, m.Advice = fmt.Sprintf("%s %s. Broker %d coordinates it and serves it.", name, problem, e.Found.NodeID), advice
	case problem != "":
		m.Message += " The group " + problem + "."
	}
}

func descriptionToProto(t kafkawire.KeyType, d *inspect.Description) *coordsvcv1.KeyDescription {
	m := &coordsvcv1.KeyDescription{
		Exists: d.Exists, SimilarKey: d.Similar, State: d.State, Type: d.Type, Protocol: d.Protocol, MemberCount: uint32(d.MemberCount), Summary: summary(t, d),
	}
	if !d.OpenSince.IsZero() {
		m.OpenSince = timestamppb.New(d.OpenSince)
	}
	for _, member := range d.Members {
		m.Members = append(m.Members, &coordsvcv1.Member{ClientId: member.ClientID, Host: member.ClientHost, MemberId: member.MemberID, InstanceId: member.InstanceID})
	}
	return m
}

// classicGroups names classic groups by their protocol.
var classicGroups = map[string]string{
	"":         "classic group that only stores offsets",
	"consumer": "classic consumer group",
	"connect":  "classic group of Kafka Connect",
	"sr":       "classic group of Schema Registry",
}

func summary(t kafkawire.KeyType, d *inspect.Description) string {
	switch {
	case !d.Exists:
		return "does not exist"
	case t == kafkawire.KeyTypeTransaction && d.OpenSince.IsZero():
		return d.State + ", no open transaction"
	case t == kafkawire.KeyTypeTransaction:
		return fmt.Sprintf("%s, open since %s (%v)", d.State, d.OpenSince.UTC().Format(time.RFC3339), max(0, time.Since(d.OpenSince).Round(time.Second)))
	}
	kind := d.Type + " group"
	if d.Type == "classic" {
		var known bool
		if kind, known = classicGroups[d.Protocol]; !known {
			kind = "classic group with the protocol " + quoteKey(d.Protocol)
		}
	}
	if d.State == "" { // a gap says why
		return kind
	}
	return d.State + ", " + english.Count(d.MemberCount, "member") + ", " + kind
}

// problemOf returns what keeps the clients of a group from working, as the rest of a sentence about the group.
func problemOf(d *inspect.Description) (problem, advice string) {
	if e := d.ShareState; e != nil {
		return shareProblem(e)
	}
	switch d.State {
	case "PreparingRebalance":
		return "is rebalancing, and waits for its members to join again",
			"If this lasts, a member does not poll. Restart that client, or wait for its max.poll.interval.ms."
	case "CompletingRebalance", "AwaitingSync": // the second name is that of Kafka up to 1.0
		return "is rebalancing, and waits for the member that assigns the partitions",
			"If this lasts, check the logs of the members for a failed assignment."
	case "Assigning", "Reconciling":
		return "is rebalancing, so some partitions may have no consumer",
			"If this lasts, a member does not give up its partitions. Check the logs of the members."
	case "NotReady":
		return "is not ready, so its members have no tasks", "Create its source topics. The logs of the members name the missing ones."
	default:
		return "", ""
	}
}

func shareProblem(e *inspect.Explanation) (problem, advice string) {
	message, advice := words(kafkawire.KeyTypeShare, "", e)
	topic := internalTopic(kafkawire.KeyTypeShare)
	switch e.Finding {
	case inspect.NoLeader:
		return fmt.Sprintf("may get no records, because partition %d of %s has no leader", e.Partition.Index, topic), advice
	case inspect.CommitsFail:
		return fmt.Sprintf("may get no records, because partition %d of %s cannot store anything", e.Partition.Index, topic), advice
	default:
		return "gets no records: " + strings.TrimSuffix(message, "."), advice
	}
}
