package inspect

import (
	"fmt"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// A CannotCreateError means that an internal topic is missing, and that Kafka is unable to create it.
type CannotCreateError struct{ Why *Explanation }

func (e *CannotCreateError) Error() string { return "Kafka cannot create " + e.Why.Topic.Name }

// A WrongPartitionError says that the caller named a partition that the topic does not have.
type WrongPartitionError struct{ Problem string }

func (e *WrongPartitionError) Error() string { return e.Problem }

// A WrongBrokersError says that the caller named a broker that is not running.
type WrongBrokersError struct{ Problem string }

func (e *WrongBrokersError) Error() string { return e.Problem }

// A codeError is a Kafka error code from a response, as a Go error.
type codeError kafkawire.ErrorCode

func (e codeError) Error() string {
	return fmt.Sprintf("the broker returned %s: %s", kafkawire.ErrorCode(e).Name(), kafkawire.ErrorCode(e).Meaning())
}
