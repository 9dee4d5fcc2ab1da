package kafkawire

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
)

// testdata/error_codes.tsv lists the error codes of Apache Kafka 4.4.0. This package's table must match it line by line.
func TestErrorCodesMatchApacheKafka(t *testing.T) {
	want, err := os.ReadFile("testdata/error_codes.tsv")
	require.NoError(t, err)
	var got strings.Builder
	for i, row := range errorCodes {
		require.Equal(t, ErrorCode(i-1), row.code, "the codes must be in order, without gaps")
		fmt.Fprintf(&got, "%d\t%s\t%t\n", row.code, row.code.Name(), row.code.Retriable())
	}
	require.Equal(t, string(want), got.String())
}

// This test checks the error codes against a second source, franz-go's kerr package. The known differences are listed
// below. In those cases we follow Apache Kafka 4.4.0 (see TestErrorCodesMatchApacheKafka).
func TestErrorCodesMatchFranzGoExceptForKnownDifferences(t *testing.T) {
	type row struct {
		name      string
		retriable bool
	}
	differs := map[ErrorCode]row{
		6:   {"NOT_LEADER_FOR_PARTITION", true}, // the name before Kafka 2.6
		8:   {"BROKER_NOT_AVAILABLE", true},
		51:  {"CONCURRENT_TRANSACTIONS", false},
		122: {"SHARE_SESSION_NOT_FOUND", false},
		123: {"INVALID_SHARE_SESSION_EPOCH", false},
	}

	for code := ErrorCode(-200); code < 500; code++ {
		known := kerr.TypedErrorForCode(int16(code))
		switch {
		case known == nil:
			require.Equal(t, ErrNone, code)
		case known == kerr.UnknownServerError && code != ErrUnknownServerError:
			require.False(t, isKnown(code), code)
		default:
			got := row{code.Name(), code.Retriable()}
			theirs := row{known.Message, known.Retriable}
			require.True(t, isKnown(code), code)
			if want, ok := differs[code]; ok {
				require.Equal(t, want, theirs, code)
				require.NotEqual(t, theirs, got, code)
				continue
			}
			require.Equal(t, theirs, got, code)
		}
	}
}

func isKnown(code ErrorCode) bool {
	_, ok := code.entry()
	return ok
}

func TestErrorCodeConstantsHaveTheRightNames(t *testing.T) {
	for code, name := range map[ErrorCode]string{
		ErrUnknownServerError: "UNKNOWN_SERVER_ERROR", ErrNone: "NONE",
		ErrUnknownTopicOrPartition: "UNKNOWN_TOPIC_OR_PARTITION", ErrLeaderNotAvailable: "LEADER_NOT_AVAILABLE",
		ErrCoordinatorLoadInProgress: "COORDINATOR_LOAD_IN_PROGRESS",
		ErrCoordinatorNotAvailable:   "COORDINATOR_NOT_AVAILABLE", ErrNotCoordinator: "NOT_COORDINATOR",
		ErrInvalidGroupID: "INVALID_GROUP_ID", ErrTopicAuthorizationFailed: "TOPIC_AUTHORIZATION_FAILED",
		ErrGroupAuthorizationFailed: "GROUP_AUTHORIZATION_FAILED", ErrClusterAuthorizationFailed: "CLUSTER_AUTHORIZATION_FAILED",
		ErrUnsupportedSaslMechanism: "UNSUPPORTED_SASL_MECHANISM", ErrIllegalSaslState: "ILLEGAL_SASL_STATE",
		ErrUnsupportedVersion: "UNSUPPORTED_VERSION", ErrInvalidRequest: "INVALID_REQUEST",
		ErrTransactionalIDAuthorizationFailed: "TRANSACTIONAL_ID_AUTHORIZATION_FAILED",
		ErrSaslAuthenticationFailed:           "SASL_AUTHENTICATION_FAILED", ErrListenerNotFound: "LISTENER_NOT_FOUND",
		ErrNotLeaderOrFollower: "NOT_LEADER_OR_FOLLOWER", ErrRequestTimedOut: "REQUEST_TIMED_OUT", ErrNotController: "NOT_CONTROLLER",
		ErrGroupIDNotFound:     "GROUP_ID_NOT_FOUND",
		ErrRebootstrapRequired: "REBOOTSTRAP_REQUIRED",
	} {
		require.Equal(t, name, code.Name())
	}
}

func TestEveryErrorCodeHasItsOwnDescription(t *testing.T) {
	seen := make(map[string]ErrorCode)
	for _, row := range errorCodes {
		meaning := row.code.Meaning()
		require.NotEmpty(t, meaning, row.name)
		require.False(t, strings.HasSuffix(meaning, "."), row.name)
		require.NotContains(t, seen, meaning, row.name)
		seen[meaning] = row.code
	}
}

func TestUnknownErrorCodeGetsAGenericNameAndIsNotRetriable(t *testing.T) {
	for _, code := range []ErrorCode{-2, -32768, 137, 32767} {
		require.False(t, isKnown(code))
		require.False(t, code.Retriable())
		require.Equal(t, fmt.Sprintf("KAFKA_%d", int16(code)), code.Name())
		require.Contains(t, code.Meaning(), "newer Kafka")
	}
}
