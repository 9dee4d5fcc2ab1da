package config

import (
	"errors"
	"regexp"
	"slices"
	"strings"

	"github.com/goccy/go-yaml/ast"

	"github.com/coordsvc/coordsvc/internal/config/clientfile"
	"github.com/coordsvc/coordsvc/internal/text/redact"
	"github.com/coordsvc/coordsvc/internal/text/spelling"
)

// A user may put a secret in the wrong place: in the value of another setting, or in a setting's name. This file keeps
// such secrets out of error messages.

// withoutSecret returns err, unless err quotes the value and the value may contain a secret. In that case it returns an
// error that doesn't show the value.
func (s *Setting) withoutSecret(err error, value raw) error {
	text := value.text + strings.Join(value.items, ",")
	marks := "=@?#" // these characters suggest a connection string or a URL
	if strings.Contains(s.Limit.Syntax, "=") {
		marks = "@?#"
	}

	const hidden = "; it is not shown, because it may contain a secret"
	marked := redact.Needed(text) || strings.ContainsAny(text, marks)
	switch {
	case !strings.Contains(err.Error(), `"`), !marked && !redact.IsRandom(text) && value.lines == nil:
		return err
	case !marked && value.lines != nil && s.Type() != "list":
		return errors.New(continuesOnNextLine)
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

// mayBeSecret reports whether an unknown YAML key could contain secret text, in which case errors must not show the key. A
// typo can turn a secret into a key. For example, password=SECRET is parsed as one key. In {password: abc,xyz}, the comma
// makes xyz a key without a value.
//
// However, errors should show a simple typo such as dial-timout, so that the user can fix it. Two signs suggest that a key
// is just a typo. One is that it resembles a known setting. The other is that it consists of ordinary words.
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
	if _, null := value.(*ast.NullNode); null {
		// A key without a value may be the end of a password, like xyz in {password: abc,xyz}. So show it only if it both
		// resembles a known setting and consists of ordinary words.
		return !known || !redact.IsName(key)
	}
	return !known && !redact.IsName(key)
}

const keyNotShown = "the line has a key that is not a setting; it is not shown, because it may be a secret: write name: value, and put a secret in single quotes"

// shownVariable returns the name of an unknown environment variable in a form that is safe to show. If the user forgets
// the "=", the name can end in a secret, as in COORDSVC_KAFKA_SASL_PASSWORDx7Qp2Zr9. So the full name is shown only if it
// consists of ordinary words. Otherwise, only the longest known prefix is shown, here COORDSVC_KAFKA_SASL_PASSWORD.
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

// hasKerberosType reports whether the setting names a Kerberos keytab or ticket cache. Such a name may begin with a type,
// such as FILE: or KEYRING:.
func (s *Setting) hasKerberosType() bool { return s.Path == kerberosKeytab || s.Path == kerberosCache }

const continuesOnNextLine = "the value continues on the next line, which is not shown; check the indentation, or put the value in quotes"

// hideSecret keeps a secret out of the output if the user has put it in the wrong place. Call it after assigning the raw
// value v to the setting s. It handles the two mistakes below.
//
// A user may paste a secret where a file path belongs. If no such file exists and the value may be a secret, hideSecret
// overwrites the setting with redacted text that errors can safely show.
//
// A user may put a secret on a line of its own and indent it too far, so that YAML appends it to the unquoted value above.
// hideSecret therefore makes [Loaded.Entries] show the value only up to that line.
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

	if start := s.beforeStrayLine(v.value); start != "" {
		l.shown[s.Path] = start + " " + Redacted
	}
}

// beforeStrayLine returns the part of a value that comes before its first stray line, or "" if no line is stray. A stray
// line is one that YAML has joined to the unquoted value above it. It may be a secret setting that was indented too far by
// mistake. A line that begins a new entry of a list is not stray, because users wrap long lists on purpose.
func (s *Setting) beforeStrayLine(value raw) string {
	separators := ""
	if s.Type() == "list" {
		separators = "," + s.Limit.separators
	}

	for i := 1; i < len(value.lines); i++ {
		above, line := value.lines[i-1], value.lines[i]
		atBreak := above[len(above)-1:] + " " + line[:1] // YAML replaces the line break with a space
		if !strings.ContainsAny(atBreak, separators) {
			return strings.Join(value.lines[:i], "")
		}
	}
	return ""
}
