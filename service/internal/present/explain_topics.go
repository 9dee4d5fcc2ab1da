package present

import (
	"fmt"

	"github.com/coordsvc/coordsvc/internal/text/english"
	"github.com/coordsvc/coordsvc/internal/text/suggest"
	"github.com/coordsvc/coordsvc/service/internal/inspect"
)

// This file has the messages about partitions that a stable group isn't reading.

func missingProblem(d *inspect.Description) keyProblem {
	topics := topicsOf(d.Missing) + ", which " + english.Form(d.Missing.Topics, "does", "do") + " not exist"
	theTopic := english.Form(d.Missing.Topics, "the topic", "the topics")
	recreate := "stop the consumers first, create " + theTopic + ", and start them again, because running consumers can skip records. " +
		"With auto.offset.reset=latest, start them before the producers write."

	if d.Unassigned {
		return keyProblem{
			text: "has no assigned " + assignedNoun(d) + "s, and subscribes to " + topics,
			advice: suggest.Say("Create " + theTopic + ", or correct the members' subscriptions. Some clients assign nothing at all while one of their topics is missing. " +
				"After a deletion, " + recreate),
		}
	}

	return keyProblem{
		text:   "still has partitions of " + topics,
		advice: suggest.Say("If the deletion was intended, update the members' subscriptions. If it was a mistake, " + recreate),
	}
}

func leaderlessProblem(d *inspect.Description) keyProblem {
	effect := "gets no records from"
	if d.Type == "streams" { // a Streams application also writes to its repartition and changelog topics
		effect = "can't use"
	}

	return keyProblem{
		text:   fmt.Sprintf("%s %s, which %s no working leader", effect, partitionsText(d.Leaderless), english.Form(d.Leaderless.Count, "has", "have")),
		advice: suggest.Say("Find out which brokers are failing, and bring them back. The consumers then go on by themselves, so restarting them will not help.", suggest.ThenCheckHealth),
	}
}

// unownedProblem describes partitions that are not assigned to any subscribed member. The text must not claim that the
// group is broken, because partitions are also unassigned for a while during a normal cooperative rebalance.
func unownedProblem(u inspect.Unowned) keyProblem {
	const (
		ownGroups = "give each service a group id of its own, because some assignors can't handle different subscriptions in one group."
		addMember = "start one more member without a group.instance.id for a moment, because restarting a static member doesn't rebalance the group."
		restart   = "restart a member, which rebalances the group. If that isn't enough, restart the other members too."
	)

	cause := "The partitions may also be newer than the last rebalance, which most clients notice within a few minutes."
	action := restart
	if u.StaticMembers {
		action = addMember
	}

	looksLikeTwoServices := u.Misassigned || u.WholeTopic && !u.StaticMembers
	switch {
	case u.SubscriptionsDiffer && looksLikeTwoServices:
		cause = "But the members subscribe to different topics."
		action = ownGroups + " If they are meant to share the group, " + action
	case u.WholeTopic && u.StaticMembers:
		cause = "A static member may also have come back with a new topic, and kept its old assignment."
		if u.SubscriptionsDiffer {
			action += " If two services share the group, " + ownGroups
		}
	case u.WholeTopic:
		cause = "The topic may also be newer than the last rebalance, which most clients notice within a few minutes."
		action += " Also check that they are authorized to describe the topic."
	}

	return keyProblem{
		text: fmt.Sprintf("has %s that %s not assigned to any subscribed member at the moment", partitionsText(u.SomePartitions), english.Form(u.Count, "is", "are")),
		advice: suggest.Say("Nothing is wrong if a cooperative rebalance is still moving the partitions, or if a custom assignor leaves them out on purpose. " +
			cause + " If this persists, " + action +
			" First check auto.offset.reset: with latest, a consumer without a committed offset skips the records that are waiting."),
	}
}

// partitionsText returns words such as `5 partitions of topics "orders" and "refunds"`.
func partitionsText(some inspect.SomePartitions) string {
	return english.Count(some.Count, "partition") + " of " + topicsOf(some)
}

// topicsOf returns words such as `topics "orders" and "refunds"` for the topics of the given partitions. Topics that
// coordsvc's policy hides from the caller are counted, but not named.
func topicsOf(some inspect.SomePartitions) string {
	if some.Names == nil {
		return english.Count(some.Topics, "topic")
	}

	var names []string
	for _, topic := range some.Names {
		names = append(names, fmt.Sprintf("%q", topic))
	}

	return english.Form(some.Topics, "topic ", "topics ") + english.Some(names, len(names), some.Topics)
}
