package drill

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

// observeBrokers records in the report how each faulty broker looks to a Kafka client, such as whether Metadata lists the
// broker. coordsvc relies on the same signs to tell whether a broker is down, hung or starting, so they help to explain a
// wrong answer.
func (r *run) observeBrokers() {
	for _, id := range r.faultyBrokers() {
		facts := []string{observePort(r.Broker(id)), "is not listed"}
		if r.isListed(id) {
			facts[1] = "is listed"
		}
		if !r.usesZooKeeper() && !r.quorumIsLost() {
			facts = append(facts, r.observeFetches(id))
		}
		r.observed = append(r.observed, fmt.Sprintf("broker %d %s", id, strings.Join(facts, "; ")))
	}
}

func observePort(b *kafkatest.Broker) string {
	conn, err := net.DialTimeout("tcp", b.Addr(), requestTimeout)
	if err != nil {
		return "refuses connections"
	}
	conn.Close()
	if _, err := metadataAt(b); err != nil {
		return "accepts connections, but doesn't answer"
	}
	return "answers"
}

// observeFetches describes when a node last fetched metadata from the quorum leader. All nodes run on this machine, so
// their timestamps are comparable with the drill's clock.
func (c *cluster) observeFetches(id int32) string {
	quorum, err := c.describeQuorum()
	if err != nil {
		return fmt.Sprint("the quorum is unknown: ", err)
	}
	replicas := slices.Concat(quorum.CurrentVoters, quorum.Observers)
	i := slices.IndexFunc(replicas, func(r kmsg.DescribeQuorumResponseTopicPartitionReplicaState) bool { return r.ReplicaID == id })
	if i < 0 {
		return "the quorum doesn't know it"
	}
	return fmt.Sprintf("last metadata fetch: %s; last caught up: %s", ago(replicas[i].LastFetchTimestamp), ago(replicas[i].LastCaughtUpTimestamp))
}

// awaitNoFetches waits until the stopped broker's last metadata fetch from the controller quorum is a few seconds old.
// Until then, coordsvc may take it for a starting broker, which fetches metadata but doesn't serve clients yet. It waits
// only if the broker is a voter in a working KRaft quorum.
func (r *run) awaitNoFetches(id int32) error {
	const silence = 3 * time.Second // longer than controller.quorum.fetch.timeout.ms
	if r.usesZooKeeper() || r.quorumIsLost() {
		return nil
	}
	return eventually(changeTimeout, func() error {
		quorum, err := r.describeQuorum()
		for _, voter := range quorum.CurrentVoters {
			if voter.ReplicaID == id && time.Since(time.UnixMilli(voter.LastFetchTimestamp)) < silence {
				return fmt.Errorf("the quorum has just heard from broker %d", id)
			}
		}
		return err
	})
}

func ago(unixMillis int64) string {
	if unixMillis < 0 {
		return "unknown"
	}
	return fmt.Sprintf("%.1f s ago", time.Since(time.UnixMilli(unixMillis)).Seconds())
}
