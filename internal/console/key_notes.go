package console

import (
	"slices"

	"github.com/coordsvc/coordsvc/internal/text/english"
	"github.com/coordsvc/coordsvc/internal/text/keytext"
)

// keyNotes returns one notice for each kind of likely mistake in the keys, such as quotes or a list on one line.
func (f *keyForm) keyNotes(p *page, results []*result) (notes []notice) {
	var kinds []keytext.Warning
	affected := map[string][]string{} // the keys, by their problem
	keys := keysOf(results)
	for i, r := range results {
		w, ok := keytext.WarningAt(keys, i, presenceOf(r))
		if !ok {
			continue
		}
		if affected[w.Problem] == nil {
			kinds = append(kinds, w)
		}
		affected[w.Problem] = append(affected[w.Problem], keys[i])
	}

	for _, w := range kinds {
		note := notice{Tone: warn, Lead: subjectFor(affected[w.Problem]) + " " + w.Problem + ".", Text: sentence(w.Advice)}
		switch {
		case w.Problem == keytext.ListProblem:
			note.Text = "coordsvc treats each line as one key."
			note.Link = f.splitLink(p, affected[w.Problem])
		case w.Advice == keytext.ListAdvice:
			note.Text = "coordsvc treats each line as one key, so remove the lines that are not keys."
		}
		notes = append(notes, note)
	}
	return notes
}

func presenceOf(r *result) keytext.Presence {
	d := r.GetExplanation().GetDescription()
	switch {
	case d.GetExists():
		return keytext.Exists
	case d != nil, findingOf(r).name == topicIsMissing:
		return keytext.Missing
	default:
		return keytext.NotChecked
	}
}

// subjectFor names keys as the singular subject of a sentence. The quotation marks show where a key with spaces ends.
func subjectFor(keys []string) string {
	var names []string
	for _, key := range keys[:min(len(keys), maxNamedKeys)] {
		names = append(names, `"`+shortName(key).String()+`"`)
	}
	return english.Form(len(keys), "", "Each of ") + english.Some(names, len(names), len(keys))
}

// splitLink returns a link to the lookup of the form's keys, with each of the given lists split into its words.
func (f *keyForm) splitLink(p *page, lists []string) *link {
	var keys []string
	for _, key := range f.Keys {
		if slices.Contains(lists, key) {
			keys = append(keys, keytext.Words(key)...)
		} else {
			keys = append(keys, key)
		}
	}
	return p.lookupLink("Look up the names separately", f.Kind, keys)
}

// lookupLink returns a link to the lookup of the keys, or nil if there are none or they don't fit into a URL.
func (p *page) lookupLink(text string, kind *keyKind, keys []string) *link {
	params := p.query("keyType", kind.Type)
	params["keys"] = keys
	url := p.link("lookup", params)
	if len(keys) == 0 || len(url) > maxLinkBytes {
		return nil
	}
	return &link{text, url}
}
