package config

import (
	"fmt"
	"slices"
)

// withOldNames returns the table with a row for each old name.
func withOldNames(table []*Setting) []*Setting {
	rows := slices.Clone(table)
	for _, s := range table {
		if s.Formerly != "" {
			rows = append(rows, s.old())
		}
	}
	return rows
}

// old returns the row of the old name, or nil.
func (s *Setting) old() *Setting {
	if s.Formerly == "" {
		return nil
	}
	old := *s
	old.Path, old.Formerly = s.Formerly, ""
	old.Doc = "Renamed: use " + s.Path + "."
	return &old
}

// adopt moves the values of an old name to the new one, with a warning. It refuses both names
// together, because it would have to guess which one counts.
func (l *Loaded) adopt(s *Setting, given map[string][]located) []error {
	old := given[s.Formerly]
	if s.Formerly == "" || old == nil {
		return nil
	}
	last := old[len(old)-1]
	if now := given[s.Path]; now != nil {
		return []error{&Error{Setting: s.Formerly, Origin: last.origin,
			Reason: fmt.Sprintf("is the old name of %s, which is also set (%s): remove the old one", s.Path, now[len(now)-1].origin)}}
	}
	given[s.Path] = old
	l.Warnings = append(l.Warnings, fmt.Sprintf("%s (%s) has been renamed to %s, and the old name will be removed", s.Formerly, last.origin, s.Path))
	return nil
}
