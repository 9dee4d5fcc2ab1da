package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/text/encoding/unicode"
	"google.golang.org/protobuf/encoding/protojson"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

const describeGroupsOutput = `
GROUP           TOPIC           PARTITION  CURRENT-OFFSET  LOG-END-OFFSET  LAG             CONSUMER-ID     HOST            CLIENT-ID
orders          purchases       0          4               4               0               -               -               -
orders          purchases       1          2               2               0               -               -               -
`

func TestInputThatIsProbablyNotALookupKeyGetsAWarning(t *testing.T) {
	const table = "; coordsvc treats it as one key. To look up several keys, pass them as separate arguments or on separate lines"
	for in, want := range map[string]string{
		"orders\npayments\n":      "",
		"my group\n  \n":          `line 2 of standard input: "  " has leading or trailing whitespace; coordsvc looks up the keys as they are; remove the whitespace unless it is part of the key`,
		"a\nb \nc\nd\t\n":         `line 4 of standard input: "d\t" looks like a list` + table,
		"a \n b\nc\n":             `line 1 of standard input: "a " has leading or trailing whitespace (and 1 more); coordsvc looks up the keys as they are; remove the whitespace unless it is part of the key`,
		"GROUP\norders\n":         `line 1 of standard input: "GROUP" looks like a header` + table,
		"Group ID\norders\n":      `line 1 of standard input: "Group ID" looks like a header` + table,
		"CONSUMER GROUP\norders":  `line 1 of standard input: "CONSUMER GROUP" looks like a header` + table,
		"CONSUMER EU\norders\n":   "",
		"GROUP TOPIC\norders t\n": `line 1 of standard input: "GROUP TOPIC" looks like a header` + table,
		"orders\ufe0f\n":          `line 1 of standard input: "orders\ufe0f" has an invisible character; coordsvc looks up the keys as they are; remove the character unless it is part of the key`,
		"a\n# EU, old\n#b\nc#\n":  `line 2 of standard input: "# EU, old" looks like a comment (and 1 more)` + table,
		"group of Ann\norders\n":  "",
		"group\n":                 "",
		"orders\ngroup\n":         "",
		"group_id,lag\norders,4":  `line 1 of standard input: "group_id,lag" looks like a list (and 1 more)` + table,
		"\"orders\"\n\"billing\"": `line 1 of standard input: "\"orders\"" has quotes (and 1 more); coordsvc looks up the keys as they are; remove the quotes unless they are part of the key`,
		describeGroupsOutput:      `line 2 of standard input: "GROUP           TOPIC           PARTITION  CURRENT-OFFSET  L…" looks like a list (and 2 more)` + table,
		"a\rb\rc":                 `line 1 of standard input: "a\rb\rc" has a carriage return; coordsvc looks up the keys as they are; end the lines with a line feed`,
		"a\x00b\x00\n":            `line 1 of standard input: "a\x00b\x00" contains a NUL byte, as UTF-16 text does; coordsvc looks up the keys as they are; save the list as UTF-8`,
	} {
		keys, err := scanKeys(strings.NewReader(in))
		require.NoError(t, err)
		require.Equal(t, want, keyWarning(keys), in)
	}

	require.Equal(t, `"orders,payments" looks like a list`, strings.SplitN(keyWarning([]askedKey{{key: "orders,payments"}}), ";", 2)[0])
	require.Empty(t, keyWarning([]askedKey{{key: "group"}, {key: "orders"}}), "an argument is never a header")
	require.Empty(t, keyWarning([]askedKey{{key: "#orders"}}), "an argument is never a comment")
}

func TestLookupWarnsOfATableOrTrailingSpacesOnStdin(t *testing.T) {
	brokers := "--kafka-brokers=" + kafkatest.Fake(t, 3).ListenAddrs()[0]
	utf16, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String("größe\r\norders\r\n")
	require.NoError(t, err)
	const blanks = "orders \r\npayments "

	for in, want := range map[string][]string{
		describeGroupsOutput: strings.Split(strings.TrimSpace(describeGroupsOutput), "\n"),
		blanks:               {"orders ", "payments "},
		utf16:                {"größe", "orders"},
	} {
		got := commandLine{args: []string{"lookup", brokers, "--json", "-"}, stdin: in}.run(t)
		require.Zero(t, got.code, got.err)

		var response coordsvcv1.FindCoordinatorsResponse
		require.NoError(t, protojson.Unmarshal([]byte(got.out), &response))
		var keys []string
		for _, result := range response.GetResults() {
			keys = append(keys, result.GetKey())
			require.NotEmpty(t, result.GetCoordinator().GetHost())
		}
		require.Equal(t, want, keys)

		warnings := 1
		if in == utf16 {
			warnings = 0
		}
		require.Equal(t, warnings, strings.Count(got.err, "\n"), got.err)
		require.Equal(t, warnings, strings.Count(got.err, "warning: "), got.err)
	}
}

func TestKeyWithASpaceLooksLikeAListUnlessItExists(t *testing.T) {
	warning := func(key string, d *coordsvcv1.KeyDescription) string {
		result := &coordsvcv1.CoordinatorResult{Key: key, Explanation: &coordsvcv1.Explanation{Description: d}}
		return listWarning([]askedKey{{key: key}}, []*coordsvcv1.CoordinatorResult{result})
	}
	missing := &coordsvcv1.KeyDescription{}

	require.Contains(t, warning("my group", missing), `"my group" looks like a list`)
	require.Empty(t, warning("my group", &coordsvcv1.KeyDescription{Exists: true}))
	require.Contains(t, warning("my group", nil), "looks like a list", "Kafka did not report whether the key exists")
	require.Empty(t, warning("orders", missing))
	require.Empty(t, warning("a,b", missing), "keyWarning has already warned about this key")
}
