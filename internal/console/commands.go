package console

import (
	"html/template"
	"net/url"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/coordsvc/coordsvc/internal/apicodec"
	"github.com/coordsvc/coordsvc/internal/text/keytext"
	"github.com/coordsvc/coordsvc/internal/text/shell"
)

// copies has the entries of "Copy as". The page omits an empty one.
type copies struct {
	name, command, curl string
	resp                proto.Message
}

type copyEntry struct {
	Label string
	Text  any // a string, or template.HTML
}

// Entries encodes the response only when the template needs it, so that the top of the page is sent first.
func (c *copies) Entries() []copyEntry {
	return []copyEntry{{"coordsvc " + c.name, c.command}, {"curl", c.curl}, {"JSON", c.json()}}
}

// elementText escapes text between tags. html/template would also escape each quotation mark, which
// nearly doubles the size of JSON and slows the browser.
var elementText = strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;")

func (c *copies) json() template.HTML {
	if !c.resp.ProtoReflect().IsValid() { // the call failed
		return ""
	}
	body, _ := apicodec.MarshalJSON(c.resp) // fails only if a broker sent text that is not UTF-8
	body = keytext.EscapeJSON(body)
	return template.HTML(elementText.Replace(string(body))) // elementText has escaped it
}

// command returns a command line of coordsvc that asks this service about this cluster. The command takes
// its token from COORDSVC_TOKEN. It returns "" if the arguments cannot be passed: "-" means standard input.
func (p *page) command(name string, args []string, flags ...string) string {
	if cluster := p.Cluster.GetName(); cluster != "" {
		flags = append([]string{"--cluster", cluster}, flags...)
	} else if len(p.clusters) > 1 { // the user may have another current cluster
		flags = append([]string{"--cluster="}, flags...)
	}
	flags = slices.Concat(flags, []string{"--server", p.serviceURL()})
	if slices.Contains(args, "-") || shell.Line(slices.Concat(args, flags)...) == "" {
		return ""
	}
	options := shell.Line(flags...)
	if p.Certificates {
		options += ` --cert-file "$CERT" --key-file "$KEY"`
	}
	if slices.ContainsFunc(args, func(arg string) bool { return strings.HasPrefix(arg, "-") }) {
		return "coordsvc " + name + " " + options + " -- " + shell.Line(args...)
	}
	return shell.Line(append([]string{"coordsvc", name}, args...)...) + " " + options
}

// serviceURL returns the URL of the REST port as the browser sees it.
func (p *page) serviceURL() string {
	scheme := "http://"
	if p.encrypted() {
		scheme = "https://"
	}
	return scheme + p.r.Host + forwardedPrefix(p.r)
}

// flags returns the flag for this type of keys, and more.
func (k *keyKind) flags(more ...string) []string {
	if k == groups {
		return more
	}
	return append([]string{"--type", strings.ToLower(k.Type.String())}, more...)
}

// curl returns a REST call. It reads the credentials from variables, so that the command can be shared.
func (p *page) curl(path string, params url.Values, options ...string) string {
	line := "curl "
	if p.Certificates {
		line += `--cert "$CERT" --key "$KEY" `
	}
	if p.Tokens {
		line += `-H "Authorization: Bearer $TOKEN" `
	}
	return line + shell.Line(append([]string{p.serviceURL() + withQuery(path, params)}, options...)...)
}

// commandLines splits a box with several commands, because visible would show a line break as a label.
func commandLines(commands string) []string { return strings.Split(commands, "\n") }

type commandWord struct {
	Text  string
	Whole bool
}

// commandWords marks the words of a command that fit on a phone, so that the browser does not break
// a line at their dashes.
func commandWords(command string) (words []commandWord) {
	const longestWord, maxWords = 30, 100
	for _, text := range strings.SplitAfterN(command, " ", maxWords) {
		if word := strings.TrimSuffix(text, " "); strings.Contains(word, "-") && len(word) <= longestWord {
			words, text = append(words, commandWord{word, true}), text[len(word):]
		}
		words = append(words, commandWord{Text: text})
	}
	return words
}
