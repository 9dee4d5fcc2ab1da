package rpc

import (
	"math"
	"net/http"
	"slices"
	"testing"

	"github.com/grpc-ecosystem/grpc-gateway/v2/runtime"
	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
	"github.com/coordsvc/coordsvc/service"
)

func TestBrokerErrorCodesMapToReasonsAndStatusCodes(t *testing.T) {
	for _, want := range []struct {
		code      kafkawire.ErrorCode
		reason    service.Reason
		retriable bool
		grpc      codes.Code
		http      int
	}{
		{15, "COORDINATOR_NOT_AVAILABLE", true, codes.Unavailable, 503},
		{14, "COORDINATOR_LOAD_IN_PROGRESS", true, codes.Unavailable, 503},
		{30, "GROUP_AUTHORIZATION_FAILED", false, codes.PermissionDenied, 403},
		{53, "TRANSACTIONAL_ID_AUTHORIZATION_FAILED", false, codes.PermissionDenied, 403},
		{31, "CLUSTER_AUTHORIZATION_FAILED", false, codes.PermissionDenied, 403},
		{24, "INVALID_GROUP_ID", false, codes.InvalidArgument, 400},
		{42, "INVALID_REQUEST", false, codes.InvalidArgument, 400},
		{35, "UNSUPPORTED_VERSION", false, codes.Unimplemented, 501},
		{58, "SASL_AUTHENTICATION_FAILED", false, codes.Unknown, 500}, // not coordsvc's own reason of that name
		{34, "ILLEGAL_SASL_STATE", false, codes.Unknown, 500},
		{-1, "UNKNOWN_SERVER_ERROR", false, codes.Unknown, 500},
		{120, "TRANSACTION_ABORTABLE", false, codes.Unknown, 500},
		{7, "REQUEST_TIMED_OUT", true, codes.Unknown, 500},
		{9999, "KAFKA_9999", false, codes.Unknown, 500},
	} {
		c := service.ContractOfCode(want.code)

		require.Equal(t, want.reason, c.Reason)
		require.Equal(t, want.retriable, c.Retriable, c.Reason)
		require.Equal(t, want.grpc, codeOf(&c), c.Reason)
		require.Equal(t, want.http, httpStatusOf(&c), c.Reason)
		require.Equal(t, want.code, c.Code)
		require.True(t, c.Kafka)
	}
}

func TestEveryKafkaErrorCodeMapsToAReasonAndAStatusCodeAndHasAdvice(t *testing.T) {
	for code := math.MinInt16; code <= math.MaxInt16; code++ {
		if code == 0 {
			continue
		}
		c := service.ContractOfCode(kafkawire.ErrorCode(code))
		if c.Reason == "" || codeOf(&c) == codes.OK || httpStatusOf(&c) < 400 || c.Happened == "" || c.Do == "" {
			t.Fatalf("the contract for code %d is incomplete: %+v", code, c)
		}
	}
}

func TestCoordsvcErrorReasonsMapToGRPCAndHTTPStatusCodes(t *testing.T) {
	want := map[service.Reason]struct {
		retriable bool
		grpc      codes.Code
		http      int
	}{
		service.ReasonUnsupportedKeyType: {false, codes.Unimplemented, http.StatusNotImplemented},
		service.ReasonTopicMissing:       {false, codes.NotFound, http.StatusNotFound},
		service.ReasonInvalidAnswer:      {true, codes.Unavailable, http.StatusServiceUnavailable},
		service.ReasonNotInAnswer:        {true, codes.Unavailable, http.StatusServiceUnavailable},
		service.ReasonMetadataOutdated:   {true, codes.Unavailable, http.StatusServiceUnavailable},
		service.ReasonMixedClusters:      {true, codes.Unavailable, http.StatusServiceUnavailable},
		service.ReasonBrokerUnreachable:  {true, codes.Unavailable, http.StatusServiceUnavailable},
		service.ReasonTLSFailed:          {false, codes.Unavailable, http.StatusServiceUnavailable},
		service.ReasonSASLFailed:         {false, codes.Unavailable, http.StatusServiceUnavailable},
		service.ReasonNotAKafkaBroker:    {false, codes.Unavailable, http.StatusServiceUnavailable},
		service.ReasonDeadlineExceeded:   {true, codes.DeadlineExceeded, http.StatusGatewayTimeout},
		service.ReasonOverloaded:         {true, codes.ResourceExhausted, http.StatusTooManyRequests},
		service.ReasonShuttingDown:       {true, codes.Unavailable, http.StatusServiceUnavailable},
		service.ReasonInternal:           {false, codes.Internal, http.StatusInternalServerError},
	}

	ownRows := slices.DeleteFunc(service.Contracts(), func(c service.Contract) bool { return c.Kafka })
	require.Len(t, ownRows, len(want))
	for reason, w := range want {
		c := service.ContractOfReason(reason)
		require.Equal(t, w.retriable, c.Retriable, reason)
		require.Equal(t, w.grpc, codeOf(&c), reason)
		require.Equal(t, w.http, httpStatusOf(&c), reason)
		require.NotEmpty(t, c.Happened)
		require.NotEmpty(t, c.Do)
	}

	require.Panics(t, func() { service.ContractOfReason("NO_SUCH_REASON") })
}

func TestServerWithoutFindCoordinatorIsUnimplemented(t *testing.T) {
	c := service.ContractOfKind(pool.Unsupported, nil)
	require.Equal(t, codes.Unimplemented, codeOf(&c))
}

func httpStatusOf(c *service.Contract) int { return runtime.HTTPStatusFromCode(codeOf(c)) }
