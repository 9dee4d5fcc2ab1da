package kerberos

import (
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

func TestRejectedKeytabIsNotRetriedUntilTwoHoursPassOrTheKeyChanges(t *testing.T) {
	var failures atomic.Int32
	kdc := strictKDC(t, &failures, 0)
	settings := settingsFor(t, "", kdc)
	client := newClient(t, settings)
	logIn := func(client *Client) {
		_, err := client.Begin(t.Context(), "kafka.test")
		assert.ErrorContains(t, err, "coordsvc tries again when the key changes, and otherwise only every 2 hours")
	}

	var clusters sync.WaitGroup
	for _, client := range []*Client{client, newClient(t, settings), newClient(t, settingsFor(t, "", kdc))} {
		clusters.Go(func() { logIn(client) })
	}
	clusters.Wait()
	require.EqualValues(t, 1, failures.Load(), "clusters with the same key share the refusal")

	history := loginHistoryOf(client.keytab.Get(), []string{kdc})
	history.refusedAt = time.Now().Add(-3 * 30 * time.Minute)
	logIn(client)
	require.EqualValues(t, 1, failures.Load(), "the pause must let the KDC reset its count (30 minutes), even with three instances")
	history.refusedAt = time.Now().Add(-2 * time.Hour)
	logIn(client)
	logIn(client)
	require.EqualValues(t, 2, failures.Load())

	renewed := kafkatest.Keytab(kafkatest.KeytabEntry{Principal: "app@A.TEST", Key: "fedcba9876543210"})
	require.NoError(t, os.WriteFile(settings.KeytabFile, renewed, 0o600))
	logIn(client)
	require.EqualValues(t, 3, failures.Load(), "a new key is tried immediately")
}
