package shell

import (
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestShellsReadTheSameText(t *testing.T) {
	for _, text := range []string{"", "a b", "it's", "$HOME", "~", "größe", `\`, "*", "=ls", "a\nb", "\u202e1'; echo \\", "\r7"} {
		for shell, command := range map[string]string{"sh": "printf %s " + Quote(text), "bash": Line("printf", "%s", text)} {
			out, err := exec.Command(shell, "-c", command).Output()
			require.NoError(t, err, command)
			require.Equal(t, text, string(out), command)
		}
	}
}

func TestLine(t *testing.T) {
	require.Equal(t, `curl 127.0.0.1:9090 '[::1]:9090' $'\342\200\256a'`, Line("curl", "127.0.0.1:9090", "[::1]:9090", "\u202ea"))
	require.Empty(t, Line("coordsvc", "lookup", "a\x00b"))
}
