package config

import (
	"errors"
	"regexp"
	"strings"

	"github.com/goccy/go-yaml/ast"

	"github.com/coordsvc/coordsvc/internal/plainyaml"
	"github.com/coordsvc/coordsvc/internal/redact"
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
	switch {
	case !strings.Contains(err.Error(), `"`), !redact.Needed(text) && !strings.ContainsAny(text, marks):
		return err
	case s.Path != brokersSetting && s.Limit.String() != "":
		return errors.New("the value is not valid (" + s.Type() + ": " + s.Limit.String() + ")" + hidden)
	case s.Path != brokersSetting:
		return errors.New("the value is not a valid " + s.Type() + hidden)
	case strings.Contains(text, "@"):
		return errors.New("a broker has a user name in front of it; write host:port, and set kafka.sasl.username")
	default:
		return errors.New("the value looks like a connection string, and is not shown; write only host:port here, and give the login in kafka.sasl.*")
	}
}

var plainName = regexp.MustCompile(`^[\pL\d_. -]{0,64}$`)

// mayBeSecret reports whether an unknown key may be a secret or a part of one. password=SECRET is
// one key for YAML, and a comma in {password: SEC,RET} begins a key without a value.
func mayBeSecret(parent, key string, value ast.Node) bool {
	if !plainName.MatchString(key) || redact.Needed(key) {
		return true
	}
	_, null := plainyaml.WithoutComment(value).(*ast.NullNode)
	return null && strings.HasPrefix(parent, "kafka")
}

const keyNotShown = "the line has a key that is not a setting; it is not shown, because it may be a secret: write name: value, and put a secret in single quotes"
