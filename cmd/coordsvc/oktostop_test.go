package main

import (
	"bytes"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	coordsvcv1 "github.com/coordsvc/coordsvc/api/gen/coordsvc/v1"
)

func failedCall(t *testing.T, retriable string) error {
	s, err := status.New(codes.Unavailable, "no connection").WithDetails(&errdetails.ErrorInfo{Reason: "BROKER_UNREACHABLE", Metadata: map[string]string{"retriable": retriable}})
	require.NoError(t, err)
	return s.Err()
}

// A script has what each question returns: S safe, W wait, E an error that may pass, X one
// that does not. The last one repeats.
func TestStopGate(t *testing.T) {
	for name, c := range map[string]struct {
		script string
		limit  time.Duration
		took   time.Duration
		code   int // exit code; 0 if the brokers may stop
	}{
		"safe from the start":         {"S", time.Minute, 30 * time.Second, exitOK},
		"safe later":                  {"WWWWS", time.Minute, 42 * time.Second, exitOK},
		"interrupted after 12 s":      {"SSSSWS", time.Minute, 45 * time.Second, exitOK},
		"an error starts again":       {"SSES", time.Minute, 39 * time.Second, exitOK},
		"never safe":                  {"W", time.Minute, time.Minute, exitFailed},
		"not long enough":             {"WWWWWWWWWWWWWWWS", time.Minute, time.Minute, exitFailed},
		"no broker until the end":     {"E", time.Minute, time.Minute, exitUnreachable},
		"a question that is no use":   {"WX", time.Minute, 3 * time.Second, exitUnreachable},
		"less time than a verdict is": {"S", 10 * time.Second, 9 * time.Second, exitFailed},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				script := c.script
				gate := stopGate{progress: new(bytes.Buffer), ask: func() (*coordsvcv1.OkToStopResponse, error) {
					next := script[0]
					if len(script) > 1 {
						script = script[1:]
					}
					switch next {
					case 'S':
						return &coordsvcv1.OkToStopResponse{Verdict: coordsvcv1.OkToStopResponse_SAFE, Message: "safe"}, nil
					case 'W':
						return &coordsvcv1.OkToStopResponse{Verdict: coordsvcv1.OkToStopResponse_WAIT, Message: "wait"}, nil
					case 'E':
						return nil, failedCall(t, "true")
					default:
						return nil, failedCall(t, "false")
					}
				}}
				began := time.Now()
				resp, err := gate.wait(t.Context(), c.limit)
				require.Equal(t, c.took, time.Since(began))
				code := exitOK
				switch {
				case err != nil:
					code = exitCode(err)
				case resp.GetVerdict() != coordsvcv1.OkToStopResponse_SAFE:
					code = exitFailed
				}
				require.Equal(t, c.code, code, err)
			})
		})
	}
}

func exitCode(err error) int {
	inv := &invocation{streams: streams{err: new(bytes.Buffer)}}
	if status.Code(err) != codes.Unknown {
		err = lookupFailure(err)
	}
	return inv.fail(err)
}

func TestStopTable(t *testing.T) {
	next := int32(3)
	groups := []coordsvcv1.KeyType{coordsvcv1.KeyType_GROUP}
	var out bytes.Buffer
	require.NoError(t, printStop(&out, &coordsvcv1.OkToStopResponse{
		NodeIds: []int32{2}, Message: "Not safe to stop broker 2.", Advice: "Wait.", Outcomes: []*coordsvcv1.StopOutcome{
			{Fate: coordsvcv1.Fate_NO_COORDINATOR, Partitions: []string{"__consumer_offsets-1"}, Groups: 51},
			{Fate: coordsvcv1.Fate_MOVES, NextLeader: &next, Partitions: make([]string, 2), Groups: 15, NotCounted: groups},
			{Fate: coordsvcv1.Fate_STAYS, Partitions: make([]string, 1), NotCounted: groups},
		}}))
	lines := strings.Split(out.String(), "\n")
	for i := range lines {
		lines[i] = strings.TrimRight(lines[i], " ")
	}
	require.Equal(t, []string{
		"Not safe to stop broker 2.",
		"Wait.",
		"",
		"IF BROKER 2 STOPS    PARTITIONS  GROUPS  TRANSACTIONAL IDS",
		"NO COORDINATOR       1           51      0                  __consumer_offsets-1",
		"broker 3 takes over  2           15+     0",
		"no change            1           -       0",
		"",
	}, lines)
}
