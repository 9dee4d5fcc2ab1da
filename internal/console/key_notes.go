package console

import (
	"context"
	"net/url"
	"slices"

	"github.com/coordsvc/coordsvc/internal/text/english"
	"github.com/coordsvc/coordsvc/internal/text/keytext"
)

const eachLineIsAKey = "coordsvc treats each line as one key"

// notes returns the notices about likely mistakes in the keys: one for a pasted list, and one for each other kind of
// mistake. It takes a result for each key, or nil if the lookup has failed.
func (f *keyForm) notes(ctx context.Context, p *page, results []*result) (notes []notice) {
	known := existence{}
	known.add(results)
	list := f.findList(ctx, p, known)

	var kinds []keytext.Warning
	affected := map[string][]string{} // the keys, by their problem
	for i, key := range f.Keys {
		w, ok := keytext.WarningAt(f.Keys, i, known[key])
		isCovered := list != nil && (list.lines[key] || w.Problem == keytext.ListProblem)
		if !ok || isCovered {
			continue
		}
		if affected[w.Problem] == nil {
			kinds = append(kinds, w)
		}
		affected[w.Problem] = append(affected[w.Problem], key)
	}

	for _, w := range kinds {
		notes = append(notes, noticeAbout(affected[w.Problem], w))
	}
	if list != nil {
		notes = append(notes, list.notice(f.Keys))
	}
	return notes
}

// noticeAbout returns the notice for keys that have the same problem.
func noticeAbout(keys []string, w keytext.Warning) notice {
	note := notice{Tone: warn, Lead: subjectFor(keys) + " " + w.Problem + ".", Text: sentence(w.Advice)}
	switch {
	case w.Problem == keytext.ListProblem:
		note.Text = eachLineIsAKey + "."
	case w.Advice == keytext.ListAdvice:
		note.Text = eachLineIsAKey + ", so remove the lines that are not keys."
	}
	return note
}

// notice speaks of the whole list, and offers to split it. It quotes only a list that is a single line.
func (l *pastedList) notice(keys []string) notice {
	note := notice{
		Tone: warn, Lead: "Your text " + keytext.ListProblem + ".",
		Text: eachLineIsAKey + ", including any quotes, bullets and spaces.",
	}
	if len(l.lines) == 1 {
		i := slices.IndexFunc(keys, func(key string) bool { return l.lines[key] })
		if w, ok := keytext.WarningAt(keys, i, false); ok {
			note.Lead = subjectFor(keys[i:i+1]) + " " + w.Problem + "."
		}
	}

	changes := url.Values{splitParam: sortedKeys(l.lines), unsplitParam: sortedKeys(l.unsplit)}
	note.Control = &control{"Look up the names separately", changes.Encode()}
	return note
}

// subjectFor names keys as the singular subject of a sentence.
func subjectFor(keys []string) string {
	const shownBytes = 80

	var names []string
	for _, key := range keys[:min(len(keys), maxNamedKeys)] {
		names = append(names, quoted(keytext.Shorten(key, shownBytes)))
	}
	return english.Form(len(keys), "", "Each of ") + english.Some(names, len(names), len(keys))
}
