package console

import (
	"fmt"
	"html/template"
	"strings"
	"text/template/parse"

	"github.com/coordsvc/coordsvc/internal/text/keytext"
)

// exactText is a string that [labelInvisibleChars] leaves unchanged. Form fields use it, because the browser sends their
// values back, so they must keep their invisible characters.
type exactText string

func exact(text string) exactText { return exactText(text) }

// labelInvisibleChars replaces each invisible character in a value with its label, such as [U+202E]. It leaves an
// exactText or a template.HTML value unchanged.
func labelInvisibleChars(value any) any {
	switch value.(type) {
	case exactText, template.HTML:
		return value
	}
	text := fmt.Sprint(value)
	if !strings.ContainsFunc(text, keytext.Invisible) {
		return value
	}
	return wholeName(text).String()
}

// appendVisibleCall appends "| visible" to every template action that writes a value, so that no template can forget it.
// "visible" is the templates' name for [labelInvisibleChars]. html/template later appends its own escaping functions in
// the same way, so a value is labeled first and escaped afterwards.
func appendVisibleCall(list *parse.ListNode) {
	if list == nil {
		return
	}

	for _, node := range list.Nodes {
		var branch parse.BranchNode
		switch node := node.(type) {
		case *parse.ActionNode:
			if len(node.Pipe.Decl) == 0 {
				call := &parse.CommandNode{NodeType: parse.NodeCommand, Args: []parse.Node{parse.NewIdentifier("visible")}}
				node.Pipe.Cmds = append(node.Pipe.Cmds, call)
			}
		case *parse.IfNode:
			branch = node.BranchNode
		case *parse.RangeNode:
			branch = node.BranchNode
		case *parse.WithNode:
			branch = node.BranchNode
		}

		appendVisibleCall(branch.List)
		appendVisibleCall(branch.ElseList)
	}
}
