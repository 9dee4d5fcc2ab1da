package config

import (
	"fmt"
	"slices"
)

// withOldNames returns a copy of the table with an extra row for the old name of each renamed setting.
func withOldNames(table []*Setting) []*Setting {
	rows := slices.Clone(table)
	for _, s := range table {
		if s.Formerly != "" {
			rows = append(rows, s.old())
		}
	}
	return rows
}

// old returns a copy of the setting under its former name, or nil if the setting was never renamed.
func (s *Setting) old() *Setting {
	if s.Formerly == "" {
		return nil
	}
	old := *s
	old.Path, old.Formerly = s.Formerly, ""
	old.Doc = "Renamed: use " + s.Path + "."
	return &old
}

// adoptOldName accepts a renamed setting under its old name: it copies the values to the current name, and adds a warning.
// It returns an error if the user set both names, because coordsvc would have to guess which value is meant.
func (l *Loaded) adoptOldName(s *Setting, given map[string][]located) []error {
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
