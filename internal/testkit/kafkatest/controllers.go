package kafkatest

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// Controller returns the KRaft voter with the given id, and panics if there is none. Don't use Addr on a
// controller-only node, because it has no client listener.
func (c *Cluster) Controller(id int32) *Broker {
	for _, voter := range c.voters() {
		if voter.ID == id {
			return voter
		}
	}
	panic(fmt.Sprintf("kafkatest: node %d is not a controller", id))
}

func (c *Cluster) voters() []*Broker {
	return slices.DeleteFunc(slices.Clone(c.nodes), func(b *Broker) bool { return b.controller == 0 })
}

func (b *Broker) controllerOnly() bool {
	return slices.Contains(b.cluster.options.ControllerOnly, b.ID)
}

func (b *Broker) controllerAddr() string { return fmt.Sprintf("127.0.0.1:%d", b.controller) }

func (c *Cluster) checkControllerOnly(brokers int) error {
	ids := c.options.ControllerOnly
	if len(ids) > 0 && !c.kraft {
		return fmt.Errorf("kafka %s uses ZooKeeper here; ControllerOnly needs 3.3 or later", c.oldest.name)
	}
	if len(ids) == 0 && c.options.Controllers == NoBrokers {
		return errors.New("if no broker is a controller, ControllerOnly needs at least one id")
	}
	for i, id := range ids {
		if int(id) <= brokers || slices.Contains(ids[:i], id) {
			return fmt.Errorf("cannot use id %d in ControllerOnly; give each node its own id above %d", id, brokers)
		}
	}
	return nil
}

// prepareControllerOnly creates directories and reserves ports for the controller-only nodes.
func (c *Cluster) prepareControllerOnly() error {
	for _, id := range c.options.ControllerOnly {
		port, err := c.reserve()
		if err != nil {
			return err
		}
		dir := filepath.Join(c.dir, fmt.Sprintf("controller-%d", id))
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return fmt.Errorf("directory for Kafka: %w", err)
		}
		c.nodes = append(c.nodes, &Broker{ID: id, cluster: c, release: c.oldest, dir: dir, controller: port})
	}
	return nil
}

// caughtUpSince returns nil if the voter is the quorum leader, or was fully caught up with the leader at any point
// since the given time. The timestamps are comparable because all nodes run on this machine.
func (b *Broker) caughtUpSince(start time.Time) error {
	quorum, err := b.cluster.quorum()
	if err != nil {
		return err
	}
	caughtUp := func(voter kafkawire.QuorumReplica) bool {
		return voter.NodeID == b.ID && voter.LastCaughtUpMillis >= start.UnixMilli()
	}
	if quorum.Leader != b.ID && !slices.ContainsFunc(quorum.Voters, caughtUp) {
		return fmt.Errorf("it has not caught up with controller %d yet", quorum.Leader)
	}
	return nil
}

// quorum returns the leader's view of the controller quorum. It asks the voters directly, because a broker would hold
// the request for a minute if there is no leader.
func (c *Cluster) quorum() (*kafkawire.QuorumPartition, error) {
	var errs []error
	for _, voter := range c.voters() {
		quorum, err := describeQuorum(voter.controllerAddr())
		if err == nil {
			return quorum, nil
		}
		errs = append(errs, fmt.Errorf("controller %d: %w", voter.ID, err))
	}
	return nil, fmt.Errorf("the quorum has no leader: %w", errors.Join(errs...))
}

// describeQuorum sends DescribeQuorum to the controller at addr. It fails unless that controller is the quorum leader.
func describeQuorum(addr string) (*kafkawire.QuorumPartition, error) {
	const (
		version = 1 // the first version with timestamps, supported since Kafka 3.3
		timeout = 2 * time.Second
	)
	frame, err := kafkawire.AppendRequest(nil, kafkawire.RequestHeader{Version: version}, new(kafkawire.DescribeQuorumRequest))
	if err != nil {
		return nil, err
	}
	conn, err := net.DialTimeout("tcp", addr, timeout)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(timeout))
	if _, err := conn.Write(frame); err != nil {
		return nil, err
	}
	in, err := readRawFrame(conn, 0)
	if err != nil {
		return nil, err
	}
	in.tags() // skip the header's tagged fields
	var resp kafkawire.DescribeQuorumResponse
	switch err := resp.Decode(in.rest, version); {
	case err != nil:
		return nil, err
	case resp.Partition == nil:
		return nil, fmt.Errorf("DescribeQuorum returns %v and no partition", resp.ErrorCode)
	case resp.Partition.ErrorCode != kafkawire.ErrNone:
		return nil, fmt.Errorf("DescribeQuorum returns %v", resp.Partition.ErrorCode)
	}
	return resp.Partition, nil
}
