package clientfile

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/coordsvc/coordsvc/internal/files/reload"
	"github.com/coordsvc/coordsvc/internal/text/redact"
)

// This file has the translator's steps: it finds an entry, gives a setting, or reports a mistake.

const jaasConfig = "sasl.jaas.config"

// optionPrefix begins the names under which the options of the login module are entries. No name in
// a file has a blank.
const optionPrefix = jaasConfig + " option "

func option(name string) string { return optionPrefix + name }

// find returns the first of the entries that has a value, and marks it as used. Later entries count
// as used only if they have the same value.
func (t *translator) find(names ...string) (entry, bool) {
	i := slices.IndexFunc(names, t.has)
	if i < 0 {
		return entry{}, false
	}
	written := t.entries[names[i]]
	for _, name := range names {
		t.used[name] = t.used[name] || t.entries[name].value == written.value
	}
	e := written
	if e.invalid {
		t.fail(e, `it has a \u without four hexadecimal digits; write each backslash twice`)
	}
	if !strings.HasPrefix(e.key, optionPrefix) { // the login is resolved as a whole
		e = t.resolve(e)
	}
	if runsIntoSecret(e) {
		t.fail(e, runsOn)
	}
	if doubt := doubtAbout(e); doubt != "" {
		t.warn(e, "%s", doubt)
	}
	return e, true
}

func (t *translator) has(name string) bool { return t.entries[name].value != "" }

// fail reports the first mistake of an entry. Later ones often follow from it.
func (t *translator) fail(at entry, format string, args ...any) {
	key := cmp.Or(at.variable, at.key)
	if len(t.mistakes) < maxMessages && !slices.ContainsFunc(t.mistakes, func(earlier *Error) bool { return earlier.Key == key }) {
		t.mistakes = append(t.mistakes, &Error{Key: key, Line: at.line, Reason: fmt.Sprintf(format, args...)})
	}
}

// maxMessages is more than the clients have settings for TLS and for one login.
const maxMessages = 100

func (t *translator) warn(at entry, format string, args ...any) {
	if len(t.file.Warnings) < maxMessages {
		t.file.Warnings = append(t.file.Warnings, &Error{Key: cmp.Or(at.variable, at.key), Line: at.line, Reason: fmt.Sprintf(format, args...)})
	}
}

func (t *translator) give(path, value string, from entry) {
	key := strings.TrimPrefix(from.key, jaasConfig+" ")
	t.file.Settings = append(t.file.Settings, Setting{Path: path, Value: value, Key: key, Line: from.line, Variable: from.variable})
}

// The next three functions give a setting the first of the named entries, and report whether there is one.

func (t *translator) value(path string, names ...string) bool {
	e, ok := t.find(names...)
	if ok {
		t.give(path, e.value, e)
	}
	return ok
}

// text is for a secret or a certificate in the file itself. path is that of the setting for its file.
func (t *translator) text(path string, names ...string) bool {
	e, ok := t.find(names...)
	if e.value != "" {
		t.file.texts[path] = e.value
		t.give(path, t.path, e)
	}
	return ok
}

// location is for the path of a file. It begins at the working directory, as with Kafka's clients.
func (t *translator) location(path string, names ...string) bool {
	e, ok := t.find(names...)
	if ok {
		t.give(path, absolute(e.value), e)
	}
	return ok
}

// absolute returns the absolute path, so that errors show where the file was expected.
func absolute(path string) string {
	if dir, err := os.Getwd(); err == nil && !filepath.IsAbs(path) {
		return redact.Join(dir, path)
	}
	return path
}

// usable returns the content of the file that an entry names. Earlier releases ignored these
// entries, and their files must keep loading. So a missing file gets only a warning.
func (t *translator) usable(e entry) ([]byte, bool) {
	path := absolute(e.value)
	content, err := reload.Read(path)
	switch {
	case errors.Is(err, reload.ErrTooLarge):
		t.fail(e, "%s %s", redact.Path(path), err)
	case err != nil:
		t.warn(e, "coordsvc ignores it: %s %s", redact.Path(path), err)
	}
	return content, err == nil
}
