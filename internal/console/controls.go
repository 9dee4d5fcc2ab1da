package console

import (
	"maps"
	"net/url"
	"slices"
)

// Every page has one form, which holds the whole question: the fields that the user sees, and a hidden field for each other
// parameter. Whatever asks the question again submits that form, so nothing that the user has typed is lost.

// A control is a button that submits the page's form with some changes.
type control struct {
	Text string
	// Changes is a query string, which the browser submits as changesField. Its parameter withoutParam names the
	// parameters to remove from the form, and the others are added unless the form has them.
	Changes string
}

const changesField, withoutParam = "changes", "without"

// replacing returns a control that puts the given parameters in place of the form's. A parameter without values is removed.
func replacing(text string, params url.Values) *control {
	changes := url.Values{withoutParam: slices.Sorted(maps.Keys(params))}
	maps.Copy(changes, params)
	return &control{text, changes.Encode()}
}

// applyChanges makes the changes of the control that has submitted the form.
func (p *page) applyChanges() {
	changes, _ := url.ParseQuery(p.params.Get(changesField)) // the page itself has encoded them
	for _, name := range append(changes[withoutParam], changesField) {
		p.params.Del(name)
	}
	changes.Del(withoutParam)
	for name, values := range changes {
		typed := slices.Sorted(slices.Values(splitWords(p.params[name])))
		for _, value := range values {
			if _, isTyped := slices.BinarySearch(typed, value); !isTyped {
				p.params.Add(name, value)
			}
		}
	}
}

// positionParams say which page of a list is shown. The form leaves them out, because a new question begins at page 1.
var positionParams = []string{"page", "pageToken"}

// CheckAgain returns the control that repeats the question.
func (p *page) CheckAgain() *control { return replacing("Check again", p.only(positionParams...)) }

// waitLonger returns a control that repeats the question with a longer timeout, or nil if the timeout is already the longest.
func (p *page) waitLonger() *control {
	longer := min(max(4*p.timeout, p.DefaultTimeout), p.MaxTimeout)
	if longer <= p.timeout {
		return nil
	}
	params := p.only(positionParams...)
	params.Set("timeout", longer.String())
	return replacing("Check with a timeout of "+formatDuration(longer), params)
}
