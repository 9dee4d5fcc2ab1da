package kafkawire

import "fmt"

// An ErrorCode is how a broker says what went wrong, as numbered in the list of
// [error codes]. It is a field of a response, and does not implement error.
//
// [error codes]: https://kafka.apache.org/protocol#protocol_error_codes
type ErrorCode int16

// These constants name only some of Kafka's error codes. [ErrorCode.Name] knows the others too.
const (
	ErrUnknownServerError                 ErrorCode = -1
	ErrNone                               ErrorCode = 0
	ErrUnknownTopicOrPartition            ErrorCode = 3
	ErrLeaderNotAvailable                 ErrorCode = 5
	ErrNotLeaderOrFollower                ErrorCode = 6
	ErrRequestTimedOut                    ErrorCode = 7
	ErrCoordinatorLoadInProgress          ErrorCode = 14
	ErrCoordinatorNotAvailable            ErrorCode = 15
	ErrNotCoordinator                     ErrorCode = 16
	ErrInvalidGroupID                     ErrorCode = 24
	ErrTopicAuthorizationFailed           ErrorCode = 29
	ErrGroupAuthorizationFailed           ErrorCode = 30
	ErrClusterAuthorizationFailed         ErrorCode = 31
	ErrUnsupportedSaslMechanism           ErrorCode = 33
	ErrIllegalSaslState                   ErrorCode = 34
	ErrUnsupportedVersion                 ErrorCode = 35
	ErrNotController                      ErrorCode = 41
	ErrInvalidRequest                     ErrorCode = 42
	ErrTransactionalIDAuthorizationFailed ErrorCode = 53
	ErrSecurityDisabled                   ErrorCode = 54
	ErrSaslAuthenticationFailed           ErrorCode = 58
	ErrGroupIDNotFound                    ErrorCode = 69
	ErrListenerNotFound                   ErrorCode = 72
	ErrTransactionalIDNotFound            ErrorCode = 105
	ErrRebootstrapRequired                ErrorCode = 129
)

// entry returns the code's row in errorCodes. ok is false if the table has no such code.
func (c ErrorCode) entry() (row errorCode, ok bool) {
	i := int(c) - int(errorCodes[0].code)
	if i < 0 || i >= len(errorCodes) {
		return errorCode{}, false
	}
	return errorCodes[i], true
}

// Name returns Kafka's name for the code, such as "COORDINATOR_NOT_AVAILABLE", or "NONE" for 0. For an unknown code, it
// returns "KAFKA_<code>".
func (c ErrorCode) Name() string {
	if row, ok := c.entry(); ok {
		return row.name
	}
	return fmt.Sprintf("KAFKA_%d", int16(c))
}

// String returns the same text as [ErrorCode.Name].
func (c ErrorCode) String() string { return c.Name() }

// Retriable reports whether Kafka's own clients retry after this error, that is, whether its Java exception extends
// RetriableException. It returns false for an unknown code.
func (c ErrorCode) Retriable() bool {
	row, _ := c.entry()
	return row.retriable
}

// Meaning returns a short description of the code, for use inside an error message.
func (c ErrorCode) Meaning() string {
	if row, ok := c.entry(); ok {
		return row.meaning
	}
	return "an error that this version of coordsvc does not know; a newer Kafka may have added it"
}

type errorCode struct {
	code      ErrorCode
	name      string
	retriable bool
	meaning   string
}

