package clientfile

import (
	"errors"
	"fmt"
	"strings"

	"github.com/coordsvc/coordsvc/internal/files/textfile"
)

// Setting is one of coordsvc's settings.
type Setting struct {
	Path  string // for example kafka.brokers
	Value string
	Key   string // the name in the file, such as ssl.keystore.location or "option keyTab"
	Line  int    // of the file
	// Variable is the name of the environment variable that has the value in place of a line, or "".
	Variable string
}

// File has the settings of a file. Each setting occurs once.
type File struct {
	Settings []Setting
	// Warnings are about settings that coordsvc does not obey, and about likely mistakes.
	Warnings []*Error
	// HasLoginModule is true if the login comes from sasl.jaas.config.
	HasLoginModule bool

	// The passwords of the stores and of the private key.
	TruststorePassword, KeystorePassword, KeyPassword string
	// OAuthTruststorePassword opens the store for the token endpoint.
	OAuthTruststorePassword string

	texts map[string]string // by the path of the setting for the file
	// overridable has the options that the client also reads from the environment, with their values in the file.
	overridable map[string]string
}

// Value returns the value of a setting, or "" if the file does not set it.
func (f *File) Value(path string) string {
	for _, s := range f.Settings {
		if s.Path == path {
			return s.Value
		}
	}
	return ""
}

// Text returns the secret or the certificates in the file itself, for a setting such as
// kafka.sasl.password-file. It returns "" if there are none.
func (f *File) Text(setting string) string { return f.texts[setting] }

// Error is a mistake in the file. It never contains a secret.
type Error struct {
	Key    string // the name of the setting in the file or of its variable, or ""
	Line   int    // 0 if the error concerns the whole file
	Reason string
}

func (e *Error) Error() string {
	text := e.Reason
	if e.Key != "" {
		text = e.Key + ": " + text
	}
	if e.Line > 0 {
		text = fmt.Sprintf("line %d: %s", e.Line, text)
	}
	return text
}

// Read reads the content of the file at path. It returns all mistakes. The variables, from
// File.Variables, override the file.
func Read(path string, content []byte, variables ...Variable) (*File, []*Error) {
	entries, err := parse(content)
	if err != nil {
		return nil, notText(err)
	}
	t := &translator{path: path, entries: entries, variables: variables, used: make(map[string]bool), file: File{texts: make(map[string]string)}}
	if !t.known() {
		return nil, []*Error{{Reason: "has no Kafka client config that coordsvc recognizes, such as bootstrap.servers or security.protocol" + t.guess()}}
	}
	t.translate()
	t.warnAboutUnused()
	return &t.file, t.mistakes
}

// notText returns the mistake for an error of decode.
func notText(err error) []*Error {
	var line *textfile.LineError
	if errors.As(err, &line) {
		return []*Error{{Line: line.Line, Reason: "the line " + line.Reason}}
	}
	return []*Error{{Reason: err.Error()}}
}

// translator turns the entries of a file into settings.
type translator struct {
	path      string
	entries   map[string]entry
	variables []Variable
	used      map[string]bool // by the names of entries
	file      File
	mistakes  []*Error
	referred  referredFiles
	// inEffect has the beginnings of the names that count for the protocol and the mechanism.
	inEffect []string
}

func (t *translator) known() bool {
	for key := range t.entries {
		if keys[key] != 0 {
			return true
		}
	}
	return false
}

// guess names a file of another kind.
func (t *translator) guess() string {
	for key := range t.entries {
		switch {
		case strings.HasPrefix(key, "spring."):
			return "; it is a Spring file, so copy its Kafka properties without the prefix spring.kafka.properties"
		case key == "kafka":
			return "; if it is coordsvc's own settings file, use --config"
		}
	}
	return ""
}

func (t *translator) translate() {
	if e, ok := t.find("bootstrap.servers", "metadata.broker.list"); ok {
		t.give("kafka.brokers", t.brokers(e), e)
	}
	if e := t.entries["client.id"]; runsIntoSecret(e) { // brokers log the id, and the rest of the file works without it
		t.warn(e, "coordsvc ignores it, because "+runsOn)
	} else if e, ok := t.find("client.id"); ok {
		t.give("kafka.client-id", e.value, e)
	}
	protocol, ok := t.find("security.protocol")
	if !ok {
		return // the default is PLAINTEXT
	}
	switch strings.ToUpper(protocol.value) {
	case "PLAINTEXT":
		t.give("kafka.tls.enabled", "false", protocol)
	case "SASL_PLAINTEXT":
		t.give("kafka.tls.enabled", "false", protocol)
		t.sasl(protocol)
	case "SSL":
		t.tls(protocol)
	case "SASL_SSL":
		t.tls(protocol)
		t.sasl(protocol)
	default:
		t.fail(protocol, "%s is not one of PLAINTEXT, SSL, SASL_PLAINTEXT, SASL_SSL", quoted(protocol.value))
	}
}

// defaultPort is the port that librdkafka adds to an address without one.
const defaultPort = ":9092"

// brokers returns the addresses without the protocol before them, which clients ignore.
func (t *translator) brokers(e entry) string {
	var addresses []string
	java := t.java()
	for _, address := range strings.FieldsFunc(e.value, func(r rune) bool { return strings.ContainsRune(", \t\n", r) }) {
		if _, after, found := strings.Cut(address, "://"); found {
			address = after
		}
		if !java && (!strings.Contains(address, ":") || strings.HasSuffix(address, "]")) {
			address += defaultPort
		}
		addresses = append(addresses, address)
	}
	return strings.Join(addresses, ",")
}

// java reports whether the file has a setting that only Java knows.
func (t *translator) java() bool {
	for key := range t.entries {
		if keys[key] == forJava {
			return true
		}
	}
	return false
}
