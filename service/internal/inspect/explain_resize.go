package inspect

import (
	"context"

	"github.com/coordsvc/coordsvc/internal/text/suggest"
	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// This file tells a changed partition count from brokers that merely disagree about a leader. In both cases, a key's
// coordinator is not the leader that the view shows. But only a changed count makes a broker contradict its own Metadata.
// The difference matters, because the repair for a changed count deletes all groups.

// withOwnMetadata extends a lookup: if a result doesn't match the topic, it also reads the Metadata of the broker that
// responded. It must use the same connection, because a load balancer may send another one to a different broker.
func withOwnMetadata(lookUp LookUp, topic *Topic) LookUp {
	return func(ctx context.Context, lease *pool.Lease, t kafkawire.KeyType, keys []string) ([]Found, error) {
		found, err := lookUp(ctx, lease, t, keys)
		if err != nil {
			return found, err
		}

		var unexpected []*Found
		for n := range found {
			if compare(topic.Of(keys[n]), &found[n]) == PartitionsChanged {
				unexpected = append(unexpected, &found[n])
			}
		}
		if unexpected == nil {
			return found, nil
		}

		ctx, cancel := halfOf(ctx) // leave time for the other keys
		defer cancel()
		own, err := readTopic(ctx, lease, t)
		for _, f := range unexpected {
			f.ownTopic = own
			f.ownTopicErr = err
		}
		return found, nil
	}
}

// showsResize reports whether the broker that answered the lookup has shown a sign of a changed partition count.
func (e *Explanation) showsResize() bool {
	own := e.Found.ownTopic
	if own == nil || own.Size() == 0 {
		return false
	}

	contradictsItself := compare(own.Of(e.Key), e.Found) == PartitionsChanged
	return contradictsItself || own.Size() != e.Topic.Size()
}

// resizeSigns counts, for each key of a question, the attempts that showed a sign of a changed partition count.
type resizeSigns []int

// enoughResizeSigns is more than one, because a leader can move between a lookup and the Metadata request after it.
const enoughResizeSigns = 2

// withdrawUnconfirmed adds the signs of one attempt. It then changes the finding [PartitionsChanged] to [NotChecked] for
// the keys that have too few signs.
func (signs resizeSigns) withdrawUnconfirmed(all []Explanation) {
	for n := range all {
		e := &all[n]
		if e.Finding != PartitionsChanged {
			continue
		}
		if e.showsResize() {
			signs[n]++
		}
		if signs[n] < enoughResizeSigns {
			e.Coordinator = e.whyUnconfirmed()
			e.Finding = NotChecked
		}
	}
}

func (e *Explanation) whyUnconfirmed() partitions.Broker {
	var (
		mismatch = "the lookup did not return the leader of its partition"
		caution  = suggest.Say(" Don't restart any broker until ", suggest.HealthCheck, " passes, because partitions may have been added to the internal topic.")
	)

	why := partitions.Broker{State: partitions.BrokerNotChecked}
	switch err := e.Found.ownTopicErr; {
	case err != nil:
		why.Cause = mismatch + ", and the request to find out why failed: " + reason(err)
		why.Advice = suggest.Say(failed(err).Advice(), caution)
	case e.showsResize():
		why.Cause = mismatch + ", and the call ran out of time before it could rule out a leader election"
		why.Advice = suggest.Say("Try again with ", suggest.Timeout, ".", caution)
	default:
		why.Cause = "the brokers disagree about the leader of its partition"
		why.Advice = suggest.Say("Try again in a few seconds. If this persists, a broker has stale metadata, so run ", suggest.HealthCheck, " and check the brokers' logs.")
	}
	return why
}
