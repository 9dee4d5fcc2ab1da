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

// A profile holds the values from one or more files in the syntax of krb5.conf. We don't use gokrb5's parser, because
// it rejects or misreads the files that Red Hat and Debian ship.
type profile struct {
	values map[string][]string // keyed by pathOf(section, blocks..., name), in the order of reading

	reading      []fs.FileInfo // the file being read and the files that include it, to detect a cycle
	files, bytes int
}

// These limits bound the work for a broken or hostile krb5.conf. maxFiles limits the total number of files that are read.
// Without that limit, nested includes could make the number of files grow exponentially.
const (
	maxFiles = 200
	maxDepth = 8   // levels of nested braces
	maxName  = 255 // bytes in the name of a section or a block
)

func pathOf(names ...string) string { return strings.Join(names, "\n") }

// first returns the first value of a setting, which is the value that Kerberos uses, or "" if there is none.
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

	// Don't require valid UTF-8. Kerberos doesn't either, so a comment in the file may have any encoding.
	text, err := io.ReadAll(textfile.NewReader(bytes.NewReader(content)))
	if err != nil || bytes.ContainsRune(text, 0) {
		return fail(errors.New("is not a text file; give the path of a krb5.conf"))
	}

	p.reading = append(p.reading, info)
	defer func() { p.reading = p.reading[:len(p.reading)-1] }()
	var at position
	for n, line := range strings.Split(string(text), "\n") {
		if err := p.readLine(&at, strings.TrimSpace(line), filepath.Dir(path)); err != nil {
			return fail(fmt.Errorf("line %d: %w", n+1, err))
		}
	}
	return nil
}

// A position says where the parser is within the sections and blocks of one file.
type position struct {
	open []string // the current section, followed by the names of the open blocks
	last string   // the last name without a value, whose opening brace may be on the next line
}

var directive = regexp.MustCompile(`^(include|includedir|module)\s+([^=\s].*)$`)

// readLine parses one line. Its errors never quote the line, because the user may have named a file with secrets instead
// of a krb5.conf. An error may still show an included path, filtered by [redact.Path].
func (p *profile) readLine(at *position, line, dir string) error {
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

// readBraces opens a block, and parses the rest of the line. Like Java, it accepts a block that closes on the same line.
func (p *profile) readBraces(at *position, name, rest, dir string) error {
	at.open = append(at.open, name)
	inner, closed := strings.CutSuffix(rest, "}")
	if err := p.readLine(at, strings.TrimSpace(inner), dir); err != nil || !closed {
		return err
	}
	return p.readLine(at, "}", dir)
}

// includedName matches the names of the files that MIT Kerberos reads from an includedir.
var includedName = regexp.MustCompile(`^([A-Za-z0-9_-]+|[^.].*\.conf)$`)

// include handles an include or includedir directive, and rejects a module directive. It ignores a missing includedir,
// because people copy Red Hat's krb5.conf into containers that don't have the directory.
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
