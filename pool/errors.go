package pool

import (
	"errors"

	"github.com/coordsvc/coordsvc/internal/openfiles"
	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool/internal/kafkaconn"
)

// Error is the type of all errors that this package returns, except for a canceled context: then
// errors.Is(err, context.Canceled) holds, and there is no *Error. Its fields:
//
//	Kind        what went wrong
//	Addr        the broker as host:port; empty if the error concerns several brokers
//	Op          the operation that failed: "dial", "ApiVersions v3", "acquire"
//	Have, Want  for Unsupported: the versions that the broker offers of the API, and those that the
//	            caller can use; Have is {-1, -1} if the broker does not offer the API
//	Err         the cause
type Error = kafkaconn.Error

// ErrorKind says what went wrong, for callers that must decide what to do. String returns it in the form
// of a metric's label, such as "not_kafka".
type ErrorKind = kafkaconn.ErrorKind

// The kinds of [Error].
const (
	// Unreachable: there is no connection, or the broker closed it. Another broker may respond, or the
	// same one later.
	Unreachable = kafkaconn.Unreachable
	// TLSFailed: the TLS handshake failed, because of the configuration of either side.
	TLSFailed = kafkaconn.TLSFailed
	// SASLFailed: the broker rejected the credentials or the mechanism.
	SASLFailed = kafkaconn.SASLFailed
	// NotKafka: the server does not speak Kafka's protocol.
	NotKafka = kafkaconn.NotKafka
	// Timeout: there was no response within the request timeout or the caller's deadline.
	Timeout = kafkaconn.Timeout
	// Unsupported: the broker does not offer the API or the version.
	Unsupported = kafkaconn.Unsupported
	// Exhausted: all connections are in use and the wait was too long, or too many callers wait.
	Exhausted = kafkaconn.Exhausted
	// Closed: the pool is closed.
	Closed = kafkaconn.Closed
	// InvalidAnswer: a response does not belong to the request or cannot be decoded, from a server that
	// spoke Kafka before.
	InvalidAnswer = kafkaconn.InvalidAnswer
)

// ErrListTooLarge says that a broker's list of groups or transactional ids exceeds [Config.MaxListBytes]. The error
// around it has the kind [InvalidAnswer], but the broker remains healthy.
var ErrListTooLarge = kafkaconn.ErrListTooLarge

// ErrStillConnecting says that a caller's wait ended during a dial that has shown no sign of failing. The error around it
// has the kind [Unreachable].
var ErrStillConnecting = errors.New("still connecting")

// ErrNotListening says that the address of a broker refuses connections, and not that of a tunnel or a proxy.
var ErrNotListening = kafkaconn.ErrNotListening

// ErrDropped says that the pool did not try to reach a broker, because Metadata had stopped listing it. The error around it
// has the kind [Unreachable].
var ErrDropped = errors.New("the cluster has not listed it")

// IsOutOfFiles reports whether a dial failed because this process or its machine has too many open files. The kind of such
// an error is [Unreachable], but it shows nothing about the broker.
func IsOutOfFiles(err error) bool { return openfiles.Shortage(err) != nil }

// isLocalFailure reports whether a dial failed for a cause that shows nothing about the broker or its address.
func isLocalFailure(err error) bool { return IsDNSFailure(err) || IsOutOfFiles(err) }

// KindOf returns the kind of the [Error] in err's chain, or 0.
func KindOf(err error) ErrorKind { return kafkaconn.KindOf(err) }

// ClosedOn returns the API of a request that failed because the peer closed the connection. Either the broker has
// stopped, or a proxy blocks this API.
func ClosedOn(err error) (api kafkawire.APIKey, closed bool) { return kafkaconn.ClosedOn(err) }

// mayBeBlocked reports whether a request may have failed only because a proxy blocks its API, while lookups work.
func mayBeBlocked(err error) bool {
	api, closed := ClosedOn(err)
	return closed && !kafkaconn.IsEssential(api)
}

// Advised reports whether the text of err names a specific cause and says what to do. General advice would only
// distract from it.
func Advised(err error) bool { return kafkaconn.Advised(err) }

// WithSettingNames applies [Config.SettingNames] of the cluster that err comes from to a text, such as general advice.
func WithSettingNames(err error, text string) string { return kafkaconn.NamedLike(err, text) }

// Excerpt returns the first 300 bytes of a broker's text as valid UTF-8, with three dots if there is more.
func Excerpt(message string) string { return kafkaconn.Excerpt(message) }

// WithSettingNames applies [Config.SettingNames] to a text.
func (c *Cluster) WithSettingNames(text string) string { return c.connections.Named(text) }
