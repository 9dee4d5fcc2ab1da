package test

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

// The test runs the commands in docs/security.md. It changes only their ports, which other programs may be using.
func TestCommandsInSecurityDocsWork(t *testing.T) {
	t.Parallel()
	inZshAnd(t, "bash", securityCommandsWork)
}

func securityCommandsWork(t *testing.T, sh string) {
	requirePrograms(t, "openssl", "curl")
	text, err := os.ReadFile("../docs/security.md")
	require.NoError(t, err)
	var steps strings.Builder
	for _, block := range regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllSubmatch(text, -1) {
		steps.Write(block[1])
	}
	script := steps.String()
	require.Equal(t, 4, strings.Count(script, "\nstart "), "each section must start the service")
	rest := kafkatest.ReservePort(t) // keep the port reserved while the service restarts between sections
	script = strings.ReplaceAll(script, ":8080", ":"+rest)
	script = strings.ReplaceAll(script, "localhost:9092", kafkatest.ReserveAddr(t))

	dir := t.TempDir()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	cmd := shellCommand(ctx, sh, "-euo", "pipefail", "-c", script)
	cmd.Dir, cmd.WaitDelay = dir, 30*time.Second // don't wait for a service that a failed script has left running
	cmd.Env = []string{
		"PATH=" + filepath.Dir(program) + ":" + os.Getenv("PATH"), "HOME=" + os.Getenv("HOME"),
		"COORDSVC_GRPC_ADDRESS=127.0.0.1:0", "COORDSVC_ADMIN_ADDRESS=" + kafkatest.ReserveAddr(t),
		"COORDSVC_HTTP_ADDRESS=127.0.0.1:" + rest,
		"COORDSVC_SHUTDOWN_DRAIN_DELAY=0s", "GORACE=" + os.Getenv("GORACE"),
	}
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
	got := string(out)
	require.Equal(t, 3, strings.Count(got, `{"brokers":[`), got)
	require.Contains(t, got, "without a token: 401")
	require.Contains(t, got, `"cause":"KEY_NOT_ALLOWED"`)
	require.Contains(t, got, "refused without a certificate")
	require.NotContains(t, got, "level=WARN msg=\"listening on a non-loopback")
	require.NotContains(t, got, "level=WARN msg=\"every user")

	// The certificates from the documented steps must pass strict verification, which Python 3.13 and later use. As a
	// control, verification must fail with the wrong CA file (tls.crt).
	for ca, isValid := range map[string]bool{"ca.crt": true, "tls.crt": false} {
		verify := exec.CommandContext(ctx, "openssl", "verify", "-x509_strict", "-CAfile", ca, "tls.crt", "client.crt")
		verify.Dir = dir
		out, err := verify.CombinedOutput()
		require.Equal(t, isValid, err == nil, "%s", out)
	}
}

func TestStartScriptInSecurityDocsExitsIfTheServerFailsToStart(t *testing.T) {
	t.Parallel()
	inZshAnd(t, "bash", startScriptFailsWithTheServer)
}

func startScriptFailsWithTheServer(t *testing.T, sh string) {
	start := regexp.MustCompile(`(?s)start\(\) \{.*?\n\}\n`).FindString(blockWith(t, "../docs/security.md", "start()"))

	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()

	cmd := shellCommand(ctx, sh, "-c", start+"start missing.yaml")
	cmd.Env = []string{
		"PATH=" + filepath.Dir(program) + ":" + os.Getenv("PATH"),
		"COORDSVC_ADMIN_ADDRESS=" + kafkatest.ReserveAddr(t),
	}

	out, err := cmd.CombinedOutput()
	require.EqualError(t, err, "exit status 1", "%s", out)
	require.Contains(t, string(out), "missing.yaml")
}
