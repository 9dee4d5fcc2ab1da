package pool

import (
	"errors"

	"github.com/coordsvc/coordsvc/internal/openfiles"
	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool/internal/kafkaconn"
)

// Error describes a failure to get a connection or to exchange a request. If the caller's context was canceled, there is
// usually no *Error, and errors.Is(err, context.Canceled) holds instead. An Error has these fields:
//
//	Kind        what went wrong
//	Addr        the broker as host:port; often empty if Op is "acquire"
//	Op          the operation that failed: "dial", "ApiVersions v3", "acquire"
//	Have, Want  for Unsupported: the API versions that the broker offers, and the versions that the
//	            caller can use; Have is {-1, -1} if the broker does not offer the API
//	Err         the cause
type Error = kafkaconn.Error

// ErrorKind classifies an error, for callers that must decide what to do. Its String method returns a name that is fit
// for a metric label, such as "not_kafka".
type ErrorKind = kafkaconn.ErrorKind

// The kinds of [Error].
const (
	// Unreachable means that there is no connection, or that the broker closed it. Another broker may respond, and so
	// may the same broker later.
	Unreachable = kafkaconn.Unreachable
	// TLSFailed means that the TLS handshake failed, usually because of our configuration or the broker's.
	TLSFailed = kafkaconn.TLSFailed
	// SASLFailed means that the SASL login failed, or that the broker has lost the session. For example, the broker rejected
	// the credentials or the mechanism, or coordsvc could not get its credentials.
	SASLFailed = kafkaconn.SASLFailed
	// NotKafka means that the server does not speak Kafka's protocol.
	NotKafka = kafkaconn.NotKafka
	// Timeout means that a broker did not respond in time, or that the caller's deadline has passed.
	Timeout = kafkaconn.Timeout
	// Unsupported means that the broker does not offer the API or the version.
	Unsupported = kafkaconn.Unsupported
	// Exhausted means that no connection became free in time, or that too many callers are waiting. A low-priority request
	// (see [Yielding]) also fails with Exhausted if the pool aborts it to free a connection, or if the [Admit] function
	// refuses its large response.
	Exhausted = kafkaconn.Exhausted
	// Closed means that the pool is closed.
	Closed = kafkaconn.Closed
	// InvalidAnswer means that a response is unusable, although the server is known to speak Kafka's protocol. For example,
	// the response does not match its request, cannot be decoded, or is a list that is too large (see [ErrListTooLarge]).
	InvalidAnswer = kafkaconn.InvalidAnswer
)

// ErrListTooLarge means that a broker's list of groups or transactional ids exceeds [Config.MaxListBytes]. The [Error]
// that wraps it has the kind [InvalidAnswer], but the broker still counts as healthy.
var ErrListTooLarge = kafkaconn.ErrListTooLarge

// ErrStillConnecting means that a dial is still in progress. A caller may get it if its wait for a connection ends before
// the dial does. It can also be a broker's last error while a dial is waiting for DNS. The [Error] that wraps it has the
// kind [Unreachable].
var ErrStillConnecting = errors.New("still connecting")

// ErrNotListening means that the pool dialed a broker's address directly, and the connection was refused. A refusal by a
// SOCKS5 proxy, or at a replacement address from [Config.AddressMap], gives a different error.
var ErrNotListening = kafkaconn.ErrNotListening

// ErrDropped means that the pool did not try to reach a broker, because it had stopped using that broker (see
// [Contact.Dropped]). The [Error] that wraps it has the kind [Unreachable].
var ErrDropped = errors.New("the cluster has not listed it")

// IsOutOfFiles reports whether a dial failed because this process or its machine has too many open files. The kind of such
// an error is [Unreachable], but it shows nothing about the broker.
func IsOutOfFiles(err error) bool { return openfiles.Shortage(err) != nil }

// isLocalFailure reports whether a dial failed on our side, because DNS didn't answer or we ran out of file descriptors.
// Such a failure says nothing about the broker or its address.
func isLocalFailure(err error) bool { return IsDNSFailure(err) || IsOutOfFiles(err) }

// KindOf returns the kind of the [Error] in err's chain, or 0.
func KindOf(err error) ErrorKind { return kafkaconn.KindOf(err) }

// ClosedOn reports whether a request failed because the peer closed the connection, and returns the request's API. Typical
// causes are that the broker has stopped, or that a proxy blocks this API. ClosedOn returns false if err blames SASL for
// the closed connection, or combines the failures of several attempts.
func ClosedOn(err error) (api kafkawire.APIKey, closed bool) { return kafkaconn.ClosedOn(err) }

// mayBeBlocked reports whether err could come from a proxy that forbids the request's API. The broker itself may then be
// fine. The result is true if the peer closed the connection, and the API is not one that every Kafka client needs.
func mayBeBlocked(err error) bool {
	api, closed := ClosedOn(err)
	return closed && !kafkaconn.IsEssential(api)
}

// Advised reports whether the text of err already names a specific cause and says what to do. If so, callers should not
// add general advice, which would only distract.
func Advised(err error) bool { return kafkaconn.Advised(err) }

// WithSettingNames renames the settings in a piece of advice, to match an error from a Cluster. Suppose that err says
// clusters.prod.brokers instead of kafka.brokers, because of [Config.SettingNames]. WithSettingNames(err, "Check
// kafka.brokers") then returns "Check clusters.prod.brokers", so the error and the advice agree.
func WithSettingNames(err error, text string) string { return kafkaconn.NamedLike(err, text) }

// Excerpt shortens text from a broker for use in a message. It returns the first 300 bytes as valid UTF-8, followed by
// "..." if there is more.
func Excerpt(message string) string { return kafkaconn.Excerpt(message) }

// WithSettingNames applies [Config.SettingNames] to text, so that a setting such as kafka.brokers appears under the name
// that the user knows. If Config.SettingNames is nil, the text stays unchanged.
func (c *Cluster) WithSettingNames(text string) string { return c.connections.Named(text) }
