package test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// If a call has a gRPC deadline but no timeout field, the service responds shortly before the deadline. That way the
// caller still gets the coordinators that were found, and the broker's error for the other keys.
func TestPartialResultsArriveBeforeTheGRPCDeadline(t *testing.T) {
	testenv.RequireFullRun(t)
	t.Parallel()
	stub := kafkatest.NewStub(t, kafkatest.StubConfig{})
	stub.SetCoordinator(func(_ kafkawire.KeyType, key string) kafkawire.Coordinator {
		if key == "stuck" {
			return kafkawire.Coordinator{NodeID: -1, Port: -1, ErrorCode: kafkawire.ErrCoordinatorNotAvailable}
		}
		return kafkawire.Coordinator{NodeID: 1, Host: "broker-1", Port: 9092}
	})
	service := serve(t, []string{stub.Addr()})
	service.ready(t)
	client := service.client(t)
	// inTime calls ask with a one-second deadline, and retries if the deadline is exceeded. The service keeps retrying a
	// lookup until 100 ms before the deadline, so on a busy machine its response can arrive too late. The exact timing is
	// checked in package service, by TestFindCoordinatorsStopsRetryingShortlyBeforeTheCallersDeadline.
	inTime := func(ask func(context.Context) error) error {
		var err error
		for range 20 {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			err = ask(ctx)
			cancel()
			if status.Code(err) != codes.DeadlineExceeded {
				break
			}
		}
		return err
	}

	var resp *coordsvcv1.FindCoordinatorsResponse
	err := inTime(func(ctx context.Context) (err error) {
		resp, err = client.FindCoordinators(ctx, &coordsvcv1.FindCoordinatorsRequest{Keys: []string{"good", "stuck"}})
		return err
	})
	require.NoError(t, err)
	require.EqualValues(t, 1, resp.GetFailed())
	require.EqualValues(t, 1, resp.GetResults()[0].GetCoordinator().GetNodeId())
	require.Equal(t, "COORDINATOR_NOT_AVAILABLE", resp.GetResults()[1].GetError().GetReason())

	err = inTime(func(ctx context.Context) error {
		_, err := client.GetCoordinator(ctx, &coordsvcv1.GetCoordinatorRequest{Key: "stuck"})
		return err
	})
	require.Equal(t, codes.Unavailable, status.Code(err), "%v", err)
	require.ErrorContains(t, err, "COORDINATOR_NOT_AVAILABLE")
}
