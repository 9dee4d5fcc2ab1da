package api

import (
	"context"
	"go/format"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/app"
	"github.com/coordsvc/coordsvc/internal/config"
	"github.com/coordsvc/coordsvc/internal/democluster"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
)

const readerToken = "0123456789abcdef0123456789abcdef"

// documentedBlock returns the code block of the given language in docs/grpc.md. There must be exactly one.
func documentedBlock(t *testing.T, language string) string {
	t.Helper()
	blocks := documentedBlocks(t, language)
	require.Len(t, blocks, 1, "blocks of %s in docs/grpc.md", language)
	return blocks[0]
}

// documentedBlocks returns all code blocks of the given language in docs/grpc.md.
func documentedBlocks(t *testing.T, language string) []string {
	t.Helper()
	page, err := os.ReadFile("../docs/grpc.md")
	require.NoError(t, err)

	var blocks []string
	for _, match := range regexp.MustCompile("(?s)```"+language+"\n(.*?)```").FindAllStringSubmatch(string(page), -1) {
		blocks = append(blocks, match[1])
	}
	return blocks
}

// buildProgram compiles the given Go source code, and returns the path of the executable.
func buildProgram(t *testing.T, source string) string {
	t.Helper()
	program := filepath.Join(t.TempDir(), "lookup")
	build := testenv.Tool(t.Context(), "go", "build", "-ldflags=-s -w", "-o", program, testenv.File(t, "main.go", []byte(source)))

	out, err := build.CombinedOutput()
	require.NoError(t, err, "%s", out)
	return program
}

func TestGoExampleUsesTheDocumentedGRPCServiceConfig(t *testing.T) {
	example, err := os.ReadFile("coordsvcv1/example_test.go")
	require.NoError(t, err)
	serviceConfig := regexp.MustCompile("const serviceConfig = `([^`]*)`").FindSubmatch(example)
	require.NotNil(t, serviceConfig)
	require.JSONEq(t, documentedBlock(t, "json"), string(serviceConfig[1]))
}

// The test builds the Go program straight from the text of docs/grpc.md, so the page can't differ from the tested code.
func TestDocumentedGoClientPrintsTheDocumentedOutput(t *testing.T) {
	t.Parallel()
	source := documentedBlocks(t, "go")[0]
	formatted, err := format.Source([]byte(source))
	require.NoError(t, err)
	require.Equal(t, string(formatted), source)

	out, err := exec.CommandContext(t.Context(), buildProgram(t, source), serve(t), "orders").CombinedOutput()
	require.NoError(t, err, "%s", out)

	_, want, _ := strings.Cut(documentedBlock(t, "console"), "$ go run . 127.0.0.1:9090 orders\n")
	require.Equal(t, want, string(out))
}

// docs/grpc.md describes how to change its Go program for TLS and a token. The test makes those changes and runs the
// result.
func TestDocumentedGoClientWorksWithTLSAndAToken(t *testing.T) {
	t.Parallel()
	blocks := documentedBlocks(t, "go")
	require.Len(t, blocks, 2)

	changes := strings.NewReplacer(
		`"google.golang.org/grpc/credentials/insecure"`, `"google.golang.org/grpc/credentials"; "google.golang.org/grpc/metadata"`,
		"transport := insecure.NewCredentials()", blocks[1],
	)
	program := buildProgram(t, changes.Replace(blocks[0]))

	ca := kafkatest.NewAuthority(t, "platform")
	address := serveSecurely(t, ca)
	run := func(t *testing.T, trusted *kafkatest.Authority, token string, args ...string) (string, error) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		cmd := exec.CommandContext(ctx, program, args...)
		cmd.Dir = filepath.Dir(testenv.File(t, "ca.crt", trusted.PEM))
		cmd.Env = []string{"COORDSVC_TOKEN=" + token}
		out, err := cmd.CombinedOutput()
		return string(out), err
	}

	t.Run("the lookup of one group fails", func(t *testing.T) {
		out, err := run(t, ca, readerToken, address, "orders", "audit")
		require.NoError(t, err, out)
		require.Equal(t, "orders: broker 2\naudit failed: GROUP_AUTHORIZATION_FAILED (retriable: false)\n", out)
	})
	t.Run("the token is wrong", func(t *testing.T) {
		out, err := run(t, ca, "wrong", address, "orders")
		require.Error(t, err, out)
		require.Contains(t, out, "the call failed: UNAUTHENTICATED (retriable: false): ")
	})
	t.Run("the certificate is from another CA", func(t *testing.T) {
		out, err := run(t, kafkatest.NewAuthority(t, "other"), readerToken, address, "orders")
		require.Error(t, err, out)
		require.Contains(t, out, "certificate signed by unknown authority")
	})
	t.Run("the service does not respond", func(t *testing.T) {
		silent, err := net.Listen("tcp", "127.0.0.1:0")
		require.NoError(t, err)
		defer silent.Close()
		out, err := run(t, ca, readerToken, silent.Addr().String(), "orders")
		require.Error(t, err, out)
		require.Contains(t, out, "code = DeadlineExceeded")
	})
}

