package inspect

import (
	"errors"
	"fmt"
	"slices"

	"github.com/coordsvc/coordsvc/internal/english"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// ErrNoTopic means that the cluster has no internal topic yet, so no broker coordinates
// a key.
var ErrNoTopic = errors.New("the cluster has no internal topic yet")

// A WrongPartitionError says that a topic does not have a partition.
type WrongPartitionError struct{ Problem string }

func (e *WrongPartitionError) Error() string { return e.Problem }

// A WrongBrokersError says that a question names a broker that does not run.
type WrongBrokersError struct{ Problem string }

func (e *WrongBrokersError) Error() string { return e.Problem }

// CheckRunning returns a [*WrongBrokersError] if one of the brokers is unknown or down.
func (view *View) CheckRunning(nodes []int32) error {
	running := "running brokers: " + english.And(view.Brokers)
	for _, node := range nodes {
		if slices.Contains(view.Brokers, node) {
			continue
		}
		for t := range view.Topics {
			if slices.ContainsFunc(view.Topics[t].Partitions, func(p partitions.Partition) bool { return slices.Contains(p.Replicas, node) }) {
				return &WrongBrokersError{fmt.Sprintf("broker %d is already down; %s", node, running)}
			}
		}
		return &WrongBrokersError{fmt.Sprintf("the cluster has no broker %d; %s", node, running)}
	}
	return nil
}
