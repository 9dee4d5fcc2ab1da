package inspect

import (
	"errors"
	"fmt"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// ErrNoTopic means that the cluster has no internal topic yet, so no broker coordinates
// a key.
var ErrNoTopic = errors.New("the cluster has no internal topic yet")

// A CannotCreateError replaces [ErrNoTopic] for a topic that Kafka can't create.
type CannotCreateError struct{ Why *Explanation }

func (e *CannotCreateError) Error() string { return "Kafka cannot create " + e.Why.Topic.Name }

// A WrongPartitionError says that the caller named a partition that the topic does not have.
type WrongPartitionError struct{ Problem string }

func (e *WrongPartitionError) Error() string { return e.Problem }

// A WrongBrokersError says that the caller named a broker that is not running.
type WrongBrokersError struct{ Problem string }

func (e *WrongBrokersError) Error() string { return e.Problem }

// codeError is an error code in a response.
type codeError kafkawire.ErrorCode

func (e codeError) Error() string {
	return fmt.Sprintf("the broker returned %s: %s", kafkawire.ErrorCode(e).Name(), kafkawire.ErrorCode(e).Meaning())
}
