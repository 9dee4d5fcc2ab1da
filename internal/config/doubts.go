package config

import (
	"strings"

	"github.com/coordsvc/coordsvc/internal/files/reload"
	"github.com/coordsvc/coordsvc/internal/files/textfile"
	"github.com/coordsvc/coordsvc/internal/text/redact"
	"github.com/coordsvc/coordsvc/internal/text/spelling"
)

// warnAboutValue warns if the text in force looks like a mistake, such as a variable that nobody
// replaced. v is the place that sets it.
func (l *Loaded) warnAboutValue(s *Setting, v located) {
	value, isText := s.field(&l.Settings).(*string)
	if !isText || l.Cluster != "" && v.origin.Source == SourceFlag { // the section kafka has the flag too
		return
	}
	doubt := ""
	switch {
	case v.origin.Source == SourceProperties: // package clientfile has looked at it
	case v.value.firstLine != "" && !s.Secret:
		doubt = goesOn
	case s.isPath():
		doubt = spelling.PathDoubt(*value)
	case !s.Secret && s.Limit.Syntax != "URL" && redact.Needed(*value):
		doubt = "the value seems to contain a secret; check the line breaks, the quotes and the indentation"
	default:
		doubt = spelling.Doubt(*value)
	}
	if doubt == "" && holdsOneSecret(s.Path) && *value != l.Kafka.PropertiesFile {
		doubt = doubtAboutFile(*value)
	}
	if doubt != "" {
		l.Warnings = append(l.Warnings, (&Error{Setting: s.Path, Origin: v.origin, Reason: doubt}).Error())
	}
}

// holdsOneSecret reports whether a setting names a file with a password or a token for Kafka.
func holdsOneSecret(path string) bool {
	if path == jaasFile || strings.HasPrefix(path, kerberosGroup) {
		return false
	}
	return strings.HasPrefix(path, "kafka.sasl.") && strings.HasSuffix(path, "-file") && !strings.HasSuffix(path, ".ca-file")
}

// doubtAboutFile looks at the secret in a file. Package brokerauth reports if it cannot be read.
func doubtAboutFile(path string) string {
	content, _ := reload.Read(path)
	secret, _ := textfile.Secret(content)
	if doubt := spelling.Doubt(secret); doubt != "" {
		return "in " + path + ", " + doubt
	}
	return ""
}
