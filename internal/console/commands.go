package console

import (
	"net/url"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/coordsvc/coordsvc/internal/shell"
)

// A copyText is one entry of "Copy as". The page omits it if Text is empty.
type copyText struct{ Label, Text string }

// copies returns the entries of "Copy as".
func (p *page) copies(command, line, curl string, resp proto.Message) []copyText {
	body, _ := p.api.JSON(resp) // fails only if a broker sent text that is not UTF-8
	return []copyText{{"coordsvc " + command, line}, {"curl", curl}, {"JSON", string(body)}}
}

// command returns a command line of coordsvc for this cluster. It returns "" if the arguments
// cannot be passed: "-" means standard input.
func (p *page) command(name string, args []string, flags ...string) string {
	if cluster := p.Cluster.GetName(); cluster != "" {
		flags = append([]string{"--cluster", cluster}, flags...)
	}
	switch {
	case slices.Contains(args, "-"):
		return ""
	case slices.ContainsFunc(args, func(arg string) bool { return strings.HasPrefix(arg, "-") }):
		return shell.Line(slices.Concat([]string{"coordsvc", name}, flags, []string{"--"}, args)...)
	default:
		return shell.Line(slices.Concat([]string{"coordsvc", name}, args, flags)...)
	}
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
	line, scheme := "curl ", "http://"
	if p.encrypted() {
		scheme = "https://"
	}
	if p.Certificates {
		line += `--cert "$CERT" --key "$KEY" `
	}
	if p.Tokens {
		line += `-H "Authorization: Bearer $TOKEN" `
	}
	prefix := strings.TrimSuffix(p.r.Header.Get("X-Forwarded-Prefix"), "/")
	return line + shell.Line(append([]string{scheme + p.r.Host + prefix + withQuery(path, params)}, options...)...)
}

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
