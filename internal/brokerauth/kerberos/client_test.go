package kerberos

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/jcmturner/gokrb5/v8/gssapi"
	"github.com/jcmturner/gokrb5/v8/iana/errorcode"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/types"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/config"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
	"github.com/coordsvc/coordsvc/pool"
)

func TestSharedTicketFetchContinuesAfterItsCallersTimeOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := tickets{logger: slog.New(slog.DiscardHandler), slots: map[slotID]*ticket{}}
		var fetches atomic.Int32
		var down atomic.Bool
		get := func(timeout time.Duration) (*ticket, error) {
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			defer cancel()
			return all.get(ctx, slotID{}, func() (*ticket, error) {
				fetches.Add(1)
				time.Sleep(10 * time.Second)
				if down.Load() {
					return nil, errors.New("down")
				}
				return &ticket{refreshAt: time.Now().Add(time.Minute), expires: time.Now().Add(2 * time.Minute)}, nil
			})
		}

		var callers sync.WaitGroup
		for range 32 {
			callers.Go(func() {
				_, err := get(time.Second)
				assert.ErrorIs(t, err, context.DeadlineExceeded)
			})
		}
		callers.Wait()
		first, err := get(time.Minute)
		require.NoError(t, err)
		require.EqualValues(t, 1, fetches.Load())

		down.Store(true)
		time.Sleep(90 * time.Second)
		old, err := get(0)
		require.NoError(t, err, "callers must not wait while the old ticket is still valid")
		require.Same(t, first, old)
		time.Sleep(time.Minute)
		_, err = get(time.Minute)
		require.EqualError(t, err, "down")

		down.Store(false)
		second, err := get(time.Minute)
		require.NoError(t, err)
		all.forget(slotID{}, second)
		third, err := get(time.Minute)
		require.NoError(t, err)
		require.NotSame(t, second, third)
	})
}

func TestKDCErrorCodesAreExplainedToTheUser(t *testing.T) {
	for name, c := range map[string]struct {
		codes []int32 // the error code of each KDC; 0 means no response
		cache bool
		want  string
	}{
		"unknown client":                 {[]int32{errorcode.KDC_ERR_C_PRINCIPAL_UNKNOWN}, false, "the KDC does not know the principal app@A.TEST; check "},
		"clock skew":                     {[]int32{errorcode.KRB_AP_ERR_SKEW}, false, "the clocks of this machine and of the KDC of A.TEST differ too much; synchronize"},
		"clock skew with a ticket cache": {[]int32{errorcode.KRB_AP_ERR_SKEW}, true, "the clocks of this machine"},
		"unknown broker":                 {[]int32{errorcode.KDC_ERR_S_PRINCIPAL_UNKNOWN}, true, "the KDC does not know the broker's principal kafka/kafka-1.test@A.TEST; check "},
		"only RC4":                       {[]int32{errorcode.KDC_ERR_ETYPE_NOSUPP}, true, "does not support RC4; give "},
		"silent":                         {[]int32{0}, false, "the KDC of A.TEST does not respond at 127.0.0.1:"},
		"sick":                           {[]int32{errorcode.KDC_ERR_SVC_UNAVAILABLE}, false, "the KDC of A.TEST says that it is unavailable"},
		"the first KDC does not respond": {[]int32{0, errorcode.KDC_ERR_CLIENT_REVOKED}, false, "is locked or has expired; ask "},
		"the first KDC is unavailable":   {[]int32{errorcode.KDC_ERR_SVC_UNAVAILABLE, errorcode.KDC_ERR_CLIENT_REVOKED}, false, "is locked or has expired; ask "},
		"no KDC":                         {nil, false, "coordsvc can't find a KDC for the realm A.TEST; name one "},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			text := "[libdefaults]\ndns_lookup_kdc = false\n[realms]\nA.TEST = {\n"
			for _, code := range c.codes {
				text += "kdc = " + refusingKDC(t, code) + "\n"
			}
			settings := config.KafkaKerberos{
				ServiceName: "kafka", ConfigFile: write(t, dir, "krb5.conf", text+"}\n"), TicketCacheFile: dir + "/cache",
				KeytabFile: write(t, dir, "keytab", string(kafkatest.Keytab(kafkatest.KeytabEntry{Principal: "app@A.TEST", Key: someKey}))),
			}
			if c.cache {
				write(t, dir, "cache", string(kafkatest.TicketCache("app@A.TEST", someKey, time.Now().Add(time.Hour))))
			}

			client, err := New(settings, slog.New(slog.DiscardHandler))
			require.NoError(t, err)
			client.dns = fixedDNS{}

			timeout := time.Minute
			if name == "silent" {
				timeout = 100 * time.Millisecond // ends before the request to the KDC times out (kdcTimeout)
			}
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			defer cancel()
			_, err = client.Begin(ctx, "Kafka-1.test")
			require.ErrorContains(t, err, c.want)
			require.Equal(t, name == "silent" || name == "sick", pool.IsLoginOutage(err))
		})
	}
}

