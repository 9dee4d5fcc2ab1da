package kerberos

import (
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/jcmturner/gokrb5/v8/iana/errorcode"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/config"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
)

// withRealmLines copies the settings and their krb5.conf, and adds lines to the realm's block in the copy. The settings
// must come from [settingsFor].
func withRealmLines(t *testing.T, settings config.KafkaKerberos, lines string) config.KafkaKerberos {
	t.Helper()
	text, err := os.ReadFile(settings.ConfigFile)
	require.NoError(t, err)
	settings.ConfigFile = write(t, t.TempDir(), "krb5.conf", strings.TrimSuffix(string(text), "}\n")+lines+"\n}\n")
	return settings
}

func TestPreauthenticationPrefersThePrimaryKDCToAReplica(t *testing.T) {
	for name, lines := range map[string]string{
		"primary_kdc":     "kdc = PRIMARY\nprimary_kdc = PRIMARY",
		"master_kdc":      "kdc = PRIMARY\nmaster_kdc = PRIMARY",
		"only as primary": "primary_kdc = PRIMARY",
		"both names":      "master_kdc = REPLICA\nprimary_kdc = PRIMARY",
	} {
		t.Run(name, func(t *testing.T) {
			var atPrimary, atReplica atomic.Int32
			replica := strictKDC(t, &atReplica, 0)
			addrs := strings.NewReplacer("PRIMARY", strictKDC(t, &atPrimary, 0), "REPLICA", replica)
			client := newClient(t, withRealmLines(t, settingsFor(t, "", replica), addrs.Replace(lines)))

			synctest.Test(t, func(t *testing.T) { // the clock stops during I/O, so a slow primary can't cause a fallback
				for range 3 {
					_, err := client.Begin(t.Context(), "kafka.test")
					require.ErrorContains(t, err, "wait for replication")
					require.ErrorContains(t, err, "a restart ends this pause")
				}
			})

			require.EqualValues(t, 1, atPrimary.Load())
			require.Zero(t, atReplica.Load())
		})
	}
}

func TestLoginAsksAReplicaIfThePrimaryKDCFails(t *testing.T) {
	for name, primary := range map[string]string{
		"down":        kafkatest.ReserveAddr(t),
		"silent":      refusingKDC(t, 0),
		"unavailable": refusingKDC(t, errorcode.KDC_ERR_SVC_UNAVAILABLE),
	} {
		t.Run(name, func(t *testing.T) {
			var failures atomic.Int32
			client := newClient(t, withRealmLines(t, settingsFor(t, "", strictKDC(t, &failures, 0)), "primary_kdc = "+primary))

			for range 2 {
				_, err := client.Begin(t.Context(), "kafka.test")
				require.ErrorContains(t, err, "the keytab has an old or wrong key")
			}

			require.EqualValues(t, 1, failures.Load())
		})
	}
}

// This test needs real time, because simulated time doesn't advance while the client reads from the silent KDC's socket.
func TestLoginDoesNotWaitUntilASilentKDCTimesOut(t *testing.T) {
	testenv.RequireFullRun(t)
	for _, key := range []string{"kdc", "primary_kdc"} {
		t.Run(key, func(t *testing.T) {
			lines := key + " = " + refusingKDC(t, 0) + "\nkdc = " + refusingKDC(t, errorcode.KDC_ERR_CLIENT_REVOKED)
			client := newClient(t, withRealmLines(t, settingsFor(t, ""), lines))

			start := time.Now()
			_, err := client.Begin(t.Context(), "kafka.test")
			require.ErrorContains(t, err, "is locked or has expired")
			require.Less(t, time.Since(start), kdcTimeout)
		})
	}
}

func TestUnknownServicePrincipalCausesNoRetryOnThePrimaryKDC(t *testing.T) {
	primary := serveTCP(t, func(encoded []byte) []byte {
		assert.Error(t, new(messages.TGSReq).Unmarshal(encoded))
		return nil
	})
	settings := withRealmLines(t, settingsFor(t, "", refusingKDC(t, errorcode.KDC_ERR_S_PRINCIPAL_UNKNOWN)), "primary_kdc = "+primary)
	settings.TicketCacheFile = write(t, t.TempDir(), "cache", string(kafkatest.TicketCache("app@A.TEST", someKey, time.Now().Add(time.Hour))))
	_, err := newClient(t, settings).Begin(t.Context(), "kafka.test")
	require.ErrorIs(t, err, errUnknownServer)
}
