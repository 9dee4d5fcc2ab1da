package config

import (
	"errors"
	"regexp"
	"slices"
	"strings"

	"github.com/goccy/go-yaml/ast"

	"github.com/coordsvc/coordsvc/internal/config/clientfile"
	"github.com/coordsvc/coordsvc/internal/files/plainyaml"
	"github.com/coordsvc/coordsvc/internal/text/redact"
	"github.com/coordsvc/coordsvc/internal/text/spelling"
)

// This file keeps secrets out of errors if they stand in the place of another value, or of a key.

// withoutSecret replaces an error that quotes a part of a value, if the value may contain a secret.
func (s *Setting) withoutSecret(err error, value raw) error {
	text := value.text + strings.Join(value.items, ",")
	marks := "=@?#" // as in connection strings and URLs
	if strings.Contains(s.Limit.Syntax, "=") {
		marks = "@?#"
	}
	const hidden = "; it is not shown, because it may contain a secret"
	marked := redact.Needed(text) || strings.ContainsAny(text, marks)
	switch {
	case !strings.Contains(err.Error(), `"`), !marked && !redact.IsRandom(text) && value.firstLine == "":
		return err
	case !marked && value.firstLine != "" && s.Type() != "list":
		return errors.New(goesOn)
	case (s.Path != brokersSetting || !marked) && s.Limit.String() != "":
		return errors.New("the value is not valid (" + s.Type() + ": " + s.Limit.String() + ")" + hidden)
	case s.Path != brokersSetting:
		return errors.New("the value is not a valid " + s.Type() + hidden)
	case strings.Contains(text, "@"):
		return errors.New("a broker address begins with a user name; write host:port, and set kafka.sasl.username")
	default:
		return errors.New("the value looks like a connection string, and is not shown; write only host:port here, and give the login in kafka.sasl.*")
	}
}

var plainName = regexp.MustCompile(`^[\pL\d_. -]*$`)

// mayBeSecret reports whether an unknown key may be a secret or a part of one. password=SECRET is
// one key for YAML, and a comma in {password: SEC,RET} begins a key without a value.
//
// A key with a value must have the form of a name or be close to a known one. Any other key needs both.
func (r *fileReader) mayBeSecret(key string, value ast.Node) bool {
	if len(key) > 64 || !plainName.MatchString(key) || redact.Needed(key) {
		return true
	}
	typed := spelling.NewTyped(key)
	near := func(name string) bool {
		_, ok := typed.Slips(name)
		return ok
	}
	known := near(clustersSection) || slices.ContainsFunc(r.table, func(s *Setting) bool { return slices.ContainsFunc(strings.Split(s.Path, "."), near) })
	if _, null := plainyaml.WithoutComment(value).(*ast.NullNode); null {
		return !known || !redact.IsName(key)
	}
	return !known && !redact.IsName(key)
}

const keyNotShown = "the line has a key that is not a setting; it is not shown, because it may be a secret: write name: value, and put a secret in single quotes"

// shownVariable returns the name of an unknown variable. If the name has lost its "=", it goes on with the value.
func shownVariable(table []*Setting, name string) string {
	if redact.IsName(name) && !strings.Contains(name, " ") {
		return name
	}
	start := EnvPrefix
	for _, s := range table {
		if strings.HasPrefix(name, s.Env()) && len(s.Env()) > len(start) {
			start = s.Env()
		}
	}
	return start + "…"
}

// isPath reports whether the setting names a file.
func (s *Setting) isPath() bool { return strings.HasSuffix(s.Path, "-file") }

// hasKerberosType reports whether the value may begin with a type, such as FILE: or KEYRING:.
func (s *Setting) hasKerberosType() bool { return s.Path == kerberosKeytab || s.Path == kerberosCache }

const goesOn = "the value continues on the next line, which is not shown; check the indentation, or put the value in quotes"

// hideSecret keeps a valid text that may be a secret out of all output. v is the place that has just set it.
//
// A path that redact.Path changes names no file, and neither does the result. So the result can take
// its place, and whoever opens it gets the same error without the secret.
func (l *Loaded) hideSecret(s *Setting, v located) {
	delete(l.shown, s.Path)
	value, isText := s.field(&l.Settings).(*string)
	isFile := isText && s.isPath()
	if isFile && s.hasKerberosType() {
		*value, isFile = clientfile.KerberosPath(*value)
	}
	if isFile {
		*value = redact.Path(*value)
	}
	if isText && v.value.firstLine != "" {
		l.shown[s.Path] = v.value.firstLine + " " + Redacted
	}
}
