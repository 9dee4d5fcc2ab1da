package test

import (
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
)

// Memory that packages allocate before main slows the start of every command. If this test fails, the usual cause is a
// regular expression with a count, such as {1,255}, because regexp compiles that many copies of the repeated part.
func TestPackageInitializationUsesLittleMemory(t *testing.T) {
	t.Parallel()
	const (
		maxPerPackage = 1 << 20
		maxTotal      = 4 << 20
	)
	// The race detector makes sync.Pool drop items at random, which can triple what a package allocates.
	// So measure the program as users build it, even if the other tests run it with the race detector.
	plain := program
	if len(buildFlags) > 0 {
		plain = filepath.Join(t.TempDir(), "coordsvc")
		out, err := buildProgram(plain, "-race=false") // overrides -race in GOFLAGS
		require.NoError(t, err, "%s", out)
	}

	cmd := exec.Command(plain, "version")
	cmd.Env = []string{"GODEBUG=inittrace=1"}
	trace, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", trace)
	packages := regexp.MustCompile(`(?m)^init (\S+) .* (\d+) bytes`).FindAllStringSubmatch(string(trace), -1)
	require.NotEmpty(t, packages, "the format of the trace has changed:\n%s", trace)
	total := 0
	for _, found := range packages {
		allocated, err := strconv.Atoi(found[2])
		require.NoError(t, err)
		require.LessOrEqual(t, allocated, maxPerPackage, "bytes that %s allocates", found[1])
		total += allocated
	}
	require.LessOrEqual(t, total, maxTotal, "%s", trace)
}
