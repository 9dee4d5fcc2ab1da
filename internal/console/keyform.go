package console

import (
	"context"
	"fmt"
	"iter"
	"net/http"
	"slices"
	"strings"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/apicodec"
	"github.com/coordsvc/coordsvc/internal/text/english"
)

// maxRows is the maximum number of keys on one page.
const maxRows = 500

// A keyForm holds what the user has entered on the lookup or explain page.
type keyForm struct {
	Text         string
	Keys         []string
	Count, Limit int
	Kind         *keyKind
	Kinds        []*keyKind

	req coordsvcv1.FindCoordinatorsRequest
}

// readKeys fills the form with the keys that the user has entered, without duplicates. It returns an error if the number
// of keys exceeds the limit. It also stores the keys in p.params[field], so that links to this page include them.
func (f *keyForm) readKeys(p *page, field string, limit int) error {
	given := slices.Concat(p.params["keys"], p.params["key"])
	f.Text, f.Limit, f.Kinds = strings.Join(given, "\n"), limit, allKinds
	keys := slices.Values(given)
	// In a POST, each line is one key. In a GET, each parameter value is one key, even if it has line breaks.
	if p.r.Method == http.MethodPost {
		keys = lines(f.Text)
	}

	seen, extra := map[string]bool{}, 0
	for key := range keys {
		switch {
		case seen[key]:
		case len(f.Keys) == limit:
			extra++
		default:
			seen[key], f.Keys = true, append(f.Keys, key)
		}
	}

	p.params.Del("key")
	p.params.Del("keys")
	err := p.fill(&f.req)
	f.Kind, p.Form = p.chosenKind(), f
	f.Text = strings.ToValidUTF8(f.Text, "\ufffd")
	f.Count = len(f.Keys) + extra
	if extra > 0 {
		p.params[field] = given
		return &refusalError{headline: "Remove " + english.Count(extra, "line"),
			advice: fmt.Sprintf("This page accepts at most %s. For more, use coordsvc explain or the API.", english.Count(limit, "key"))}
	}

	f.req.Keys, f.req.KeyType, f.req.Explain, p.params[field] = f.Keys, f.Kind.Type, true, f.Keys
	p.Summary = f.summary()
	return err
}

// lines returns the lines of text that are not blank. Each line is a key, so it is not trimmed: Kafka treats surrounding
// spaces as part of the key.
func lines(text string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for line := range strings.FieldsFuncSeq(strings.TrimPrefix(text, "\ufeff"), func(r rune) bool { return r == '\n' || r == '\r' }) {
			if strings.TrimSpace(line) != "" && !yield(line) {
				return
			}
		}
	}
}

func (f *keyForm) summary() string {
	var names []string
	for _, key := range f.Keys[:min(len(f.Keys), maxNamedKeys)] {
		names = append(names, shortName(key).String())
	}
	if len(names) <= 1 {
		return strings.Join(names, "")
	}
	return f.Kind.count(len(f.Keys)) + ": " + strings.Join(names, ", ")
}

// maxCommandBytes limits the total size of the keys for which the page offers commands to copy. The curl command has all
// keys in one argument, and Linux accepts at most 128 KiB per argument.
const maxCommandBytes = 100 << 10

// lookUp calls FindCoordinators for the form's keys, with Explain set, and passes the results to buildAnswer.
func (f *keyForm) lookUp(ctx context.Context, p *page, buildAnswer func([]*coordsvcv1.CoordinatorResult) *answer) *answer {
	resp, err := p.api.FindCoordinators(ctx, &f.req)
	if err != nil {
		return p.lookupFailure(err, f.Kind, f.Keys)
	}
	a := buildAnswer(resp.GetResults())
	if warning := resp.GetWarning(); warning != "" {
		a.Notices = slices.Insert(a.Notices, 0, notice{Tone: bad, Lead: "These results may be wrong.", Text: sentence(warning)})
	}
	a.Notices = append(a.Notices, f.keyNotes(p, resp.GetResults())...)
	if len(f.Text) <= maxCommandBytes {
		body, _ := apicodec.MarshalJSON(&f.req) // can't fail, because the lookup has validated the keys
		curl := p.curl("/v1/coordinators:find", nil, "-H", "Content-Type: application/json", "-d", string(body))
		a.Copies = &copies{"explain", p.explainCommand(f.Kind, f.Keys, resp.GetResults()), curl, resp}
	}
	return a
}
