package main

import (
	"context"
	"net"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// behindKroxylicious returns a copy of the [stage] whose commands connect through a simulated Kroxylicious proxy. The
// proxy sends bootstrap connections to each broker in turn, starting with firstBroker. When it can't reach a broker, the
// proxy answers ApiVersions with the given error code.
func (s *stage) behindKroxylicious(t *testing.T, code kafkawire.ErrorCode, firstBroker int) *stage {
	t.Helper()
	standIn := s.network.stub(t, kafkatest.StubConfig{})
	standIn.On(kafkawire.APIKeyAPIVersions, func(r *kafkatest.Request) {
		r.Reply(&kafkawire.APIVersionsResponse{ErrorCode: code})
		r.Conn.Close()
	})

	backends := strings.Split(strings.TrimPrefix(s.brokers, "--kafka-brokers="), ",")
	bootstrap := s.network.freeAddress(t)
	var turn atomic.Int32
	turn.Store(int32(firstBroker - 2))

	proxied := *s
	proxied.brokers = "--kafka-brokers=" + bootstrap
	proxied.network.Dial = func(ctx context.Context, protocol, addr string) (net.Conn, error) {
		if addr == bootstrap {
			addr = backends[int(turn.Add(1))%len(backends)]
		}
		if conn, err := s.network.Dial(ctx, protocol, addr); err == nil {
			return conn, nil
		}
		return s.network.Dial(ctx, protocol, standIn.Addr())
	}
	return &proxied
}

func TestCommandsReportBrokerOutagesCorrectlyThroughAProxy(t *testing.T) {
	for _, tc := range []struct {
		scene, command string
		exit           int
		says           string
	}{
		{"staging", "is-whole", exitOK, "healthy"},
		{"one-down", "lookup billing-daily", exitOK, "billing-daily"},
		{"one-down", "explain billing-daily", exitOK, "billing-daily"},
		{"one-down", "is-whole", exitFailed, "broker 1 is down"},
		{"one-down", "ok-to-stop 2", exitFailed, "broker 1 is down"},
		{"one-down", "keys", exitOK, "billing"},
		{"one-down", "partitions", exitOK, "__consumer_offsets"},
		{"one-down", "brokers", exitFailed, "down"},
		{"frozen", "is-whole", exitFailed, "brokers 1 and 3"},
		{"frozen", "partitions -o json", exitFailed, "COMMITS_FAIL"},
		{"gone", "is-whole", exitUnreachable, "a proxy probably can't reach the broker"},
	} {
		t.Run(tc.scene+" "+tc.command, func(t *testing.T) {
			simulate(t, func(t *testing.T, n network) {
				s := n.startStage(t, tc.scene)

				for first := 1; first <= 3; first++ {
					got := s.behindKroxylicious(t, kafkawire.ErrUnknownServerError, first).run(t, splitArgs(tc.command)...)
					require.Equal(t, tc.exit, got.code, got)
					require.Contains(t, got.out+got.err, tc.says)
					require.NotRegexp(t, "invalid response|login failed|NOT_CHECKED", got.out+got.err)
				}
			})
		})
	}
}

func TestUnexpectedErrorCodeFromAPIVersionsIsReportedAsAnInvalidResponse(t *testing.T) {
	simulate(t, func(t *testing.T, n network) {
		got := n.startStage(t, "gone").behindKroxylicious(t, kafkawire.ErrInvalidRequest, 1).run(t, "is-whole")

		require.Contains(t, got.err, "invalid response")
		require.NotContains(t, got.err, "can't reach the broker")
	})
}
