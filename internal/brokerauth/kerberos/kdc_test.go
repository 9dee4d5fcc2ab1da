package kerberos

import (
	"encoding/binary"
	"io"
	"log/slog"
	"net"
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jcmturner/gokrb5/v8/iana/errorcode"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/config"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

// serveTCP starts a fake KDC and returns its address. The KDC reads one request from each connection, and replies with
// the result of the respond function.
func serveTCP(t *testing.T, respond func(request []byte) []byte) string {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { listener.Close() })
	t.Cleanup(loginHistories.Clear) // a later test's KDC may get the same port, and must not inherit refused logins

	serve := func(conn net.Conn) {
		defer conn.Close()
		var size uint32
		_ = binary.Read(conn, binary.BigEndian, &size)
		request := make([]byte, size)
		if _, err := io.ReadFull(conn, request); err == nil {
			_, _ = conn.Write(respond(request))
			_, _ = io.Copy(io.Discard, conn)
		}
	}

	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go serve(conn)
		}
	}()
	return listener.Addr().String()
}

// refusalWith returns an encoded KRB-ERROR message with the given code, without the length prefix that TCP needs.
func refusalWith(t *testing.T, code int32) []byte {
	t.Helper()
	message := messages.NewKRBError(types.PrincipalName{NameString: []string{"krbtgt"}}, "A.TEST", code, "")
	encoded, err := message.Marshal()
	assert.NoError(t, err)
	return encoded
}

func withLengthPrefix(message []byte) []byte {
	return append(binary.BigEndian.AppendUint32(nil, uint32(len(message))), message...)
}

// refusingKDC starts a KDC that answers every request with the given error code, and returns its address. If the code is
// 0, the KDC never responds.
func refusingKDC(t *testing.T, code int32) string {
	t.Helper()
	return serveTCP(t, func([]byte) []byte {
		if code == 0 {
			return nil
		}
		return withLengthPrefix(refusalWith(t, code))
	})
}

// settingsFor returns settings that log in as app@A.TEST with a keytab, at the given KDCs. The libdefaults argument holds
// extra lines for the [libdefaults] section of krb5.conf.
func settingsFor(t *testing.T, libdefaults string, kdcs ...string) config.KafkaKerberos {
	t.Helper()
	dir := t.TempDir()
	text := "[libdefaults]\ndns_lookup_kdc = false\n" + libdefaults + "\n[realms]\nA.TEST = {\n"
	for _, addr := range kdcs {
		text += "kdc = " + addr + "\n"
	}
	return config.KafkaKerberos{
		ServiceName: "kafka",
		ConfigFile:  write(t, dir, "krb5.conf", text+"}\n"),
		KeytabFile:  write(t, dir, "keytab", string(kafkatest.Keytab(kafkatest.KeytabEntry{Principal: "app@A.TEST", Key: someKey}))),
	}
}

func newClient(t *testing.T, settings config.KafkaKerberos) *Client {
	t.Helper()
	client, err := New(settings, slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	client.dns = fixedDNS{}
	return client
}

func TestKerberosClientDetectsANonKDCServerAndTriesTheNextAddress(t *testing.T) {
	for name, reply := range map[string]string{
		"HTTP":        "HTTP/1.1 400 Bad Request\r\n\r\n",
		"SSH":         "SSH-2.0-OpenSSH_9.2\r\n",
		"TLS":         "\x15\x03\x01\x00\x02\x02\x46",
		"short reply": "\x00\x00\x00\x02no",
		"empty reply": "\x00\x00\x00\x00",
	} {
		t.Run(name, func(t *testing.T) {
			addr := serveTCP(t, func([]byte) []byte { return []byte(reply) })
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			_, err := newClient(t, settingsFor(t, "", addr)).Begin(t.Context(), "kafka.test")
			runtime.ReadMemStats(&after)
			require.ErrorContains(t, err, "the server at "+addr+" is not a KDC; correct ")
			require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(16<<20))

			next := refusingKDC(t, errorcode.KDC_ERR_CLIENT_REVOKED)
			_, err = newClient(t, settingsFor(t, "", addr, next)).Begin(t.Context(), "kafka.test")
			require.ErrorContains(t, err, "is locked", "the error must come from the second KDC")
		})
	}
}

func TestLoginFallsBackToUDPIfTheKDCRefusesTCP(t *testing.T) {
	conn, err := net.ListenPacket("udp", kafkatest.ReserveAddr(t))
	require.NoError(t, err)
	defer conn.Close()
	go func() {
		if _, client, err := conn.ReadFrom(make([]byte, maxDatagram)); err == nil {
			_, _ = conn.WriteTo(refusalWith(t, errorcode.KDC_ERR_CLIENT_REVOKED), client)
		}
	}()

	_, err = newClient(t, settingsFor(t, "", conn.LocalAddr().String())).Begin(t.Context(), "kafka.test")
	require.ErrorContains(t, err, "is locked")
}

// strictKDC starts a KDC that requires pre-authentication but never accepts it, and returns the KDC's address. The KDC
// counts each pre-authentication attempt in "failures", and refuses it after the given delay.
func strictKDC(t *testing.T, failures *atomic.Int32, delay time.Duration) string {
	t.Helper()
	return serveTCP(t, func(encoded []byte) []byte {
		var request messages.ASReq
		assert.NoError(t, request.Unmarshal(encoded))
		if len(request.PAData) == 0 {
			return withLengthPrefix(refusalWith(t, errorcode.KDC_ERR_PREAUTH_REQUIRED))
		}
		failures.Add(1)
		<-time.After(delay)
		return withLengthPrefix(refusalWith(t, errorcode.KDC_ERR_PREAUTH_FAILED))
	})
}

func TestWrongKeytabCausesOnlyOneFailedLoginEvenIfKDCsAreSlow(t *testing.T) {
	var failures atomic.Int32
	settings := settingsFor(t, "", strictKDC(t, &failures, 2*nextKDCAfter), strictKDC(t, &failures, 2*nextKDCAfter))
	_, err := newClient(t, settings).Begin(t.Context(), "kafka.test")
	require.ErrorContains(t, err, "the keytab has an old or wrong key")
	require.EqualValues(t, 1, failures.Load())
}
