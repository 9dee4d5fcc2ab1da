package server

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	healthv1 "google.golang.org/grpc/health/grpc_health_v1"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/server/connlimit"
)

func TestStuckCallsSlowDownAConnectionButStuckHealthChecksDoNot(t *testing.T) {
	for method, slowsDown := range map[string]bool{
		coordsvcv1.CoordinatorService_GetCoordinator_FullMethodName: true,
		healthv1.Health_Check_FullMethodName:                        false,
	} {
		synctest.Test(t, func(t *testing.T) {
			pacer := &connlimit.Pacer{MaxCalls: 1}
			pauses := func() bool {
				synctest.Wait()
				began := time.Now()
				_, err := pacer.Tap(t.Context(), nil)
				require.NoError(t, err)
				return time.Since(began) > 0
			}

			release := make(chan struct{})
			stuck := func(context.Context, any) (any, error) { return <-release, nil }
			info := &grpc.UnaryServerInfo{FullMethod: method}
			for range 500 {
				go func() { _, _ = pacing(pacer).unaryStep(t.Context(), nil, info, stuck) }()
			}
			require.Equal(t, slowsDown, pauses(), method)

			close(release)
			require.False(t, pauses(), "the pauses must end with the calls")
		})
	}
}
