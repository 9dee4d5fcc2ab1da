package console

import (
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/coordsvc/coordsvc/internal/text/english"
	"github.com/coordsvc/coordsvc/internal/text/spelling"
)

// An option is a parameter that changes an answer, although the user might not see it in a form. Every page lists its
// options below the headline, where the user can remove them, and its form submits them again.
type option struct {
	Text   string
	Remark string // why the option has no effect, on this page or on the pages that it links to
	Remove *control
}

var (
	// exceptions are the options that leave something out of a check, and so can make it safe to stop a broker.
	exceptions = []string{"ignoreTopics", "ignoreBrokers", "ignoreQuorum", "ignorePartitionCount"}

	// lastingOptions are passed on by every link, even through pages that don't use them. Other options stay on their screen.
	lastingOptions = append([]string{"timeout"}, exceptions...)

	// viewParams are not options, because the top bar or the answer already shows them.
	viewParams = []string{"cluster", "keyType", "sort", "page", "pageToken"}
)

// optionNames returns the names of the page's options, sorted.
func (p *page) optionNames() (names []string) {
	for _, name := range slices.Sorted(maps.Keys(p.params)) {
		isShown := slices.Contains(viewParams, name) || p.hasField(name)
		isOption := !isShown && len(p.params[name]) > 0
		if slices.Contains(lastingOptions, name) {
			isOption = p.isSet(name)
		}
		if isOption {
			names = append(names, name)
		}
	}
	return names
}

// isSet reports whether a parameter has a value, other than a false one for a checkbox.
func (p *page) isSet(name string) bool {
	if name == "ignoreQuorum" || name == "ignorePartitionCount" {
		if ticked, ok := spelling.Bool(p.params.Get(name)); ok {
			return ticked
		}
	}
	return strings.Trim(strings.Join(p.params[name], ""), ", ") != ""
}

// lasting returns the options that this page's links pass on. If they are too long for a link, it returns none.
func (p *page) lasting() (params url.Values, fit bool) {
	params = url.Values{}
	size := 0
	for _, name := range lastingOptions {
		for _, value := range p.params[name] {
			if size += len(name) + len(value); size > maxLinkBytes {
				return url.Values{}, false
			}
		}
		if p.isSet(name) {
			params[name] = p.params[name]
		}
	}
	return params, true
}

// maxOptions limits how many options a page lists. Only a request with unknown parameters has more.
const maxOptions = 12

// Options returns the options to list below the headline.
func (p *page) Options() (options []option) {
	if p.Cluster == nil {
		return nil
	}

	_, fit := p.lasting()
	names := p.optionNames()
	for _, name := range names[:min(len(names), maxOptions)] {
		o := option{Text: english.Capitalized(p.describeOption(name)), Remove: replacing("Remove", url.Values{name: nil})}
		if o.Text == "" {
			o.Text = shortName(name + "=" + string(p.Typed(name))).String()
		}
		switch {
		case slices.Contains(p.unused, name):
			o.Remark = "not used on this page"
		case !fit && slices.Contains(lastingOptions, name):
			o.Remark = "too long for links to other pages"
		case name == "timeout" && p.timeoutCapped:
			o.Remark = "the service limits it to " + p.Timeout()
		}
		options = append(options, o)
	}
	return options
}

// describeOption returns a phrase such as "ignoring topic scratch", or "" if it has no words for the option.
func (p *page) describeOption(name string) string {
	values := p.params[name]
	switch {
	case slices.Contains(exceptions, name):
		return "ignoring " + exceptionSubject(name, values)
	case name == "racks":
		return "including all of " + nameSome("rack", values)
	case name == "nodeIds", name == "hosts":
		return "for " + nameSome("node", values)
	case name == "timeout":
		return "waiting up to " + string(p.Typed(name))
	default:
		return ""
	}
}

// exceptionSubject returns what an exception leaves out of a check, such as "topic scratch".
func exceptionSubject(name string, values []string) string {
	switch name {
	case "ignoreQuorum":
		return "the controller quorum"
	case "ignorePartitionCount":
		return "the partition count"
	case "ignoreTopics":
		return nameSome("topic", values)
	default:
		return nameSome("broker", values)
	}
}

// nameSome returns a phrase such as "topics a and b". Of a long list, it names only the first values.
func nameSome(noun string, values []string) string {
	if len(values) > maxNamedKeys {
		return english.Count(len(values), noun) + " (" + strings.Join(values[:maxNamedKeys], ", ") + ", …)"
	}
	return english.Form(len(values), noun+" ", noun+"s ") + english.And(values)
}

// HasExceptions reports whether the user has set any exception.
func (p *page) HasExceptions() bool { return slices.ContainsFunc(exceptions, p.isSet) }

// qualifySafe adds the page's exceptions to the short verdict of a broker, as in "Safe, ignoring topic scratch".
func (p *page) qualifySafe(verdict string) string {
	const longest = 32 // what fits into a table cell

	var phrases []string
	for _, name := range exceptions {
		if p.isSet(name) {
			phrases = append(phrases, p.describeOption(name))
		}
	}
	switch {
	case len(phrases) == 0:
		return verdict
	case len(phrases) == 1 && len(phrases[0]) <= longest:
		return verdict + ", " + phrases[0]
	default:
		return verdict + ", with exceptions"
	}
}
