package console

import (
	"context"
	"maps"
	"net/url"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/coordsvc/coordsvc/internal/text/keytext"
)

// A pastedList says which lines of the form are a list or parts of one, and how to turn them into names.
type pastedList struct {
	lines map[string]bool
	// unsplit holds the names that keep their separators, such as the group "eu,us" in the line "- eu,us".
	unsplit map[string]bool
}

// The control that splits a list submits it in these parameters.
const splitParam, unsplitParam = "split", "unsplit"

// takeList removes the list from the parameters of a submitted form. Without a list, the result has no lines.
func takeList(params url.Values) *pastedList {
	list := &pastedList{lines: setOf(params[splitParam]), unsplit: setOf(params[unsplitParam])}
	params.Del(splitParam)
	params.Del(unsplitParam)
	return list
}

// split returns the keys, with the list's names in place of its lines.
func (l *pastedList) split(keys []string) (split []string) {
	for len(keys) > 0 {
		// Neighboring lines are read together, because a JSON array may span them.
		n := slices.IndexFunc(keys, func(key string) bool { return !l.lines[key] })
		switch n {
		case 0:
			split = append(split, keys[0])
			keys = keys[1:]
			continue
		case -1:
			n = len(keys)
		}

		for _, line := range keytext.ReadList(keys[:n]) {
			if l.unsplit[line.Unsplit] {
				split = append(split, line.Unsplit)
			} else {
				split = append(split, line.Names...)
			}
		}
		keys = keys[n:]
	}
	return split
}

// findList returns the list among the form's keys, or nil if splitting would change nothing or leave no key.
func (f *keyForm) findList(ctx context.Context, p *page, known existence) *pastedList {
	read := map[string]keytext.ListLine{}
	var unasked []string
	for _, key := range f.Keys {
		if known[key] {
			continue
		}
		line := keytext.ReadLine(key)
		read[key] = line
		if line.Unsplit != "" && !slices.Contains(f.Keys, line.Unsplit) {
			unasked = append(unasked, line.Unsplit)
		}
	}
	known.add(f.lookUpAside(ctx, p, unasked))

	list := &pastedList{lines: map[string]bool{}, unsplit: map[string]bool{}}
	for key, line := range read {
		names := line.Names
		if line.Unsplit != "" && f.isOneName(line.Unsplit, known) {
			names = []string{line.Unsplit}
			list.unsplit[line.Unsplit] = true
		}
		if !slices.Equal(names, []string{key}) {
			list.lines[key] = true
		}
	}

	if len(list.lines) == 0 || list.split(f.Keys) == nil {
		return nil
	}
	return list
}

// isOneName reports whether a text that could be split must stay whole. If Kafka didn't report whether it exists, spaces are
// too weak a sign of a list, as long as the user has put other keys on lines of their own.
func (f *keyForm) isOneName(text string, known existence) bool {
	if exists, isKnown := known[text]; isKnown {
		return exists
	}
	hasOnlySpaces := len(keytext.Warnings([]string{text})) == 0
	return hasOnlySpaces && len(f.Keys) > 1
}

// lookUpAside explains keys that the page doesn't show. It returns nil if that fails.
func (f *keyForm) lookUpAside(ctx context.Context, p *page, keys []string) []*result {
	if len(keys) == 0 {
		return nil
	}
	req := proto.CloneOf(&f.req)
	req.Keys = keys
	resp, _ := p.api.FindCoordinators(ctx, req) // after an error, it stays unknown whether the keys exist
	return resp.GetResults()
}

// existence says whether each key exists. It has no entry for a key if Kafka didn't report that.
type existence map[string]bool

func (e existence) add(results []*result) {
	for _, r := range results {
		if description := r.GetExplanation().GetDescription(); description != nil {
			e[r.GetKey()] = description.GetExists()
		}
	}
}

func setOf(texts []string) map[string]bool {
	set := map[string]bool{}
	for _, text := range texts {
		set[text] = true
	}
	return set
}

func sortedKeys(set map[string]bool) []string { return slices.Sorted(maps.Keys(set)) }
