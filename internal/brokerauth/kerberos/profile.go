package kerberos

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/coordsvc/coordsvc/internal/files/reload"
	"github.com/coordsvc/coordsvc/internal/files/textfile"
	"github.com/coordsvc/coordsvc/internal/text/redact"
)

// A profile has the values of files in the syntax of krb5.conf. The library's own reader refuses or misreads the files
// of Red Hat and Debian.
type profile struct {
	values map[string][]string // by pathOf, in the order of the files

	reading      []fs.FileInfo // the current file, and those that include it
	files, bytes int
}

// These limits also end includes that multiply.
const (
	maxFiles = 200
	maxDepth = 8   // of braces
	maxName  = 255 // bytes of a section or a block
)

func pathOf(names ...string) string { return strings.Join(names, "\n") }

// first returns the value that counts, or "".
func (p *profile) first(names ...string) string {
	if values := p.values[pathOf(names...)]; values != nil {
		return values[0]
	}
	return ""
}

func (p *profile) read(path string) error {
	fail := func(err error) error { return fmt.Errorf("%s: %w", redact.Path(path), err) }
	content, err := reload.Read(path)
	if err != nil {
		return fail(err)
	}
	info, err := os.Stat(path)
	p.files++
	p.bytes += len(content)
	switch {
	case err != nil:
		return fail(errors.New("was removed while coordsvc read it"))
	case slices.ContainsFunc(p.reading, func(other fs.FileInfo) bool { return os.SameFile(info, other) }):
		return fail(errors.New("includes itself; remove the include or includedir that leads back to it"))
	case p.files > maxFiles:
		return fail(fmt.Errorf("is one of more than %d included files; include fewer", maxFiles))
	case p.bytes > reload.MaxTotalSize:
		return fail(reload.ErrTooMuch)
	}
	// Kerberos takes the bytes as they are, so a comment may have any encoding.
	text, err := io.ReadAll(textfile.NewReader(bytes.NewReader(content)))
	if err != nil || bytes.ContainsRune(text, 0) {
		return fail(errors.New("is not a text file; give the path of a krb5.conf"))
	}
	p.reading = append(p.reading, info)
	defer func() { p.reading = p.reading[:len(p.reading)-1] }()
	var at place
	for n, line := range strings.Split(string(text), "\n") {
		if err := p.readLine(&at, strings.TrimSpace(line), filepath.Dir(path)); err != nil {
			return fail(fmt.Errorf("line %d: %w", n+1, err))
		}
	}
	return nil
}

// A place is a position in one file.
type place struct {
	open []string // the section, and the names before the open braces
	last string   // a name without a value, whose brace may follow in the next line
}

var directive = regexp.MustCompile(`^(include|includedir|module)\s+([^=\s].*)$`)

// readLine never quotes the line, because the file may be one with secrets.
func (p *profile) readLine(at *place, line, dir string) error {
	if found := directive.FindStringSubmatch(line); found != nil {
		return p.include(found[1], found[2], dir)
	}
	name, value, isRelation := strings.Cut(line, "=")
	name = strings.TrimRight(name, " \t*")
	value = strings.TrimSpace(value)
	switch {
	case line == "", line[0] == '#', line[0] == ';':
	case line[0] == '[' && strings.Contains(line, "]"):
		section, _, _ := strings.Cut(line[1:], "]")
		at.open = []string{strings.ToLower(strings.TrimSpace(section))}
	case at.open == nil: // Kerberos ignores the text before the first section
	case line[0] == '}' && len(at.open) > 1:
		at.open = at.open[:len(at.open)-1]
	case len(at.open[len(at.open)-1]) > maxName:
		return fmt.Errorf("is in a section or block whose name has more than %d bytes; correct that name", maxName)
	case len(at.open) > maxDepth:
		return errors.New("too many braces are open; close each { with a } on its own line")
	case line[0] == '{' && at.last != "":
		at.open = append(at.open, at.last)
	case !isRelation:
		return errors.New("is neither a [section] nor NAME = VALUE; correct it, or begin it with #")
	case value == "":
		at.last = name
	case value[0] == '{':
		return p.readBraces(at, name, strings.TrimSpace(value[1:]), dir)
	default:
		path := pathOf(append(slices.Clip(at.open), name)...)
		p.values[path] = append(p.values[path], strings.Trim(value, `"`))
	}
	return nil
}

// readBraces also takes a block in one line, as Java does.
func (p *profile) readBraces(at *place, name, rest, dir string) error {
	at.open = append(at.open, name)
	inner, closed := strings.CutSuffix(rest, "}")
	if err := p.readLine(at, strings.TrimSpace(inner), dir); err != nil || !closed {
		return err
	}
	return p.readLine(at, "}", dir)
}

// includedName matches the files of a directory that MIT Kerberos reads.
var includedName = regexp.MustCompile(`^([A-Za-z0-9_-]+|[^.].*\.conf)$`)

// include skips a missing directory, because people copy Red Hat's file into containers that lack it.
func (p *profile) include(kind, path, dir string) error {
	if !filepath.IsAbs(path) {
		path = filepath.Join(dir, path)
	}
	switch kind {
	case "include":
		return p.read(path)
	case "module":
		return errors.New("coordsvc cannot load a module; give a krb5.conf that has the settings themselves")
	}
	entries, err := os.ReadDir(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("cannot read the directory %s; check that it is one, and its permissions", redact.Path(path))
	}
	for _, entry := range entries {
		file := filepath.Join(path, entry.Name())
		if info, err := os.Stat(file); err != nil || info.IsDir() || !includedName.MatchString(entry.Name()) {
			continue
		}
		if err := p.read(file); err != nil {
			return err
		}
	}
	return nil
}
