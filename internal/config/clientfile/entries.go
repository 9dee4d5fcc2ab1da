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

// This file has the translator's basic operations: finding an entry, producing a setting, and reporting a mistake.

const jaasConfig = "sasl.jaas.config"

// optionPrefix lets the options of the login module share one map with the file's configs: an option is stored under this
// prefix plus its name. The prefix contains spaces, so it can't collide with the name of a config.
const optionPrefix = jaasConfig + " option "

func option(name string) string { return optionPrefix + name }

// find takes alternative names for one config, and returns the entry for the first name that has a value. It resolves
// placeholders such as ${env:NAME} in the value, and records any mistake or warning about it.
//
// The returned config counts as used, so the user gets no warning that coordsvc ignores it.
func (t *translator) find(names ...string) (entry, bool) {
	i := slices.IndexFunc(names, t.has)
	if i < 0 {
		return entry{}, false
	}

	written := t.entries[names[i]]

	// A file may repeat the same value under an alternative name. Count such a duplicate as used too.
	for _, name := range names {
		t.used[name] = t.used[name] || t.entries[name].value == written.value
	}

	e := written
	if e.badEscape {
		t.fail(e, `it has a \u without four hexadecimal digits; write each backslash twice`)
	}
	if !strings.HasPrefix(e.key, optionPrefix) { // an option was already resolved as part of sasl.jaas.config
		e = t.resolve(e)
	}
	if runsIntoSecret(e) {
		t.fail(e, runsIntoSecretReason)
	}
	if doubt := doubtAbout(e); doubt != "" {
		t.warn(e, "%s", doubt)
	}
	return e, true
}

func (t *translator) has(name string) bool { return t.entries[name].value != "" }

// fail records a mistake in an entry. It keeps only the first mistake of each entry, because later ones often follow
// from it.
func (t *translator) fail(at entry, format string, args ...any) {
	key := cmp.Or(at.variable, at.key)
	if len(t.mistakes) < maxMessages && !slices.ContainsFunc(t.mistakes, func(earlier *Error) bool { return earlier.Key == key }) {
		t.mistakes = append(t.mistakes, &Error{Key: key, Line: at.line, Reason: fmt.Sprintf(format, args...)})
	}
}

// maxMessages limits how many mistakes and how many warnings are kept. A real client file stays far below the limit.
const maxMessages = 100

func (t *translator) warn(at entry, format string, args ...any) {
	if len(t.file.Warnings) < maxMessages {
		t.file.Warnings = append(t.file.Warnings, &Error{Key: cmp.Or(at.variable, at.key), Line: at.line, Reason: fmt.Sprintf(format, args...)})
	}
}

func (t *translator) set(path, value string, from entry) {
	key := strings.TrimPrefix(from.key, jaasConfig+" ")
	t.file.Settings = append(t.file.Settings, Setting{Path: path, Value: value, Key: key, Line: from.line, Variable: from.variable})
}

// setValue copies the value of one property in the Kafka client file to the coordsvc setting with the given
// path. names lists the names under which the property may appear (see [translator.find]). setValue reports
// whether it found the property.
func (t *translator) setValue(path string, names ...string) bool {
	e, ok := t.find(names...)
	if ok {
		t.set(path, e.value, e)
	}
	return ok
}

// setInline is like setValue, but for a secret or certificate that is written in the properties file itself. [File.Text]
// then returns its text.
func (t *translator) setInline(settingPath string, names ...string) bool {
	e, ok := t.find(names...)
	if e.value != "" {
		t.file.texts[settingPath] = e.value

		// A setting like kafka.sasl.password-file expects a path, but this secret is written directly in the properties file.
		// So store the path of the properties file, from which [File.Text] extracts the secret. That way, coordsvc also picks
		// up a new secret when the file changes.
		t.set(settingPath, t.path, e)
	}
	return ok
}

// setLocation is like setValue, but for a config whose value is a file name. A relative name is resolved against the
// working directory, as in Kafka's clients.
func (t *translator) setLocation(path string, names ...string) bool {
	e, ok := t.find(names...)
	if ok {
		t.set(path, absolutePath(e.value), e)
	}
	return ok
}

// absolutePath makes a path absolute, so that errors show where the file was expected. A path that may be a secret,
// pasted by mistake, is returned unchanged. With a directory in front, the secret might escape redaction (see
// redact.Join).
func absolutePath(path string) string {
	if dir, err := os.Getwd(); err == nil && !filepath.IsAbs(path) {
		return redact.Join(dir, path)
	}
	return path
}

// readOptionalFile returns the content of the file that an entry names, and whether it could be read. An unreadable file
// gets only a warning, so that the rest of the properties file still loads. A file that is too large is recorded as a
// mistake.
func (t *translator) readOptionalFile(e entry) ([]byte, bool) {
	path := absolutePath(e.value)
	content, err := reload.Read(path)
	switch {
	case errors.Is(err, reload.ErrTooLarge):
		t.fail(e, "%s %s", redact.Path(path), err)
	case err != nil:
		t.warn(e, "coordsvc ignores it: %s %s", redact.Path(path), err)
	}
	return content, err == nil
}
