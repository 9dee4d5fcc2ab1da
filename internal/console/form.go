package console

import (
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/text/spelling"
)

// A form is filled from the page's parameters, and never from a parsed request, because parsing stops at the first
// mistake. The user would have to type the other fields again.

// formFields lists the parameters for which each screen's form has a field. Any other parameter is an option (options.go).
var formFields = map[string][]string{
	"lookup":     {"keys", "key", "keyType"}, // the start page also has the exceptions
	"explain":    {"keys", "key", "keyType"},
	"keys":       {"keyType", "contains", "states", "active", "nodeIds", "partitions"},
	"ok-to-stop": {"nodeIds", "hosts", "ignoreTopics", "ignoreBrokers", "ignoreQuorum", "ignorePartitionCount"},
}

func (p *page) hasField(name string) bool {
	return slices.Contains(formFields[p.Screen], name) || p.IsStart() && slices.Contains(exceptions, name)
}

// Typed returns the contents of a text field.
func (p *page) Typed(name string) exactText {
	return exact(strings.ToValidUTF8(strings.Join(p.params[name], ", "), "\ufffd"))
}

// Ticked reports whether a checkbox is checked.
func (p *page) Ticked(name string) bool {
	ticked, _ := spelling.Bool(p.params.Get(name))
	return ticked
}

// chosenKind returns the key type to select in the form.
func (p *page) chosenKind() *keyKind {
	var req coordsvcv1.ListKeysRequest
	_ = p.api.ReadQuery(p.only("keyType").Encode(), &req) // an invalid key type selects groups, and fill reports it
	return kindOf(req.GetKeyType())
}

type checkbox struct {
	Node          int32
	Host          string
	Checked, Down bool
}

// checkboxes returns one checkbox per known broker, plus one for any other node id in the parameter nodeIds. The ids in
// that parameter are ticked.
func (p *page) checkboxes() (boxes []checkbox) {
	var checked []int32
	for _, word := range p.params["nodeIds"] {
		node, err := strconv.ParseInt(word, 10, 32)
		if err == nil && len(checked) < maxNumbers {
			checked = append(checked, int32(node))
		}
	}

	for _, node := range p.nodes(checked...) {
		b := p.broker(node)
		// A broker that has left the cluster gets a disabled checkbox, unless the box is already checked. But while coordsvc
		// can't reach the cluster, the broker may have returned unnoticed, so the checkbox stays enabled.
		hasLeft := withNode(p.brokers.GetDeparted(), node) != nil && !p.isUnreachable()
		neverSeen := b != nil && b.GetHost() == ""
		boxes = append(boxes, checkbox{node, b.GetHost(), slices.Contains(checked, node), neverSeen || hasLeft})
	}
	return boxes
}

// Action returns the URL that this page's form is submitted to.
func (p *page) Action() string { return p.Base + withQuery(p.askedScreen(), p.query()) }

// HiddenFields returns the parameters of the question that the form doesn't show, and that its URL doesn't have.
func (p *page) HiddenFields() url.Values {
	hidden := url.Values{}
	for name, values := range p.params {
		isShown := p.Form != nil && p.hasField(name)
		switch {
		case isShown, name == "cluster", slices.Contains(positionParams, name):
		case slices.Contains(wordLists, name):
			hidden.Set(name, strings.Join(values, " "))
		default:
			hidden[name] = values
		}
	}
	if !slices.Equal(p.keys, asSubmitted(p.keys)) {
		hidden.Set(exactKeysField, url.Values{"keys": p.keys}.Encode())
	}
	return hidden
}
