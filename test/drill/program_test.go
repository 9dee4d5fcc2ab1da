package drill

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
)

// buildProgram builds coordsvc and returns the path of the binary. If DRILL_PROGRAM is set, it returns that path instead.
func buildProgram(t *testing.T) string {
	if path := os.Getenv("DRILL_PROGRAM"); path != "" {
		require.True(t, filepath.IsAbs(path), "DRILL_PROGRAM must be an absolute path")
		return path
	}
	path := filepath.Join(t.TempDir(), "coordsvc")
	out, err := testenv.Tool(t.Context(), "go", "build", "-o", path, "../../cmd/coordsvc").CombinedOutput()
	require.NoError(t, err, "%s", out)
	return path
}

// A program runs the coordsvc binary, both for single commands and as a service.
type program struct {
	path    string
	rest    string
	admin   string
	service *exec.Cmd
}

func newProgram(t *testing.T, path string) *program {
	return &program{path: path, rest: kafkatest.ReserveAddr(t), admin: kafkatest.ReserveAddr(t)}
}

// command returns a coordsvc command that ignores the user's environment variables and config file.
func (p *program) command(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, p.path, args...)
	cmd.Env = []string{"XDG_CONFIG_HOME=/none"}
	return cmd
}

// serve starts "coordsvc serve". The caller must call stop.
func (p *program) serve(ctx context.Context, logFile string, flags ...string) error {
	log, err := os.Create(logFile)
	if err != nil {
		return err
	}
	defer log.Close()
	args := []string{
		"serve", "--http-address", p.rest, "--admin-address", p.admin, "--grpc-address", "127.0.0.1:0",
		"--admin-key-partitions-interval", "1s",
	}
	p.service = p.command(ctx, slices.Concat(args, flags)...)
	p.service.Stderr = log
	return p.service.Start()
}

func (p *program) stop() {
	p.service.Process.Kill()
	p.service.Wait()
}

// run runs a coordsvc command, and decodes its JSON output into answer.
func (p *program) run(ctx context.Context, answer any, args ...string) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	cmd := p.command(ctx, slices.Concat(args, []string{"-o", "json"})...)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output() // the exit code is 1 if the cluster has a problem
	if json.Unmarshal(out, answer) != nil {
		return errors.Join(fmt.Errorf("no JSON: %s", stderr.String()), err)
	}
	return nil
}

// call calls the REST API, and decodes the JSON response into answer. It uses GET if request is nil, and otherwise POST.
func (p *program) call(path string, request, answer any) error {
	method := http.MethodGet
	var body []byte
	if request != nil {
		method = http.MethodPost
		body, _ = json.Marshal(request)
	}
	body, err := download(method, "http://"+p.rest+path, body)
	if err != nil {
		return err
	}
	return json.Unmarshal(body, answer)
}

func download(method, url string, body []byte) ([]byte, error) {
	request, err := http.NewRequest(method, url, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Content-Type", "application/json")
	request.Close = true // don't reuse connections, because the service is restarted on the same port
	client := http.Client{Timeout: time.Minute}
	response, err := client.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	body, err = io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s: %s", response.Status, bytes.Join(bytes.Fields(body), []byte(" ")))
	}
	return body, err
}
