package clientfile

import (
	"fmt"
	"strings"
	"testing"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/stretchr/testify/require"
)

func FuzzRead(f *testing.F) {
	f.Add("security.protocol=SASL_SSL\nsasl.mechanism=PLAIN\nsasl.jaas.config=a.B required a='\\101\\u0041' /* b */ c=d; \\\n")
	f.Add("metadata.broker.list=a,[::1]\nclient.id \\uD83D\\uDE00")
	f.Add("security.protocol=SASL_SSL\nsasl.jaas.config=" + sunModule + " required useKeyTab=true keyTab='FILE:a' serviceName=b;")
	f.Add("security.protocol=SASL_SSL\nsasl.kerberos.keytab=a\nsasl.kerberos.kinit.cmd=kinit -R")
	f.Add("/* a */ Client { a.B required; };\r\nKafkaClient{" + sunModule + " required useTicketCache=true;};")
	f.Fuzz(func(t *testing.T, text string) {
		file, mistakes := Read("FILE", []byte(text))
		require.True(t, file != nil || mistakes != nil)
		file, mistakes = ReadJAAS([]byte(text))
		require.True(t, file != nil || mistakes != nil)
	})
}

// FuzzProperties checks that any UTF-8 value survives a round trip, except for its surrounding whitespace. The test escapes
// the value as Java does, wraps it into continuation lines of varying width, and parses the result.
func FuzzProperties(f *testing.F) {
	f.Add(`C:\kafka\new`, uint8(1))
	f.Add(" a = b #c\n😀\\", uint8(3))

	f.Fuzz(func(t *testing.T, value string, width uint8) {
		_, _, _ = parse([]byte(value))
		if !utf8.ValidString(value) {
			return
		}

		var text strings.Builder
		for i, unit := range utf16.Encode([]rune(value)) {
			if i%(int(width)+1) == 0 {
				text.WriteString("\\\r\n\t ")
			}
			switch {
			case unit == '\\':
				text.WriteString(`\\`)
			case unit > ' ' && unit <= '~':
				text.WriteByte(byte(unit))
			default:
				fmt.Fprintf(&text, `\u%04x`, unit)
			}
		}

		entries, _, err := parse([]byte("a=" + text.String() + "\nb=c"))
		require.NoError(t, err)
		require.Equal(t, strings.TrimSpace(value), entries["a"].value)
		require.Equal(t, "c", entries["b"].value)
	})
}

// FuzzJAAS checks that parseJAAS returns either a result or an error for any text, and that the same text is read back
// unchanged when it is quoted as a password.
func FuzzJAAS(f *testing.F) {
	f.Add(`a.B required a='\101' /* b */ c=d; // e`)
	f.Add("KafkaClient { a.B required a=\"\\\n\"; };")
	f.Fuzz(func(t *testing.T, text string) {
		found, err := parseJAAS(text)
		require.NotEqual(t, found == nil, err == nil)
		quoted := strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`, "\r", `\r`).Replace(text)
		found, err = parseJAAS(`a.B required password="` + quoted + `" username=a;`)
		require.NoError(t, err)
		require.Equal(t, map[string]string{"password": text, "username": "a"}, found.options)
	})
}
