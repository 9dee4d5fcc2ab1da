package console

import (
	"net/url"
	"slices"
	"strings"

	"github.com/coordsvc/coordsvc/internal/text/english"
	"github.com/coordsvc/coordsvc/internal/text/keytext"
)

// keyNotes returns one notice for each kind of likely mistake in the keys, such as quotes or a list on one line.
func (f *keyForm) keyNotes(results []*result) (notes []notice) {
	var kinds []keytext.Warning
	affected := map[string][]string{} // the keys, by their problem
	keys := keysOf(results)
	for i, r := range results {
		w, ok := keytext.WarningAt(keys, i, r.GetExplanation().GetDescription().GetExists())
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
			note.Control = f.split(affected[w.Problem])
		case w.Advice == keytext.ListAdvice:
			note.Text = "coordsvc treats each line as one key, so remove the lines that are not keys."
		}
		notes = append(notes, note)
	}
	return notes
}

// subjectFor names keys as the singular subject of a sentence.
func subjectFor(keys []string) string {
	var names []string
	for _, key := range keys[:min(len(keys), maxNamedKeys)] {
		names = append(names, quoted(key))
	}
	return english.Form(len(keys), "", "Each of ") + english.Some(names, len(names), len(keys))
}

// split returns a control that looks up the form's keys, with each of the given lists split into its words.
func (f *keyForm) split(lists []string) *control {
	var keys []string
	for _, key := range f.Keys {
		if slices.Contains(lists, key) {
			keys = append(keys, keytext.Words(key)...)
		} else {
			keys = append(keys, key)
		}
	}
	return lookingUp("Look up the names separately", f.Kind, keys)
}

// lookingUp returns a control that looks up the keys, or nil if there are none.
func lookingUp(text string, kind *keyKind, keys []string) *control {
	if len(keys) == 0 {
		return nil
	}
	return replacing(text, url.Values{"keyType": {kind.Type.String()}, "keys": {strings.Join(keys, "\n")}, "key": nil})
}
