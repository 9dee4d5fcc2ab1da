// Package plainyaml reads hand-written YAML files that contain only plain keys and values. It rejects input that would
// hang or crash the parser.
package plainyaml

import (
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/parser"
	"github.com/goccy/go-yaml/token"

	"github.com/coordsvc/coordsvc/internal/files/textfile"
)

// MaxSize is the size limit of a YAML file, in bytes. It is far above the size of any hand-written file. It limits the
// cost of a wrong path (/dev/zero, a disk image) and the recursion depth of the YAML parser.
const MaxSize = 64 << 10

// SyntaxError says in which line the text is not valid YAML, and why.
type SyntaxError struct {
	Line   int
	Reason string
}

func (e *SyntaxError) Error() string { return fmt.Sprintf("line %d: %s", e.Line, e.Reason) }

// Parse parses a YAML file and returns the content of its document, or nil if the file has none. Empty documents don't
// count, and a second document is a mistake. The file may have any encoding that [textfile.Decode] knows.
// Duplicate keys are not reported. If the YAML library panics on invalid input, Parse returns a [SyntaxError].
func Parse(content []byte) (body ast.Node, mistake *SyntaxError) {
	defer func() {
		if recover() != nil {
			body, mistake = nil, &SyntaxError{1, "the file cannot be parsed as YAML"}
		}
	}()

	if len(content) > MaxSize {
		return nil, &SyntaxError{1, fmt.Sprintf("the file is larger than %d KiB", MaxSize>>10)}
	}
	text, err := textfile.Decode(content)
	var line *textfile.LineError
	switch {
	case errors.As(err, &line):
		return nil, &SyntaxError{line.Line, "the line " + line.Reason}
	case err != nil:
		return nil, &SyntaxError{1, err.Error()}
	}
	if before, _, found := strings.Cut(text, "\x00"); found {
		return nil, &SyntaxError{1 + strings.Count(before, "\n"), "the line contains a NUL byte; save the file as UTF-8"}
	}

	text = textfile.WithLF(text)                      // the parser sometimes counts CRLF as two lines
	text = strings.ReplaceAll(text, "\n\ufeff", "\n") // each part of a joined file may begin with a byte order mark
	text, mistake = onlyDocument(text)
	if mistake != nil {
		return nil, mistake
	}
	return parseDocument(text)
}

// parseDocument parses the result of [onlyDocument].
func parseDocument(text string) (ast.Node, *SyntaxError) {
	if reason := tooCostly(text); reason != "" {
		return nil, &SyntaxError{1, reason}
	}

	tree, err := parser.ParseBytes([]byte(text), 0, parser.AllowDuplicateMapKey())
	switch {
	case err != nil:
		return nil, syntaxError(text, err)
	case len(tree.Docs) == 0:
		return nil, nil
	case len(tree.Docs) > 1: // unlike YAML, the parser also ends a document at "..." without a space after it
		return nil, &SyntaxError{Line(tree.Docs[1].Body), secondDocument}
	default:
		return tree.Docs[0].Body, nil
	}
}

// syntaxError converts the parser's error to a [SyntaxError] that quotes nothing from the file.
func syntaxError(text string, err error) *SyntaxError {
	var syntax yaml.Error
	if !errors.As(err, &syntax) || syntax.GetToken() == nil {
		return &SyntaxError{1, "not valid YAML"}
	}
	at := syntax.GetToken().Position.Line
	return &SyntaxError{at, "not valid YAML: " + explainLine(text, at, withoutQuotedText(syntax.GetMessage()))}
}

// explainLine returns the reason to show for a syntax error at lineNumber. Normally that is message, the parser's own
// explanation. But if the line is indented with a tab or contains a no-break space, the reason names that character,
// because both look like spaces.
func explainLine(text string, lineNumber int, message string) string {
	lines := strings.Split(text, "\n")
	if lineNumber < 1 || lineNumber > len(lines) {
		return message
	}
	line := lines[lineNumber-1]
	switch {
	case strings.Contains(line[:len(line)-len(strings.TrimLeft(line, " \t"))], "\t"):
		return "the line begins with a tab; indent with spaces"
	case strings.Contains(line, "\u00a0"):
		return "the line contains a no-break space (U+00A0); replace it with a normal space"
	default:
		return message
	}
}

// withoutQuotedText returns the parser's message without the text that it quotes, which may be a secret.
func withoutQuotedText(message string) string {
	switch {
	case strings.Contains(message, "header option"):
		return "a value begins with > or |; put it in single quotes"
	case strings.Contains(message, "reserved character"):
		return "a value begins with a reserved character; put it in single quotes"
	case strings.Contains(message, "escape"):
		return "a backslash in double quotes begins an escape; put the value in single quotes"
	}
	message, _, _ = strings.Cut(message, `"`)
	return strings.TrimRight(message, ": ")
}

// Line returns the number of the line on which a node begins, or 1 if that is unknown.
func Line(node ast.Node) int {
	if node == nil || node.GetToken() == nil || node.GetToken().Position == nil {
		return 1
	}
	return node.GetToken().Position.Line
}

// Text returns a scalar value as written, without YAML's type conversions: 010 stays 010. It returns false if the node is
// not a scalar, or is null.
func Text(node ast.Node) (string, bool) {
	switch n := node.(type) {
	case *ast.StringNode:
		return n.Value, true
	case *ast.LiteralNode:
		return n.Value.Value, true
	case *ast.IntegerNode, *ast.FloatNode, *ast.BoolNode, *ast.InfinityNode, *ast.NanNode:
		return n.GetToken().Value, true
	case *ast.MappingNode:
		return rejoinAtColon(n)
	default:
		return "", false
	}
}

// Lines returns the non-empty lines of an unquoted value that spans several lines, without their indentation. For any other
// node it returns nil.
func Lines(node ast.Node) []string {
	n, ok := node.(*ast.StringNode)
	if !ok || n.Token.Type != token.StringType {
		return nil
	}

	var lines []string
	for line := range strings.Lines(n.Token.Origin) {
		if line = strings.TrimSpace(line); line != "" {
			lines = append(lines, line)
		}
	}

	if len(lines) < 2 || lines[0] == n.Value {
		return nil
	}
	return lines
}

// rejoinAtColon works around a bug in the parser. In a list inside braces, such as {brokers: [kafka-1:9092]}, the parser
// splits kafka-1:9092 into a key and a value, although no space follows the colon. rejoinAtColon returns the original
// text, or false if n is a real mapping.
func rejoinAtColon(n *ast.MappingNode) (string, bool) {
	if len(n.Values) != 1 {
		return "", false
	}
	key, value := n.Values[0].Key.GetToken(), n.Values[0].Value.GetToken()
	if key == nil || value == nil || key.Position.Line != value.Position.Line || key.Position.Column+utf8.RuneCountInString(key.Value)+1 != value.Position.Column {
		return "", false
	}
	text, ok := Text(n.Values[0].Value)
	return key.Value + ":" + text, ok
}

// KeyText is like [Text], but for the key of a mapping. It also accepts YAML's explicit form, `? key`.
func KeyText(key ast.MapKeyNode) (string, bool) {
	if explicit, ok := key.(*ast.MappingKeyNode); ok {
		return Text(explicit.Value)
	}
	return Text(key)
}

// Pairs returns the keys and values of a mapping. ok is false for any other node.
func Pairs(node ast.Node) (pairs []*ast.MappingValueNode, ok bool) {
	mapping, ok := node.(*ast.MappingNode)
	if !ok {
		return nil, false
	}
	return mapping.Values, true
}
