package waits

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestLongestWaitIsReportedWithItsCause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		record := new(Record)
		ctx := With(t.Context(), record)
		endTurn := Begin(ctx, Wait{Cause: Turn})
		time.Sleep(time.Second)
		endTurn()
		endResponse := Begin(ctx, Wait{Cause: Response, Broker: "broker 2", API: "Metadata"})
		defer endResponse()
		require.Equal(t, "1s for its turn", record.Longest().String())
		time.Sleep(2 * time.Second)
		require.Equal(t, "2s for a response (Metadata, broker 2)", record.Longest().String())
	})
}

func TestWaitTimeIsNotRecordedIfTheContextHasNoRecorder(t *testing.T) {
	Begin(t.Context(), Wait{Cause: Turn})()
	require.Zero(t, Of(t.Context()).Longest())
}
