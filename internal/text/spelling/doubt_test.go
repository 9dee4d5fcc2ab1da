package spelling

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCommonMistakesInFilePathsGetAWarning(t *testing.T) {
	for want, values := range map[string][]string{
		"quotes":      {`"a"`, `'a'`, "“a”", "‘a’", `"it's"`},
		"placeholder": {"${a:-b}", "$PASSWORD", "$(cat file)", "%PASSWORD%", "{{ API_SECRET }}", "<your password>"},
		"expand":      {"${A}", "x${env:A}y", "~/a", "~ops/a", "$HOME/a", "$(HOME)/a", `%APPDATA%\a`},
		"whitespace":  {"a ", " a", "a\u00a0"},
		"backslashes": {"C:kafkaca.pem", "/srv/c:kafkaca.pem", "certs\new.pem"},
	} {
		for _, value := range values {
			require.Contains(t, PathDoubt(value), want, value)
		}
	}
	for _, value := range []string{"", "a b", `"`, `a"b"`, "$ConnectionString", "pa$$word", "100%", "{a}", `C:\kafka\ca.pem`, "C:/kafka/ca.pem"} {
		require.Empty(t, PathDoubt(value), value)
	}
}

func TestWhitespaceAroundSeveralLinesGetsNoWarning(t *testing.T) {
	require.Empty(t, Doubt("-----BEGIN CERTIFICATE-----\nMIIB\n-----END CERTIFICATE-----\n"))
}
