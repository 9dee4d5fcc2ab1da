package plainyaml

import (
	"testing"

	"github.com/goccy/go-yaml/ast"
	"github.com/stretchr/testify/require"
)

func TestLineNumberOfASecondYAMLDocumentCountsFromTheStartOfTheFile(t *testing.T) {
	for text, want := range map[string]int{
		"0\n---":          2, // nothing follows the dashes
		"a: 1\n---\nb: 2": 3,
	} {
		tree, err := Parse([]byte(text))
		require.Nil(t, err)
		require.Len(t, tree.Docs, 2, "%q", text)
		require.Equal(t, want, Line(tree.Docs[1]), "%q", text)
	}
	require.Equal(t, 1, Line(nil))
}

func TestSyntaxErrorsPointOutInvisibleCharacters(t *testing.T) {
	for text, want := range map[string]SyntaxError{
		"a:\r\n\tb: 1\r\n":          {2, "not valid YAML: the line begins with a tab; indent with spaces"},
		"a:\n  c: 2\n  b:\u00a01\n": {3, "not valid YAML: the line contains a no-break space (U+00A0); replace it with a normal space"},
		"a: \xff":                   {1, "the line contains a character that is not UTF-8; save the file as UTF-8"},
		"a: 1\nb: \x00":             {2, "the line contains a NUL byte; save the file as UTF-8"},
	} {
		_, err := Parse([]byte(text))
		require.NotNil(t, err, "%q", text)
		require.Equal(t, want, *err, "%q", text)
	}
}

func TestLineNumbersAreCorrectWithCRLFLineEndings(t *testing.T) {
	tree, err := Parse([]byte("# a comment\r\n\r\na:\r\n  b: 1\r\n"))
	require.Nil(t, err)
	pairs, _ := Pairs(tree.Docs[0].Body)
	require.Equal(t, 3, Line(pairs[0].Key))
}

func TestUnquotedHostPortInFlowSequenceParsesAsString(t *testing.T) {
	for text, want := range map[string][]string{
		"a: {b: [kafka-1:9092, größe:1, 'c:2', d]}": {"kafka-1:9092", "größe:1", "c:2", "d"},
		"a:\n  b: [kafka-1:9092, d]":                {"kafka-1:9092", "d"},
		"a: {b: [c: 1, {d: 1}, 'e':1]}":             {"", "", ""},
	} {
		tree, err := Parse([]byte(text))
		require.Nil(t, err)
		top, _ := Pairs(tree.Docs[0].Body)
		inner, _ := Pairs(top[0].Value)
		var got []string
		for _, entry := range inner[0].Value.(*ast.SequenceNode).Values {
			value, _ := Text(entry)
			got = append(got, value)
		}
		require.Equal(t, want, got, text)
	}
}