// TestDocumentedPython generates the Python client with the command in docs/grpc.md, and runs that page's Python program.
func TestDocumentedPython(t *testing.T) {
	python := os.Getenv("COORDSVC_TEST_PYTHON")
	if python == "" {
		t.Skip("needs a Python with grpcio: make test-grpc-python")
	}
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(filepath.Join(dir, "api", "proto"), os.DirFS("proto")))
	run := func(args ...string) (string, error) {
		cmd := exec.CommandContext(t.Context(), python, args...)
		cmd.Dir = dir
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	_, generate, _ := strings.Cut(documentedBlock(t, "sh"), "\npython ")
	out, err := run(strings.Fields(generate)...)
	require.NoError(t, err, out)
	require.FileExists(t, filepath.Join(dir, "coordinators_pb2.pyi"))
	lookUp := func(address string, groups ...string) (string, error) {
		program := strings.ReplaceAll(documentedBlock(t, "python"), "127.0.0.1:9090", address)
		return run(append([]string{"-c", program}, groups...)...)
	}

	address := serve(t)
	out, err = lookUp(address, "orders", "audit")
	require.NoError(t, err, out)
	require.Equal(t, "orders: broker 2\naudit failed: GROUP_AUTHORIZATION_FAILED (retriable: False)\n", out)
	out, err = lookUp(address)
	require.Error(t, err, out)
	require.Contains(t, out, "the call failed: INVALID_ARGUMENT (retriable: False): ")
	out, err = lookUp("unix:"+filepath.Join(dir, "missing"), "orders")
	require.Error(t, err, out)
	require.Contains(t, out, "the call failed: UNAVAILABLE: ")
}

// serveSecurely is like serve, but enables TLS and requires clients to send readerToken.
func serveSecurely(t *testing.T, ca *kafkatest.Authority) string {
	t.Helper()
	own := ca.Issue("coordsvc", "127.0.0.1")
	return serve(t,
		"COORDSVC_TLS_ENABLED=true",
		"COORDSVC_TLS_CERT_FILE="+testenv.File(t, "tls.crt", own.CertPEM),
		"COORDSVC_TLS_KEY_FILE="+testenv.File(t, "tls.key", own.KeyPEM),
		"COORDSVC_AUTH_TOKEN_FILE="+testenv.File(t, "tokens", []byte("reader:"+readerToken)),
	)
}

// serve runs coordsvc until the test ends, and returns its gRPC address.
func serve(t *testing.T, settings ...string) string {
	t.Helper()
	layout := democluster.Scene("staging")
	layout.Alter = democluster.Scene("outage").Alter // makes the brokers deny access to the group "audit"
	kafka, err := democluster.Start(layout)
	require.NoError(t, err)
	t.Cleanup(kafka.Close)

	loaded, err := config.Load(config.Sources{Environ: append(settings,
		"COORDSVC_KAFKA_BROKERS="+strings.Join(kafka.Addrs(), ","),
		"COORDSVC_GRPC_ADDRESS=127.0.0.1:0",
		"COORDSVC_HTTP_ADDRESS=127.0.0.1:0",
		"COORDSVC_ADMIN_ADDRESS=127.0.0.1:0",
		"COORDSVC_SHUTDOWN_DRAIN_DELAY=0s",
	)})
	require.NoError(t, err)
	service, err := app.Open(loaded, app.Build{}, app.Network{}, slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	stopped := make(chan error, 1)
	go func() {
		stopped <- service.Run(t.Context())
	}()
	t.Cleanup(func() {
		defer service.Close()
		require.NoError(t, <-stopped)
	})
	return service.GRPCAddr().String()
}
