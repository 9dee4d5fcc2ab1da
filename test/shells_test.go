package test

import (
	"context"
	"os/exec"
	"testing"

	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
)

// inZshAnd runs a test of a documented recipe in zsh, and then in another shell. zsh is the default shell of macOS, and
// unlike sh and bash, it doesn't split a variable into words.
func inZshAnd(t *testing.T, other string, test func(t *testing.T, sh string)) {
	t.Helper()
	inShells(t, []string{"zsh", other}, test)
}

// inShells runs a subtest for each shell, one after another. It skips a shell that is not installed.
func inShells(t *testing.T, shells []string, test func(t *testing.T, sh string)) {
	t.Helper()
	for _, sh := range shells {
		t.Run(sh, func(t *testing.T) {
			requirePrograms(t, sh)
			test(t, sh)
		})
	}
}

// zshInFullRun returns the shell for a recipe that CI runs on real Kafka, where a second run would take too long. CI uses
// the given shell, and "make test-all" uses zsh.
func zshInFullRun(t *testing.T, inCI string) string {
	t.Helper()
	sh := inCI
	if testenv.InFullRun() {
		sh = "zsh"
	}

	requirePrograms(t, sh)
	return sh
}

// shellCommand returns a command that runs the shell sh with the given arguments.
func shellCommand(ctx context.Context, sh string, args ...string) *exec.Cmd {
	if sh == "zsh" {
		args = append([]string{"--no-rcs"}, args...) // zsh reads the user's .zshenv even for a script
	}
	return exec.CommandContext(ctx, sh, args...)
}
