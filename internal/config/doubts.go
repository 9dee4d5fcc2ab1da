package config

import (
	"strings"

	"github.com/coordsvc/coordsvc/internal/files/reload"
	"github.com/coordsvc/coordsvc/internal/text/redact"
	"github.com/coordsvc/coordsvc/internal/text/spelling"
)

// warnAboutValue adds a warning if the value of a setting looks like a mistake, such as a ${VARIABLE} that was never
// expanded. v is the raw value that has just been assigned to the setting.
func (l *Loaded) warnAboutValue(s *Setting, v located) {
	if l.Cluster != "" && v.origin.Source == SourceFlag { // don't repeat a flag's warning for each named cluster
		return
	}

	value, isText := s.field(&l.Settings).(*string)
	doubt := ""
	switch {
	case v.origin.Source == SourceProperties: // package clientfile has already checked the value
	case s.beforeStrayLine(v.value) != "" && !s.Secret:
		doubt = continuesOnNextLine
	case !isText: // the other checks apply only to text
	case s.isPath():
		doubt = spelling.PathDoubt(*value)
	case !s.Secret && s.Limit.Syntax != "URL" && redact.Needed(*value):
		doubt = "the value seems to contain a secret; check the line breaks, the quotes and the indentation"
	default:
		doubt = spelling.Doubt(*value)
	}
	if doubt == "" && isText && holdsOneSecret(s.Path) && *value != l.Kafka.PropertiesFile {
		doubt = doubtAboutFile(s.Path, *value)
	}

	if doubt != "" {
		l.Warnings = append(l.Warnings, (&Error{Setting: s.Path, Origin: v.origin, Reason: doubt}).Error())
	}
}

// holdsOneSecret reports whether the setting at path names a file that contains a single password or token for the login
// to Kafka.
func holdsOneSecret(path string) bool {
	if path == jaasFile || strings.HasPrefix(path, kerberosGroup) {
		return false
	}
	return strings.HasPrefix(path, "kafka.sasl.") && strings.HasSuffix(path, "-file") && !strings.HasSuffix(path, ".ca-file")
}

// doubtAboutFile returns a warning if the secret in a file looks like a mistake, or "". It ignores a file that can't be
// read, because package brokerauth reports that.
func doubtAboutFile(setting, path string) string {
	content, _ := reload.Read(path)
	secret, _ := SecretIn(setting, content)
	if doubt := spelling.Doubt(secret); doubt != "" {
		return "in " + path + ", " + doubt
	}
	return ""
}