// errorCodes lists Kafka's error codes. The list must be sorted by code and skip no number, because [ErrorCode.entry]
// computes the index from the code. The names and the retriable flags come from the enum
// org.apache.kafka.common.protocol.Errors of Apache Kafka 4.4.0, and a test compares them with testdata/error_codes.tsv.
// The meanings are in our own words.
var errorCodes = [...]errorCode{
	{-1, "UNKNOWN_SERVER_ERROR", false, "the broker had an unexpected error; its log has the cause"},
	{0, "NONE", false, "no error"},
	{1, "OFFSET_OUT_OF_RANGE", false, "the offset is outside the partition's range"},
	{2, "CORRUPT_MESSAGE", true, "a record fails its checksum, is too large, or lacks a key that it needs"},
	{3, "UNKNOWN_TOPIC_OR_PARTITION", true, "the broker has no such topic or partition, or does not know of it yet"},
	{4, "INVALID_FETCH_SIZE", false, "the fetch size is not valid"},
	{5, "LEADER_NOT_AVAILABLE", true, "the partition has no leader at the moment"},
	{6, "NOT_LEADER_OR_FOLLOWER", true, "the broker is neither the leader nor a follower of the partition"},
	{7, "REQUEST_TIMED_OUT", true, "the request timed out on the broker"},
	{8, "BROKER_NOT_AVAILABLE", false, "the broker is not available"},
	{9, "REPLICA_NOT_AVAILABLE", true, "the replica is not available on this broker"},
	{10, "MESSAGE_TOO_LARGE", false, "the record is larger than the broker accepts"},
	{11, "STALE_CONTROLLER_EPOCH", false, "the controller has moved to another broker"},
	{12, "OFFSET_METADATA_TOO_LARGE", false, "the metadata string of the offset commit is too large"},
	{13, "NETWORK_EXCEPTION", true, "the connection closed before the response arrived"},
	{14, "COORDINATOR_LOAD_IN_PROGRESS", true, "the coordinator is loading its state and cannot answer yet"},
	{15, "COORDINATOR_NOT_AVAILABLE", true, "no broker coordinates the key at the moment: the internal topic is missing, its partition has no leader, or the leader lacks this listener"},
	{16, "NOT_COORDINATOR", true, "this broker is not the coordinator of the key"},
	{17, "INVALID_TOPIC_EXCEPTION", false, "the topic name is not valid"},
	{18, "RECORD_LIST_TOO_LARGE", false, "the batch is larger than a log segment"},
	{19, "NOT_ENOUGH_REPLICAS", true, "fewer replicas are in sync than min.insync.replicas requires"},
	{20, "NOT_ENOUGH_REPLICAS_AFTER_APPEND", true, "the records were written, but to fewer in-sync replicas than min.insync.replicas requires"},
	{21, "INVALID_REQUIRED_ACKS", false, "the value of acks is not valid"},
	{22, "ILLEGAL_GENERATION", false, "the generation of the group is not the current one"},
	{23, "INCONSISTENT_GROUP_PROTOCOL", false, "the member's protocols are incompatible with those of the group"},
	{24, "INVALID_GROUP_ID", false, "the group id is not valid"},
	{25, "UNKNOWN_MEMBER_ID", false, "the coordinator does not know the member"},
	{26, "INVALID_SESSION_TIMEOUT", false, "the session timeout is outside the range that the broker allows"},
	{27, "REBALANCE_IN_PROGRESS", false, "the group is rebalancing"},
	{28, "INVALID_COMMIT_OFFSET_SIZE", false, "the offsets to commit are too large"},
	{29, "TOPIC_AUTHORIZATION_FAILED", false, "the principal lacks an ACL on the topic"},
	{30, "GROUP_AUTHORIZATION_FAILED", false, "the principal lacks DESCRIBE on the group"},
	{31, "CLUSTER_AUTHORIZATION_FAILED", false, "the principal lacks an ACL on the cluster, such as CLUSTER_ACTION"},
	{32, "INVALID_TIMESTAMP", false, "the timestamp is outside the range that the topic allows"},
	{33, "UNSUPPORTED_SASL_MECHANISM", false, "the broker does not offer the SASL mechanism"},
	{34, "ILLEGAL_SASL_STATE", false, "the request is not allowed in this SASL state: the client has not authenticated yet, or its session has expired"},
	{35, "UNSUPPORTED_VERSION", false, "the broker does not support this API version"},
	{36, "TOPIC_ALREADY_EXISTS", false, "the topic already exists"},
	{37, "INVALID_PARTITIONS", false, "the number of partitions is not valid"},
	{38, "INVALID_REPLICATION_FACTOR", false, "the replication factor is below 1 or above the number of brokers"},
	{39, "INVALID_REPLICA_ASSIGNMENT", false, "the replica assignment is not valid"},
	{40, "INVALID_CONFIG", false, "the configuration is not valid"},
	{41, "NOT_CONTROLLER", true, "the broker is not the controller"},
	{42, "INVALID_REQUEST", false, "the broker rejected the request as malformed; its log has the cause"},
	{43, "UNSUPPORTED_FOR_MESSAGE_FORMAT", false, "the broker's message format does not support the request"},
	{44, "POLICY_VIOLATION", false, "the request violates a policy of the cluster"},
	{45, "OUT_OF_ORDER_SEQUENCE_NUMBER", false, "the producer's sequence number is out of order"},
	{46, "DUPLICATE_SEQUENCE_NUMBER", false, "the producer's sequence number was used before"},
	{47, "INVALID_PRODUCER_EPOCH", false, "the producer epoch is outdated"},
	{48, "INVALID_TXN_STATE", false, "the state of the transaction does not allow this operation"},
	{49, "INVALID_PRODUCER_ID_MAPPING", false, "the producer id does not belong to the transactional id"},
	{50, "INVALID_TRANSACTION_TIMEOUT", false, "the transaction timeout is longer than the broker allows"},
	{51, "CONCURRENT_TRANSACTIONS", true, "another operation on the transaction is still in progress"},
	{52, "TRANSACTION_COORDINATOR_FENCED", false, "the transaction coordinator has been fenced by a newer one"},
	{53, "TRANSACTIONAL_ID_AUTHORIZATION_FAILED", false, "the principal lacks DESCRIBE on the transactional id"},
	{54, "SECURITY_DISABLED", false, "security features are disabled"},
	{55, "OPERATION_NOT_ATTEMPTED", false, "the broker did not try this operation"},
	{56, "KAFKA_STORAGE_ERROR", true, "a disk of the broker failed"},
	{57, "LOG_DIR_NOT_FOUND", false, "the broker has no such log directory"},
	{58, "SASL_AUTHENTICATION_FAILED", false, "authentication failed: wrong credentials, or an account that is not known"},
	{59, "UNKNOWN_PRODUCER_ID", false, "the broker has no state for the producer id"},
	{60, "REASSIGNMENT_IN_PROGRESS", false, "the partition is being reassigned"},
	{61, "DELEGATION_TOKEN_AUTH_DISABLED", false, "delegation tokens are disabled"},
	{62, "DELEGATION_TOKEN_NOT_FOUND", false, "the broker does not know the delegation token"},
	{63, "DELEGATION_TOKEN_OWNER_MISMATCH", false, "the principal may not renew the delegation token"},
	{64, "DELEGATION_TOKEN_REQUEST_NOT_ALLOWED", false, "delegation tokens cannot be requested over this connection"},
	{65, "DELEGATION_TOKEN_AUTHORIZATION_FAILED", false, "the principal is not authorized for this delegation token operation"},
	{66, "DELEGATION_TOKEN_EXPIRED", false, "the delegation token has expired"},
	{67, "INVALID_PRINCIPAL_TYPE", false, "the type of principal is not supported"},
	{68, "NON_EMPTY_GROUP", false, "the group still has members"},
	{69, "GROUP_ID_NOT_FOUND", false, "the group does not exist"},
	{70, "FETCH_SESSION_ID_NOT_FOUND", true, "the broker has no such fetch session"},
	{71, "INVALID_FETCH_SESSION_EPOCH", true, "the epoch of the fetch session does not match"},
	{72, "LISTENER_NOT_FOUND", true, "the partition's leader lacks the listener that the request arrived on"},
	{73, "TOPIC_DELETION_DISABLED", false, "topic deletion is disabled"},
	{74, "FENCED_LEADER_EPOCH", true, "the leader epoch is older than the broker's"},
	{75, "UNKNOWN_LEADER_EPOCH", true, "the leader epoch is newer than the broker's"},
	{76, "UNSUPPORTED_COMPRESSION_TYPE", false, "the client does not support the compression type"},
	{77, "STALE_BROKER_EPOCH", false, "the broker's own epoch has changed"},
	{78, "OFFSET_NOT_AVAILABLE", true, "the leader was elected recently and does not know its high watermark yet"},
	{79, "MEMBER_ID_REQUIRED", false, "the member must rejoin with the id that it was given"},
	{80, "PREFERRED_LEADER_NOT_AVAILABLE", true, "the preferred leader is not available"},
	{81, "GROUP_MAX_SIZE_REACHED", false, "the group is full"},
	{82, "FENCED_INSTANCE_ID", false, "another member took over the static member's instance id"},
	{83, "ELIGIBLE_LEADERS_NOT_AVAILABLE", true, "no replica may become leader"},
	{84, "ELECTION_NOT_NEEDED", true, "the partition needs no leader election"},
	{85, "NO_REASSIGNMENT_IN_PROGRESS", false, "no reassignment is in progress"},
	{86, "GROUP_SUBSCRIBED_TO_TOPIC", false, "the group subscribes to the topic"},
	{87, "INVALID_RECORD", false, "the broker refused the record"},
	{88, "UNSTABLE_OFFSET_COMMIT", true, "the offsets are pending in an open transaction"},
	{89, "THROTTLING_QUOTA_EXCEEDED", true, "a quota is exceeded"},
	{90, "PRODUCER_FENCED", false, "a newer producer has taken over the transactional id"},
	{91, "RESOURCE_NOT_FOUND", false, "the resource in the request does not exist"},
	{92, "DUPLICATE_RESOURCE", false, "the request names the same resource twice"},
	{93, "UNACCEPTABLE_CREDENTIAL", false, "the new credential does not meet the requirements"},
	{94, "INCONSISTENT_VOTER_SET", false, "the sender and the receiver of the request disagree about the set of voters"},
	{95, "INVALID_UPDATE_VERSION", false, "the version of the update is not valid"},
	{96, "FEATURE_UPDATE_FAILED", false, "the features could not be updated"},
	{97, "PRINCIPAL_DESERIALIZATION_FAILURE", false, "a forwarded request's principal could not be read: check the brokers' security configs"},
	{98, "SNAPSHOT_NOT_FOUND", false, "there is no such snapshot"},
	{99, "POSITION_OUT_OF_RANGE", false, "the position is outside the snapshot"},
	{100, "UNKNOWN_TOPIC_ID", true, "the broker has no topic with this id"},
	{101, "DUPLICATE_BROKER_REGISTRATION", false, "another broker is registered with this id"},
	{102, "BROKER_ID_NOT_REGISTERED", false, "no broker with this id is registered"},
	{103, "INCONSISTENT_TOPIC_ID", true, "the topic id in the request does not match the topic's"},
	{104, "INCONSISTENT_CLUSTER_ID", false, "the cluster id in the request does not match the cluster's"},
	{105, "TRANSACTIONAL_ID_NOT_FOUND", false, "the transactional id does not exist"},
	{106, "FETCH_SESSION_TOPIC_ID_ERROR", true, "the fetch session uses topic ids inconsistently"},
	{107, "INELIGIBLE_REPLICA", false, "a replica may not join the in-sync replicas"},
	{108, "NEW_LEADER_ELECTED", false, "the partition was updated, but has a new leader"},
	{109, "OFFSET_MOVED_TO_TIERED_STORAGE", false, "the offset has moved to tiered storage"},
	{110, "FENCED_MEMBER_EPOCH", false, "the member's epoch is outdated: it must drop its partitions and join again"},
	{111, "UNRELEASED_INSTANCE_ID", false, "another member still has the instance id"},
	{112, "UNSUPPORTED_ASSIGNOR", false, "the group does not support the assignor"},
	{113, "STALE_MEMBER_EPOCH", false, "the member's epoch is behind: it must learn the current one and try again"},
	{114, "MISMATCHED_ENDPOINT_TYPE", false, "this endpoint is of another type: a broker instead of a controller, or the reverse"},
	{115, "UNSUPPORTED_ENDPOINT_TYPE", false, "the type of endpoint is not supported yet"},
	{116, "UNKNOWN_CONTROLLER_ID", false, "the controller's id is not known"},
	{117, "UNKNOWN_SUBSCRIPTION_ID", false, "the telemetry subscription is not known or outdated"},
	{118, "TELEMETRY_TOO_LARGE", false, "the telemetry is larger than the broker accepts"},
	{119, "INVALID_REGISTRATION", false, "the controller rejected the broker's registration as invalid"},
	{120, "TRANSACTION_ABORTABLE", false, "the transaction failed, and the producer can continue after aborting it"},
	{121, "INVALID_RECORD_STATE", false, "the state of the record does not allow this acknowledgment"},
	{122, "SHARE_SESSION_NOT_FOUND", true, "the broker has no such share session"},
	{123, "INVALID_SHARE_SESSION_EPOCH", true, "the epoch of the share session does not match"},
	{124, "FENCED_STATE_EPOCH", false, "the share partition's state epoch is outdated"},
	{125, "INVALID_VOTER_KEY", false, "the voter's key is not that of the replica"},
	{126, "DUPLICATE_VOTER", false, "the replica is already a voter"},
	{127, "VOTER_NOT_FOUND", false, "the replica is not a voter"},
	{128, "INVALID_REGULAR_EXPRESSION", false, "the regular expression is not valid"},
	{129, "REBOOTSTRAP_REQUIRED", false, "the client reached the wrong broker or has stale metadata: it must start again from its bootstrap addresses"},
	{130, "STREAMS_INVALID_TOPOLOGY", false, "the streams topology is not valid"},
	{131, "STREAMS_INVALID_TOPOLOGY_EPOCH", false, "the epoch of the streams topology is not valid"},
	{132, "STREAMS_TOPOLOGY_FENCED", false, "the streams topology is outdated"},
	{133, "SHARE_SESSION_LIMIT_REACHED", true, "the broker has reached its limit of share sessions"},
	{134, "GROUP_DELETION_FAILED", false, "the group could not be deleted"},
	{135, "STREAMS_TOPOLOGY_DESCRIPTION_UPDATE_FAILED", false, "the description of the streams topology could not be stored"},
	{136, "CONTROLLER_ID_NOT_REGISTERED", false, "no controller with this id is registered"},
}
