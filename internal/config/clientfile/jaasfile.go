package clientfile

import (
	"errors"
	"os"
	"slices"
	"strings"

	"github.com/coordsvc/coordsvc/internal/files/textfile"
)

// This file reads a JAAS file, which has blocks of the form NAME { MODULE; ... };

// clientBlock is the name of the block that Kafka's client uses.
const clientBlock = "KafkaClient"

// ReadJAAS translates the Kerberos login in a JAAS file to coordsvc's settings. It reads the Krb5LoginModule in the
// file's KafkaClient block. The second result lists the mistakes in the file.
func ReadJAAS(content []byte) (*File, []*Error) {
	text, err := decodeText(content)
	if err != nil {
		return nil, []*Error{{Reason: err.Error()}}
	}
	text = textfile.WithLF(text)
	lineAt := func(remaining int) int { return 1 + strings.Count(text[:len(text)-remaining], "\n") }

	s := &jaasScanner{rest: text}
	modules, err := s.clientModules()
	if err != nil {
		return nil, []*Error{{Line: lineAt(len(s.rest)), Reason: err.Error()}}
	}
	if modules == nil {
		return nil, []*Error{{Reason: "has no block " + clientBlock + " { ... }; with a login module"}}
	}

	isKerberos := func(module *login) bool { return hasAnySuffix(module.class, []string{sunModule, ibmModule}) }
	chosen := max(0, slices.IndexFunc(modules, isKerberos))
	module := entry{key: clientBlock, line: lineAt(modules[chosen].remaining)}
	t := &translator{entries: make(map[string]entry), used: make(map[string]bool), activePrefixes: loginPrefixes}
	switch {
	case !isKerberos(modules[chosen]):
		t.fail(module, "the login module %s is not supported in a JAAS file, which is only for Kerberos; put it into %s of kafka.properties-file",
			valueOrStandIn(modules[chosen].class), jaasConfig)
	case slices.ContainsFunc(modules[chosen+1:], isKerberos):
		t.fail(module, "it has more than one Krb5LoginModule; keep one of them")
	default:
		expandProperties(modules[chosen])
		t.addOptions(modules[chosen], module.line)
		t.kerberosModule(module)
		t.serviceName()
		t.set("kafka.sasl.mechanism", "GSSAPI", module)
		t.warnAboutEntries(unsupportedReason)
	}

	for _, message := range slices.Concat(t.mistakes, t.file.Warnings) {
		message.Key = strings.Replace(message.Key, jaasConfig, clientBlock, 1)
	}
	return &t.file, t.mistakes
}

// expandProperties expands the Java system properties that are common in the paths of a JAAS file, such as ${user.home}.
func expandProperties(module *login) {
	home, err := os.UserHomeDir()
	if err != nil {
		return
	}
	properties := strings.NewReplacer("${user.home}", home, "${/}", "/", "${file.separator}", "/")
	for name, value := range module.options {
		module.options[name] = properties.Replace(value)
	}
}

// clientModules reads all blocks, and returns the modules of the block KafkaClient.
func (s *jaasScanner) clientModules() ([]*login, error) {
	var found []*login
	for s.peek() != 0 {
		name, modules, err := s.block()
		if err != nil {
			return nil, err
		}
		if name == clientBlock {
			found = append(found, modules...)
		}
	}
	return found, nil
}

func (s *jaasScanner) block() (name string, modules []*login, err error) {
	end := max(0, strings.IndexAny(s.rest, "{/ \t\n\f"))
	name = strings.Trim(s.rest[:end], `"`)
	s.rest = s.rest[end:]
	if !s.skip('{') {
		return "", nil, errors.New("a block must begin with its name and a brace, as in " + clientBlock + " {, and a comment with //")
	}
	for !s.skip('}') {
		if s.peek() == 0 {
			return "", nil, errors.New("the brace at the end of the block is missing")
		}
		module, err := s.module()
		if err != nil {
			return "", nil, err
		}
		modules = append(modules, module)
	}
	s.skip(';')
	return name, modules, nil
}