func TestKerberosLoginFailsIfTheBrokerTokenIsNotSignedWithTheSessionKey(t *testing.T) {
	offer := func(key string, layers byte) []byte {
		wrapped := gssapi.WrapToken{Flags: 1, EC: 12, Payload: []byte{layers, 1, 0, 0}}
		require.NoError(t, wrapped.SetCheckSum(types.EncryptionKey{KeyType: 17, KeyValue: []byte(key)}, keyusage.GSSAPI_ACCEPTOR_SEAL))
		encoded, err := wrapped.Marshal()
		require.NoError(t, err)
		return encoded
	}
	own := &ticket{key: types.EncryptionKey{KeyType: 17, KeyValue: []byte(someKey)}}
	token, err := own.lastToken(offer(someKey, 1))
	require.NoError(t, err)
	require.Equal(t, []byte{1, 0, 0, 0}, token[16:20])

	_, err = own.lastToken(offer(someKey, 4))
	require.ErrorContains(t, err, "to protect each message")
	for _, wrong := range [][]byte{offer("fedcba9876543210", 1), nil, token} {
		_, err = own.lastToken(wrong)
		require.ErrorContains(t, err, "has not proved")
	}
}

func TestLoginsBackOffWhileTheKDCIsUnavailable(t *testing.T) {
	var requests, code atomic.Int32
	code.Store(errorcode.KDC_ERR_SVC_UNAVAILABLE)
	settings := settingsFor(t, "", serveTCP(t, func([]byte) []byte {
		requests.Add(1)
		return withLengthPrefix(refusalWith(t, code.Load()))
	}))

	synctest.Test(t, func(t *testing.T) {
		client := newClient(t, settings)
		for range 2 {
			requests.Store(0)
			for range 60 {
				for _, broker := range []string{"kafka-1.test", "kafka-2.test", "kafka-3.test"} {
					_, err := client.Begin(t.Context(), broker)
					require.True(t, pool.IsLoginOutage(err), "%v", err)
				}
				time.Sleep(time.Second)
			}
		}
		require.EqualValues(t, 6, requests.Load(), "in the second minute")

		code.Store(errorcode.KDC_ERR_CLIENT_REVOKED)
		time.Sleep(10 * time.Second)
		_, err := client.Begin(t.Context(), "kafka-1.test")
		require.ErrorContains(t, err, "is locked", "the KDC is asked again")
	})
}

func TestDeletedKrb5ConfStaysInUseAndCausesOnlyOneWarning(t *testing.T) {
	var log testenv.Buffer
	settings := settingsFor(t, "", "kdc.test:88")
	client, err := New(settings, slog.New(slog.NewTextHandler(&log, nil)))
	require.NoError(t, err)
	require.NoError(t, os.Remove(settings.ConfigFile))

	for range 150 { // one ticket per broker
		require.Equal(t, []string{"kdc.test:88"}, client.currentConf().kdcs("A.TEST"))
	}

	require.Equal(t, 1, strings.Count(log.String(), "krb5.conf cannot be used"))
}
