package main

import (
	"bytes"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/apicodec"
)

func found(key string, id int32, host string) *coordsvcv1.CoordinatorResult {
	return &coordsvcv1.CoordinatorResult{
		Key: key, ApiVersion: 6, AnsweredBy: "kafka-1.example:9092",
		Outcome: &coordsvcv1.CoordinatorResult_Coordinator{Coordinator: &coordsvcv1.Coordinator{NodeId: id, Host: host, Port: 9092}},
	}
}

func failed(key, reason, message string) *coordsvcv1.CoordinatorResult {
	return &coordsvcv1.CoordinatorResult{
		Key:     key,
		Outcome: &coordsvcv1.CoordinatorResult_Error{Error: &coordsvcv1.LookupError{Reason: reason, Message: message, Retriable: true}},
	}
}

// sampleBatches holds the results of a bulk lookup that was split into two calls. Two of the keys have failed.
var sampleBatches = [][]*coordsvcv1.CoordinatorResult{
	{
		found("orders", 2, "kafka-2.example"),
		found("payments", 1, "kafka-1.example"),
		found("", 1, "kafka-1.example"),
		found(" leading space", 2, "2001:db8::2"),
		failed("a<b>&\u2028c", "COORDINATOR_NOT_AVAILABLE", "no coordinator for a<b>; retry"),
	},
	{
		found(strings.Repeat("long-", 20), 1, "kafka-1.example"),
		found("\x1b[31mred", 10, "evil\x1b[2J.example"),
		failed("größe", "BROKER_UNREACHABLE", "kafka-3.example:9092: connection\nrefused"),
	},
}

func TestTableOutputOfLookupMatchesTheGoldenFiles(t *testing.T) {
	for name, s := range map[string]style{"table.txt": {}, "table-colors.txt": {colors: true}} {
		t.Run(name, func(t *testing.T) {
			var out bytes.Buffer
			p := newPrinter("table", coordsvcv1.KeyType_GROUP, &out, s)
			for _, part := range sampleBatches {
				p.results(part)
			}
			p.end(2)
			requireGoldenFile(t, name, out.String())
			if !s.colors {
				require.NotContains(t, out.String(), "\x1b", "escape sequences in a key or host name must not reach the terminal")
			}
		})
	}
}

func TestLookupPrintsTheErrorMessageOfAFailedKeyBelowTheTable(t *testing.T) {
	var out bytes.Buffer
	p := newPrinter("table", coordsvcv1.KeyType_GROUP, &out, style{})
	p.results([]*coordsvcv1.CoordinatorResult{failed("k", "NOT_IN_ANSWER", "the broker's answer left the key out")})
	p.end(1)
	require.Equal(t, "KEY  COORDINATOR\nk    NOT_IN_ANSWER\n\nNOT_IN_ANSWER: the broker's answer left the key out\n", out.String())
}

func TestLookupPrintsOneWarningPerUnreachableCoordinator(t *testing.T) {
	results := []*coordsvcv1.CoordinatorResult{found("a", 1, "one"), found("b", 2, "two"), found("c", 2, "two")}
	for _, r := range results[1:] {
		r.Warning = new("Broker 2 is dead.")
	}
	var out bytes.Buffer
	p := newPrinter("table", coordsvcv1.KeyType_TRANSACTION, &out, style{})
	p.results(results)
	p.end(0)
	require.Contains(t, out.String(), "a    one:9092 (1)\nb    two:9092 (2)  unreachable\nc    two:9092 (2)  unreachable\n")
	require.True(t, strings.HasSuffix(out.String(), "(2)\n\nWarning: Broker 2 is dead.\nTo find out why, run: coordsvc explain -t transaction b\n"), out.String())
}

func TestLookupCommandPrintsAdviceOnceForKeysThatFailForTheSameReason(t *testing.T) {
	var out bytes.Buffer
	p := newPrinter("table", coordsvcv1.KeyType_TRANSACTION, &out, style{})
	for _, key := range []string{"-pay 1", "b"} {
		p.results([]*coordsvcv1.CoordinatorResult{failed(key, "COORDINATOR_NOT_AVAILABLE", "a long text"), failed("c", "TLS_FAILED", "set kafka.tls.ca-file")})
	}
	p.end(4)
	require.Equal(t, 1, strings.Count(out.String(), "coordsvc explain"))
	require.Contains(t, out.String(), "coordsvc explain -t transaction -- '-pay 1'\n")
	require.Equal(t, 1, strings.Count(out.String(), "set kafka.tls.ca-file"))
	require.NotContains(t, out.String(), "a long text")
}

func TestLookupPrintsSeveralBatchesAsOneJSONResponse(t *testing.T) {
	var out bytes.Buffer
	p := newPrinter("json", coordsvcv1.KeyType_GROUP, &out, style{})
	whole := &coordsvcv1.FindCoordinatorsResponse{Failed: 2}
	for _, part := range sampleBatches {
		p.results(part)
		whole.Results = append(whole.Results, part...)
	}
	p.end(2)
	want, err := apicodec.MarshalJSON(whole)
	require.NoError(t, err)
	require.Equal(t, strings.ReplaceAll(string(want), "\u2028", `\u2028`)+"\n", out.String())
}

func TestUnprintableCharactersAreEscapedForDisplay(t *testing.T) {
	for in, want := range map[string]string{
		"":             "",
		"plain":        "plain",
		`say "hi"`:     `say "hi"`,
		"größe 日本":     "größe 日本",
		"a\nb":         `a\nb`,
		"\ufffd\n":     "\ufffd\\n",
		"\"\x00\"":     `"\x00"`,
		"\u202eevil":   `\u202eevil`,
		"bad \xff utf": `bad \xff utf`,
	} {
		require.Equal(t, want, displayText(in))
		require.Equal(t, want, displayText(want))
	}
}

func TestKeyIsQuotedWhenItIsEmptyOrSpacePaddedOrUnprintable(t *testing.T) {
	for in, want := range map[string]string{"": `""`, "a b": "a b", " a": `" a"`, "a\t": `"a\t"`, "a:b:0": "a:b:0", "\xff": `"\xff"`, `"a"`: `"a"`} {
		require.Equal(t, want, displayKey(in))
	}
}

func TestColorIsOffWithoutATerminalOrIfTheEnvironmentDisablesIt(t *testing.T) {
	require.False(t, styleFor(new(bytes.Buffer), nil).colors)
	require.False(t, allowsColor([]string{"NO_COLOR=1"}))
	require.True(t, allowsColor([]string{"NO_COLOR="}), "an empty NO_COLOR counts as unset (no-color.org)")
	require.False(t, allowsColor([]string{"TERM=dumb"}))
	require.True(t, allowsColor([]string{"TERM=xterm"}))
}
