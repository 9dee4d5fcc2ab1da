package server

import (
	"bytes"
	"log/slog"
	"net"
	"net/http"
	"os"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"

	"github.com/coordsvc/coordsvc/internal/server/connlimit"
)

// A failingListener fails one call to Accept for each of its errnos, and then works normally.
type failingListener struct {
	net.Listener
	errnos []syscall.Errno
}

func (l *failingListener) Accept() (net.Conn, error) {
	if len(l.errnos) == 0 {
		return l.Listener.Accept()
	}

	errno := l.errnos[0]
	l.errnos = l.errnos[1:]
	return nil, &net.OpError{Op: "accept", Net: "tcp", Err: os.NewSyscallError("accept4", errno)}
}

func TestEachPortWarnsOnceAndRecoversAfterRunningOutOfFileDescriptors(t *testing.T) {
	r := start(t, &fakeService{}, func(cfg *Config) {
		cfg.Listen = func(network, address string) (net.Listener, error) {
			l, err := net.Listen(network, address)
			return &failingListener{l, []syscall.Errno{syscall.EMFILE, syscall.EMFILE, syscall.EMFILE}}, err
		}
	})

	_, err := healthpb.NewHealthClient(r.conn).Check(t.Context(), &healthpb.HealthCheckRequest{})
	require.NoError(t, err)
	require.Equal(t, http.StatusNotFound, r.do(t, http.MethodGet, "/no-such-page", "").status)
	require.Equal(t, http.StatusOK, r.doAt(t, r.AdminAddr(), http.MethodGet, "/readyz", "").status)

	log := r.log.String()
	require.Equal(t, 3, strings.Count(log, "too many open files"), log)
	for _, port := range []net.Addr{r.GRPCAddr(), r.HTTPAddr(), r.AdminAddr()} {
		require.Regexp(t, `"WARN","msg":"cannot accept new connections; raise the limit[^"]*","address":"`+port.String()+`"`, log)
	}
}

func TestWarningAboutFileDescriptorsIsRepeatedOncePerMinute(t *testing.T) {
	port, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer port.Close()

	steps := []struct {
		wait         time.Duration
		errno        syscall.Errno
		wantWarnings int // in total, after this step
	}{
		{0, syscall.ECONNRESET, 0},
		{0, syscall.EMFILE, 1},
		{59 * time.Second, syscall.EMFILE, 1},
		{time.Second, syscall.ENFILE, 2},
	}

	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		failing := &failingListener{Listener: port}
		l := connlimit.New(1, 1, slog.New(slog.NewTextHandler(&log, nil))).Listener(failing, connlimit.AdminPort)

		for _, step := range steps {
			time.Sleep(step.wait)
			failing.errnos = []syscall.Errno{step.errno}

			_, err := l.Accept()

			require.ErrorIs(t, err, step.errno)
			require.Equal(t, step.wantWarnings, strings.Count(log.String(), "level=WARN"), log.String())
		}
	})
}
