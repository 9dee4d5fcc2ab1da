package plainyaml

import (
	"strings"
	"testing"

	"github.com/goccy/go-yaml/ast"
	"github.com/stretchr/testify/require"
)

// Each of these can stand above or below a document without adding anything to it.
var emptyParts = []string{
	"", "---\n", "...\n", "--- # note\n", "---\t\n\n", "---\n  # note\n", "---\n...\n", "...\n%YAML 1.2\n%TAG ! tag:example,2000:\n---\n",
	"\ufeff---\n", "\ufeff# note\n",
}

func TestEmptyDocumentsDoNotCount(t *testing.T) {
	const document = "a: |\n  x\n  ---\n  ...\n"
	for _, lineEnd := range []string{"\n", "\r\n", "\r"} {
		for _, first := range emptyParts {
			for _, second := range emptyParts {
				for _, parts := range [][2]string{{first + second, ""}, {first, second}, {"", first + second}} {
					above, below := parts[0], parts[1]
					text := strings.ReplaceAll(above+document+below, "\n", lineEnd)
					body, err := Parse([]byte(text))
					require.Nil(t, err, "%q", text)
					pairs, _ := Pairs(body)
					require.Len(t, pairs, 1, "%q", text)
					value, _ := Text(pairs[0].Value)
					require.Equal(t, "x\n---\n...", strings.TrimSuffix(value, "\n"), "%q", text)
					require.Equal(t, 1+strings.Count(above, "\n"), Line(pairs[0].Key), "%q", text)
				}

				body, err := Parse([]byte(first + second))
				require.Nil(t, err, "%q", first+second)
				require.Nil(t, body)
			}
		}
	}
}

func TestSecondDocumentIsRefusedAtItsLine(t *testing.T) {
	for _, between := range emptyParts {
		for _, second := range []string{"---\nb: 2", "...\nb: 2", "--- {b: 2}", "---\n# note\n- b", "---\n%b: 2"} {
			text := "---\n---\na: |\n  x\n" + between + second
			_, err := Parse([]byte(text))
			require.Equal(t, &SyntaxError{1 + strings.Count(text, "\n"), secondDocument}, err, "%q", text)
		}
	}

	_, err := Parse([]byte("a: 1\n...b: 2"))
	require.Equal(t, &SyntaxError{2, secondDocument}, err)
}

func TestSyntaxErrorsPointOutInvisibleCharacters(t *testing.T) {
	for text, want := range map[string]SyntaxError{
		"a:\r\n\tb: 1\r\n":          {2, "not valid YAML: the line begins with a tab; indent with spaces"},
		"a:\n  c: 2\n  b:\u00a01\n": {3, "not valid YAML: the line contains a no-break space (U+00A0); replace it with a normal space"},
		"---\n---\na:\n\tb: 1":      {4, "not valid YAML: the line begins with a tab; indent with spaces"},
		"a: \xff":                   {1, "the line contains a character that is not UTF-8; save the file as UTF-8"},
		"a: 1\nb: \x00":             {2, "the line contains a NUL byte; save the file as UTF-8"},
	} {
		_, err := Parse([]byte(text))
		require.NotNil(t, err, "%q", text)
		require.Equal(t, want, *err, "%q", text)
	}
}

func TestLineNumbersAreCorrectWithCRLFLineEndings(t *testing.T) {
	body, err := Parse([]byte("# a comment\r\n\r\na:\r\n  b: 1\r\n"))
	require.Nil(t, err)
	pairs, _ := Pairs(body)
	require.Equal(t, 3, Line(pairs[0].Key))
}

func TestUnquotedHostPortInFlowSequenceParsesAsString(t *testing.T) {
	for text, want := range map[string][]string{
		"a: {b: [kafka-1:9092, größe:1, 'c:2', d]}": {"kafka-1:9092", "größe:1", "c:2", "d"},
		"a:\n  b: [kafka-1:9092, d]":                {"kafka-1:9092", "d"},
		"a: {b: [c: 1, {d: 1}, 'e':1]}":             {"", "", ""},
	} {
		body, err := Parse([]byte(text))
		require.Nil(t, err)
		top, _ := Pairs(body)
		inner, _ := Pairs(top[0].Value)
		var got []string
		for _, entry := range inner[0].Value.(*ast.SequenceNode).Values {
			value, _ := Text(entry)
			got = append(got, value)
		}
		require.Equal(t, want, got, text)
	}
}
