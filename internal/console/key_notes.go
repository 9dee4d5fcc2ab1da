package console

import (
	"net/url"
	"slices"

	"github.com/coordsvc/coordsvc/internal/text/english"
	"github.com/coordsvc/coordsvc/internal/text/keytext"
)

// keyNotes returns one notice for each kind of likely mistake in the keys, such as quotes or a list on one line. It takes a
// result for each key, or nil if the lookup has failed.
func keyNotes(keys []string, results []*result) (notes []notice) {
	var kinds []keytext.Warning
	var unconfirmed []string          // the odd keys that are not known to exist, which may be lines of a pasted list
	affected := map[string][]string{} // the keys, by their problem
	for i, key := range keys {
		exists := results != nil && results[i].GetExplanation().GetDescription().GetExists()
		w, ok := keytext.WarningAt(keys, i, exists)
		if !ok {
			continue
		}
		if affected[w.Problem] == nil {
			kinds = append(kinds, w)
		}
		affected[w.Problem] = append(affected[w.Problem], key)
		if !exists {
			unconfirmed = append(unconfirmed, key)
		}
	}

	for _, w := range kinds {
		note := notice{Tone: warn, Lead: subjectFor(affected[w.Problem]) + " " + w.Problem + ".", Text: sentence(w.Advice)}
		switch {
		case w.Problem == keytext.ListProblem:
			note.Text = "coordsvc treats each line as one key."
			note.Control = splitting(keys, unconfirmed)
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

// splitParam names the lines of a submitted form that are lists or parts of one, and must be split into their words.
const splitParam = "split"

// splitting returns a control that splits the lists, or nil if no key would remain.
func splitting(keys, lists []string) *control {
	if splitLists(keys, lists) == nil {
		return nil
	}
	return &control{"Look up the names separately", url.Values{splitParam: lists}.Encode()}
}

// splitLists returns the keys, with the words of each of the given lists in its place.
func splitLists(keys, lists []string) (split []string) {
	lists = slices.Sorted(slices.Values(lists))
	for _, key := range keys {
		if _, isList := slices.BinarySearch(lists, key); isList {
			split = append(split, keytext.Words(key)...)
		} else {
			split = append(split, key)
		}
	}
	return split
}
