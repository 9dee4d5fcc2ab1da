package testenv

import (
	"os"
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDeveloperEnvVarsDoNotLeakIntoProgramsUnderTest(t *testing.T) {
	if _, err := exec.LookPath("sh"); err != nil {
		t.Skip("this test needs sh")
	}

	if os.Getenv("COORDSVC_TEST_INSIDE") == "" {
		self := Tool(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		self.Env = append(self.Env, "COORDSVC_TEST_INSIDE=1", "ALL_PROXY=from-the-shell", "COORDSVC_SERVER=from-the-shell")

		out, err := self.CombinedOutput()
		require.NoError(t, err, "%s", out)
		return
	}

	const script = `printf %s "$ALL_PROXY$COORDSVC_SERVER"`
	program, err := exec.CommandContext(t.Context(), "sh", "-c", script).Output()
	require.NoError(t, err)
	require.Empty(t, program)

	tool, err := Tool(t.Context(), "sh", "-c", script).Output()
	require.NoError(t, err)
	require.Equal(t, "from-the-shellfrom-the-shell", string(tool))
}
