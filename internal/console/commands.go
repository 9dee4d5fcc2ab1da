package console

import (
	"html/template"
	"net/url"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/coordsvc/coordsvc/internal/apicodec"
	"github.com/coordsvc/coordsvc/internal/text/keytext"
	"github.com/coordsvc/coordsvc/internal/text/shell"
)

// copies holds what the "Copy as" buttons offer: a coordsvc command, a curl command, and the response as JSON. The page
// omits a button that has nothing to copy.
type copies struct {
	name, command, curl string
	resp                proto.Message
}

type copyEntry struct {
	Label string
	Text  any // a string, or template.HTML
}

// Entries returns the "Copy as" buttons. It encodes the response as JSON only now, when the template reaches the buttons,
// so that the encoding doesn't delay the HTML above them.
func (c *copies) Entries() []copyEntry {
	return []copyEntry{{"coordsvc " + c.name, c.command}, {"curl", c.curl}, {"JSON", c.json()}}
}

// elementText escapes the JSON that a page embeds for its "Copy as" button, so that the JSON is safe between
// HTML tags. Unlike html/template, it leaves quotation marks alone. Escaping those would nearly double the
// JSON's size, and slow the browser.
var elementText = strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;")

func (c *copies) json() template.HTML {
	if !c.resp.ProtoReflect().IsValid() { // the call failed
		return ""
	}
	body, _ := apicodec.MarshalJSON(c.resp) // fails only if a broker sent text that is not UTF-8
	body = keytext.EscapeJSON(body)
	return template.HTML(elementText.Replace(string(body))) // elementText has escaped it
}

// copies returns the copies for an API call. name is the command that makes the call, and path is its REST route.
func (p *page) copies(name, path string, req request, resp proto.Message) *copies {
	params := apicodec.Query(req)
	params.Del("timeout") // the page may have set it
	if p.timeout != p.DefaultTimeout {
		params.Set("timeout", p.params.Get("timeout"))
	}
	return &copies{name, p.commandFor(name, req), p.curl(path, params), resp}
}

// requestFlags has the flag of the commands for each request field that a page can set.
var requestFlags = []struct{ field, flag string }{
	{"keyType", "--type"}, {"nodeIds", "--broker"}, {"partitions", "--partition"}, {"contains", "--contains"}, {"states", "--state"},
	{"active", "--active"},
	{"ignoreTopics", "--ignore-topic"}, {"ignoreBrokers", "--ignore-broker"}, {"ignoreQuorum", "--ignore-quorum"},
	{"ignorePartitionCount", "--ignore-partition-count"}, {"racks", "--rack"},
}

// commandFor returns the command that sends req, with some more flags.
func (p *page) commandFor(name string, req request, more ...string) string {
	params := apicodec.Query(req)
	var args, flags []string
	if fieldOf(req, "hosts") != nil { // ok-to-stop and is-whole take the nodes as arguments
		args = slices.Concat(params["nodeIds"], params["hosts"])
		params.Del("nodeIds")
	}

	for _, f := range requestFlags {
		for _, value := range params[f.field] {
			switch field := fieldOf(req, f.field); {
			case field.Kind() == protoreflect.BoolKind:
				flags = append(flags, f.flag)
			case field.Enum() != nil:
				flags = append(flags, f.flag, strings.ToLower(value))
			case field.IsList(): // such a flag splits its value at commas
				flags = append(flags, shell.Flag(f.flag, strings.ReplaceAll(value, ",", `\,`))...)
			default:
				flags = append(flags, shell.Flag(f.flag, value)...)
			}
		}
	}
	return p.command(name, args, append(flags, more...)...)
}

// command returns a coordsvc command line that asks this server about this page's cluster. The line contains no token,
// because the CLI reads the token from COORDSVC_TOKEN. The result is "" if an argument can't be passed on a command line,
// such as the key "-", which would mean standard input.
func (p *page) command(name string, args []string, flags ...string) string {
	if cluster := p.Cluster.GetName(); cluster != "" {
		flags = append([]string{"--cluster", cluster}, flags...)
	} else if len(p.clusters) > 1 {
		// This cluster has no name. Pass the empty name explicitly, because the user's CLI settings may select another cluster.
		flags = append([]string{"--cluster="}, flags...)
	}
	if p.timeout != p.DefaultTimeout {
		flags = slices.Concat(flags, []string{"--timeout", p.timeout.String()})
	}
	flags = slices.Concat(flags, []string{"--server", p.serviceURL()})

	credentials := ""
	if p.Certificates {
		credentials = ` --cert-file "$CERT" --key-file "$KEY"`
	}
	return commandLine(name, args, flags, credentials)
}

// commandLine quotes the arguments and flags of a coordsvc command, and appends unquoted to the flags. It returns "" if an
// argument can't be passed on a command line.
func commandLine(name string, args, flags []string, unquoted string) string {
	if slices.Contains(args, "-") || shell.Line(slices.Concat(args, flags)...) == "" {
		return ""
	}
	options := shell.Line(flags...) + unquoted
	if slices.ContainsFunc(args, func(arg string) bool { return strings.HasPrefix(arg, "-") }) {
		return "coordsvc " + name + " " + options + " -- " + shell.Line(args...)
	}
	return shell.Line(append([]string{"coordsvc", name}, args...)...) + " " + options
}

// explainCommand returns the command that gives the same answer as the lookup and explain pages. With --strict, it exits
// with 1 if the page shows that a key does not exist or has a problem. But --strict also fails if Kafka doesn't report
// a key's state, so the command leaves it out if that would be the only reason to fail.
func (p *page) explainCommand(kind *keyKind, keys []string, results []*result) string {
	allWork, lacksState := true, false
	for _, r := range results {
		allWork = allWork && findingOf(r).works()
		lacksState = lacksState || r.GetExplanation().GetDescription().GetState() == ""
	}

	if allWork && lacksState {
		return p.command("explain", keys, kind.flags()...)
	}
	return p.command("explain", keys, kind.flags("--strict")...)
}

// serviceURL returns the URL of the REST port as the browser sees it.
func (p *page) serviceURL() string {
	scheme := "http://"
	if p.encrypted() {
		scheme = "https://"
	}
	return scheme + p.r.Host + forwardedPrefix(p.r)
}

// flags returns the CLI flag that selects this key type, followed by the given flags. Groups are the default type, and
// need no flag.
func (k *keyKind) flags(more ...string) []string {
	if k == groups {
		return more
	}
	return append([]string{"--type", strings.ToLower(k.Type.String())}, more...)
}

// curl returns the curl command for a REST call. The command reads the credentials from shell variables, so that it is
// safe to share.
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

// commandLines splits shell commands into lines. The template must write them one by one, because [labelInvisibleChars]
// treats a line break as an invisible character, and would replace it with a label.
func commandLines(commands string) []string { return strings.Split(commands, "\n") }

type commandWord struct {
	Text  string
	Whole bool
}

// commandWords splits a shell command into pieces for the template. It sets the Whole field of a word that contains a
// dash, so that the browser doesn't break the line at that dash. It leaves Whole unset if the word is too long for a
// phone's screen.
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
