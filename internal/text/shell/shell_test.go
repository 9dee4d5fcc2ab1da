package shell

import (
	"math/rand/v2"
	"os/exec"
	"strings"
	"testing"
	"unicode"

	"github.com/stretchr/testify/require"
)

// trickyArguments returns strings made of characters that have a special meaning in a shell or a terminal.
func trickyArguments() []string {
	pieces := append(strings.Split("' \" \\ $ ` ! * ? ~ = # % & ; | < > ( ) [ ] { } , ^ - a 7 ö 日 \t \n \r \x1b \x7f \u0085 \u00a0 \u202e \ufe0f \ufffd \xff", " "),
		" ", "$HOME", "$(echo x)", "; echo x", `\n`, "$'", "ls")
	list, random := append([]string{""}, pieces...), rand.New(rand.NewPCG(31, 8))
	for range 2000 {
		name := ""
		for range 1 + random.IntN(6) {
			name += pieces[random.IntN(len(pieces))]
		}
		list = append(list, name)
	}
	return list
}

func TestQuotedArgumentsReachTheProgramUnchangedInRealShells(t *testing.T) {
	list := trickyArguments()
	script := `program() { printf '%s\0' "$# $1"; }` + "\n"
	for _, name := range list {
		word := Quote(name)
		require.Empty(t, strings.TrimFunc(word, func(r rune) bool { return unicode.IsPrint(r) && r != unicode.ReplacementChar }))
		script += "program " + word + "\n"
	}

	for _, shell := range []string{"bash", "zsh", "sh"} {
		t.Run(shell, func(t *testing.T) {
			if _, err := exec.LookPath(shell); err != nil {
				t.Skipf("%s is not installed", shell)
			}

			cmd := exec.Command(shell)
			cmd.Dir, cmd.Stdin = t.TempDir(), strings.NewReader(script)
			out, err := cmd.CombinedOutput()
			require.NoError(t, err)

			got := strings.Split(string(out), "\x00")
			require.Len(t, got, len(list)+1)
			for i, name := range list {
				allowed := []string{"1 " + name}
				if escapes, ok := strings.CutPrefix(Quote(name), "$'"); ok && shell == "sh" {
					allowed = append(allowed, "1 $"+strings.TrimSuffix(escapes, "'"))
				}
				require.Contains(t, allowed, got[i], Quote(name))
			}
		})
	}
}

func TestCommandLineFormattingQuotesArgumentsAndRefusesNULBytes(t *testing.T) {
	require.Equal(t, `curl 127.0.0.1:9090 '[::1]:9090' $'\342\200\256a'`, Line("curl", "127.0.0.1:9090", "[::1]:9090", "\u202ea"))
	require.Empty(t, Line("coordsvc", "lookup", "a\x00b"))
}
