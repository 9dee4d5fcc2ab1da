package inspect

import (
	"fmt"

	"github.com/coordsvc/coordsvc/internal/text/suggest"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// A CannotCreateError means that an internal topic is missing, and that Kafka is unable to create it.
type CannotCreateError struct{ Why *Explanation }

func (e *CannotCreateError) Error() string { return "Kafka cannot create " + e.Why.Topic.Name }

// A FilterError says that the caller named a broker that is not running, or a partition that the topic does not have.
// Field is the field of the request that names it.
type FilterError struct {
	Field   string
	Problem suggest.Advice
}

func (e *FilterError) Error() string { return e.Problem.Text }

// A codeError is a Kafka error code from a response, as a Go error.
type codeError kafkawire.ErrorCode

func (e codeError) Error() string {
	return fmt.Sprintf("the broker returned %s: %s", kafkawire.ErrorCode(e).Name(), kafkawire.ErrorCode(e).Meaning())
}
