package kafkaconn

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// ErrorKind says what went wrong, for callers that must decide what to do.
type ErrorKind uint8

// The kinds of [Error]. Package pool describes them for its users.
const (
	Unreachable ErrorKind = iota + 1
	TLSFailed
	SASLFailed
	NotKafka
	Timeout
	Unsupported
	Exhausted
	Closed
	InvalidAnswer

	// Kinds is the number of ErrorKind values, including the value 0, which stands for "no [Error]".
	Kinds = int(iota + 1)
)

var kindNames = [Kinds]string{"unknown", "unreachable", "tls_failed", "sasl_failed", "not_kafka", "timeout",
	"unsupported", "exhausted", "closed", "invalid_answer"}

// String returns the name of the kind, as it appears in metric labels.
func (k ErrorKind) String() string {
	if int(k) >= Kinds {
		k = 0
	}
	return kindNames[k]
}

// Error is the error that packages pool and kafkaconn return when a connection or a request fails. A canceled request
// usually returns an error of another type, so test for cancellation with errors.Is(err, context.Canceled).
type Error struct {
	// Kind classifies the failure. If an [Admit] function returns an error, Kind is Exhausted, even if that error is
	// context.Canceled.
	Kind ErrorKind
	// Addr is the broker's address, as host:port. It may be empty, even if the error concerns only one broker.
	Addr string
	// Op is the operation that failed: "dial", "ApiVersions v3", "acquire".
	Op string
	// Have and Want are set if Kind is Unsupported. The field Have is the range of API versions that the broker offers,
	// or [NoVersions] if it does not offer the API. The field Want is the range that the caller can use.
	Have, Want kafkawire.VersionRange
	Err        error
}

func (e *Error) Error() string {
	if e.Addr == "" {
		return e.text()
	}
	return e.Addr + ": " + e.text()
}

// text returns the error message without the address, normally as "operation: cause". It leaves out the operation if e.Err
// already explains what went wrong and what to do (see [Advised]).
func (e *Error) text() string {
	if e.Op == "" || Advised(e.Err) {
		return e.Err.Error()
	}
	if e.Op == "acquire" { // users don't know this term of the pool
		return "connecting: " + e.Err.Error()
	}
	return e.Op + ": " + e.Err.Error()
}

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Err }

// KindOf returns the kind of the [Error] in err's chain, or 0.
func KindOf(err error) ErrorKind {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Kind
	}
	return 0
}

// advisedError is an error whose text names the cause and says what to do.
type advisedError struct {
	error
	cause, advice string // the parts of the text
}

func (e *advisedError) Unwrap() error { return e.error }

// Advise returns an error that joins a cause with advice on what to do, and for which [Advised] reports true. The
// advice may be empty if the cause makes it obvious.
func Advise(cause error, advice string) error {
	if advice == "" {
		return &advisedError{cause, cause.Error(), ""}
	}
	return &advisedError{fmt.Errorf("%w; %s", cause, advice), cause.Error(), advice}
}

// Parts splits the error of one broker into two texts: what went wrong, and what to do about it. The cause omits the
// broker's address, and the advice may be empty.
func Parts(err error) (cause, advice string) {
	var advised *advisedError
	var e *Error
	switch {
	case Advised(err) && errors.As(err, &advised):
		return advised.cause, advised.advice
	case errors.As(err, &e):
		return e.text(), ""
	default:
		return err.Error(), ""
	}
}

// Advised reports whether the text of err names a specific cause and says what to do. Callers should not add general
// advice to such an error, because it would only distract.
func Advised(err error) bool {
	for ; err != nil; err = errors.Unwrap(err) {
		switch e := err.(type) { //nolint:errorlint // the outermost of the two decides
		case *advisedError:
			return true
		case Causes:
			return len(e) > 0 && !slices.ContainsFunc(e, func(err error) bool { return !Advised(err) })
		}
	}
	return false
}

// Causes combines the errors of several attempts or brokers into one error.
type Causes []error //nolint:errname // one error has several

// causesNamed limits how many errors the text of [Causes] lists, and how many addresses it lists for each error. The text
// must stay short, because coordsvc's response to a lookup may repeat it for each key.
const causesNamed = 10

// Error returns each distinct error message once, preceded by the addresses of the brokers that it came from. A list of
// messages or addresses is cut off after causesNamed items, and then ends with a count of the rest.
func (c Causes) Error() string {
	var texts []string
	addrs := make(map[string][]string) // the addresses that have each text
	for _, err := range c {
		text, addr := err.Error(), ""
		if e, ok := err.(*Error); ok { //nolint:errorlint // the text of an error around it would be lost
			text, addr = e.text(), e.Addr
		}
		if _, ok := addrs[text]; !ok {
			texts = append(texts, text)
		}
		at := addrs[text]
		if addr != "" && !slices.Contains(at, addr) {
			at = append(at, addr)
		}
		addrs[text] = at
	}

	named := truncateList(texts)
	for i, text := range named[:min(len(named), causesNamed)] {
		if at := truncateList(addrs[text]); len(at) > 0 {
			named[i] = strings.Join(at, ", ") + ": " + text
		}
	}
	return strings.Join(named, "; ")
}

// truncateList cuts a list after causesNamed elements, and appends "and N more" if it has dropped any.
func truncateList(list []string) []string {
	if more := len(list) - causesNamed; more > 0 {
		return append(slices.Clone(list[:causesNamed]), fmt.Sprintf("and %d more", more))
	}
	return list
}

func (c Causes) Unwrap() []error { return c }

// CommonKind returns the kind that all errors share, or Unreachable.
func (c Causes) CommonKind() ErrorKind {
	common := KindOf(c[0])
	for _, err := range c[1:] {
		if KindOf(err) != common {
			return Unreachable
		}
	}
	return common
}

// A CodeError is an error code in a response.
type CodeError struct{ Code kafkawire.ErrorCode }

func (e *CodeError) Error() string {
	return fmt.Sprintf("the broker refused: %s (%d): %s", e.Code.Name(), int16(e.Code), e.Code.Meaning())
}

func kindOfCode(code kafkawire.ErrorCode) ErrorKind {
	switch code {
	case kafkawire.ErrUnsupportedVersion:
		return Unsupported
	case kafkawire.ErrIllegalSaslState, kafkawire.ErrSaslAuthenticationFailed, kafkawire.ErrUnsupportedSaslMechanism:
		return SASLFailed
	case kafkawire.ErrRebootstrapRequired:
		return Unreachable
	default:
		return InvalidAnswer
	}
}

// WantsRebootstrap reports whether err is REBOOTSTRAP_REQUIRED, which tells a client to start over from its bootstrap
// addresses (KIP-1102). A broker sends it, for example, if the client has reached the wrong cluster or node (KIP-1242).
func WantsRebootstrap(err error) bool {
	var e *CodeError
	return errors.As(err, &e) && e.Code == kafkawire.ErrRebootstrapRequired
}

// ioCause strips the operation and the address addr from a network error, because [Error] already reports both. It keeps
// any other address, such as the IP address that a host name resolved to.
func ioCause(addr string, err error) error {
	var op *net.OpError
	if !errors.As(err, &op) {
		return err
	}
	if op.Addr != nil && op.Addr.String() != addr { // keep the IP address that the host name resolved to
		return fmt.Errorf("%s: %w", op.Addr, op.Err)
	}
	return op.Err
}

func isTimeout(err error) bool {
	return errors.Is(err, os.ErrDeadlineExceeded) || errors.Is(err, context.DeadlineExceeded)
}
