package console_test

import (
	"maps"
	"net/http"
	"net/url"
	"strings"

	"github.com/stretchr/testify/require"
	"golang.org/x/net/html"
)

// A form is what a browser would submit for the form "question".
type form struct {
	action string
	fields url.Values
	// controls has the changes of each control, by its label.
	controls map[string]string
}

func attribute(n *html.Node, name string) (value string, ok bool) {
	for _, a := range n.Attr {
		if a.Key == name {
			return a.Val, true
		}
	}
	return "", false
}

func (c client) formOf(page reply) form {
	c.t.Helper()
	root, err := html.Parse(strings.NewReader(page.html))
	require.NoError(c.t, err)

	f := form{fields: url.Values{}, controls: map[string]string{}}
	for n := range root.Descendants() {
		name, _ := attribute(n, "name")
		value, _ := attribute(n, "value")
		kind, _ := attribute(n, "type")
		id, _ := attribute(n, "id")
		_, isChecked := attribute(n, "checked")
		isSignInField := name == "token" || name == "next" || name == "pending"

		switch {
		case id == "question":
			action, _ := attribute(n, "action")
			f.action = strings.TrimSuffix(action, "#answer")
		case n.Data == "button" && name == "changes":
			label, ok := attribute(n, "aria-label")
			if !ok {
				label = strings.TrimSpace(n.FirstChild.Data)
			}
			f.controls[label] = value
		case n.Data == "textarea" && n.FirstChild != nil:
			f.fields.Add(name, n.FirstChild.Data)
		case n.Data == "input" && !isSignInField && (isChecked || kind == "text" || kind == "hidden"):
			f.fields.Add(name, value)
		}
	}
	return f
}

// press types into the page's form, clicks the control with the given label, and returns the page that opens.
func (c client) press(page reply, label string, typed url.Values) reply {
	c.t.Helper()
	f := c.formOf(page)
	require.Contains(c.t, f.controls, label)
	maps.Copy(f.fields, typed)
	f.fields.Set("changes", f.controls[label])

	next := c.post(f.action, f.fields)
	if next.status == http.StatusSeeOther {
		return c.get(next.header.Get("Location"))
	}
	return next
}
