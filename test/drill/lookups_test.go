package drill

import (
	"fmt"
	"slices"
	"time"
)

type lookups struct {
	Warning string
	Results []struct {
		Key         string
		Coordinator *struct{ NodeID int32 }
		Error       struct{ Reason, Message string }
		AnsweredBy  string
		Warning     string
	}
}

// noticeTime is how long the service may take to notice that Kafka has dropped a broker from Metadata. Lookups don't
// reveal this. Only the service's pings (every 5 seconds) and its Metadata refreshes (about every 3 seconds) do.
const noticeTime = 6 * time.Second

// stallNoticeTime is how long the service may take to notice that a broker has stopped applying metadata.
const stallNoticeTime = 30 * time.Second

func (r *round) lookup(question, keyType string) error {
	if len(r.stalled) > 0 {
		time.Sleep(time.Until(r.stalledSince.Add(stallNoticeTime)))
	}
	if len(r.cutOff()) > 0 {
		time.Sleep(time.Until(r.steadySince.Add(noticeTime)))
	}
	request := map[string]any{"keyType": keyType, "keys": keys, "timeout": r.timeout(service)}
	var answer lookups
	if err := r.program.call("/v1/coordinators:find", request, &answer); err != nil {
		return err
	}
	return r.compareLookups(question, service, internalTopics[keyType], answer)
}

// lookupAtTerminal runs "coordsvc lookup" with all brokers as the bootstrap list. With a single address, the command
// couldn't detect that its bootstrap broker is cut off from the cluster.
func (r *round) lookupAtTerminal(question string) error {
	args := slices.Concat([]string{"lookup", "--timeout", r.timeout(terminal)}, keys[:], r.connectionFlags(terminal, r.bootstrap()...))
	var answer lookups
	if err := r.program.run(r.ctx, &answer, args...); err != nil {
		return err
	}
	return r.compareLookups(question, terminal, offsetsTopic, answer)
}

func (r *round) compareLookups(question string, by caller, topic string, answer lookups) error {
	if len(answer.Results) != len(keys) {
		return fmt.Errorf("%d results for %d keys", len(answer.Results), len(keys))
	}

	// A key's coordinator should be the broker that the drill found to be leading the key's partition. But if the quorum is
	// lost while a broker is isolated, nobody can tell which broker has the newest Metadata, so accept a different one.
	undecidable := r.quorumIsLost() && len(r.cutOff()) > 0
	for i, result := range answer.Results {
		about := question + ", " + result.Key
		p := topicPartition{topic, int32(i)}
		warning := answer.Warning + result.Warning
		switch {
		case result.Coordinator == nil:
			r.complain(about, result.Error)
		case warning != "":
			r.complain(about, warning)
		case by == service && r.isStalledAt(result.AnsweredBy):
			r.disagree(about, "%s answered without a warning, but that broker is stalled", result.AnsweredBy)
		case by == terminal && r.stalledBrokerNames(result.Coordinator.NodeID, p): // a command ends before it can notice the stall
		case result.Coordinator.NodeID != r.found[p].leader && !undecidable:
			r.disagree(about, "%s names broker %d without a warning, but a commit in %v %v", result.AnsweredBy, result.Coordinator.NodeID, p, r.found[p])
		case by == service && r.down[result.Coordinator.NodeID]: // the lookup command doesn't contact the coordinator
			r.disagree(about, "broker %d without a warning, but that broker is down", result.Coordinator.NodeID)
		}
	}
	return nil
}
