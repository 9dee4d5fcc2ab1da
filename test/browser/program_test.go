package browser

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/console/consoletest"
	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
)

// buildProgram builds coordsvc, and returns its path.
func buildProgram(t *testing.T) string {
	t.Helper()
	program := filepath.Join(t.TempDir(), "coordsvc")
	out, err := testenv.Tool(t.Context(), "go", "build", "-C", "../..", "-ldflags=-s -w", "-o", program, "./cmd/coordsvc").CombinedOutput()
	require.NoError(t, err, "%s", out)
	return program
}

// These are the positions of the "Copy as" buttons.
const (
	asCommand = iota
	asCurl
	asJSON
)

func (b *tab) copied(button int) string {
	b.t.Helper()
	texts := eval[[]string](b, `[...document.querySelectorAll(".copies pre")].map((e) => e.textContent)`)
	require.Len(b.t, texts, 3)
	return texts[button]
}

// runInShell runs a copied command as the on-call user, and returns its exit code and all of its output.
func runInShell(ctx context.Context, program, command string) (exitCode int, output string) {
	shell := exec.CommandContext(ctx, "bash", "-c", "curl() { command curl -sS \"$@\"; }; "+command)
	shell.Env = append(os.Environ(),
		"PATH="+filepath.Dir(program)+":"+os.Getenv("PATH"),
		"TOKEN="+consoletest.OnCall,
		"COORDSVC_TOKEN="+consoletest.OnCall,
		"COORDSVC_LOOKUP_DEFAULT_TIMEOUT=30s", // for slow machines
	)
	out, _ := shell.CombinedOutput() // the exit code tells the caller about a failure
	return shell.ProcessState.ExitCode(), string(out)
}
