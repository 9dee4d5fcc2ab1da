package config

import (
	"encoding/json"
	"strings"

	"github.com/coordsvc/coordsvc/internal/text/english"
)

// PackagedFile returns the text of deploy/packages/coordsvc.yaml, the settings file that the Linux packages install. It
// contains every setting of the service with its description, all commented out.
func PackagedFile() string {
	var b strings.Builder
	b.WriteString(packagedHead)
	var groups []string // the YAML parent keys of the previous setting, such as kafka and tls
	for s := range All() {
		path := strings.Split(s.Path, ".")
		b.WriteString("\n")
		if len(groups) == 0 || path[0] != groups[0] {
			b.WriteString("# " + sectionTitle(path[0]) + ".\n")
		}
		groups = OpenGroups(&b, groups, path[:len(path)-1])
		s.writePackaged(&b, strings.Repeat("  ", len(groups)), path[len(path)-1])
	}
	return b.String()
}

// OpenGroups writes the YAML section headers that must precede a setting. The argument "open" lists the sections of the
// previous setting, and "wanted" lists those of the new one. For example, going from [kafka sasl] to [kafka tls] writes
// only "tls:". The result is the list of sections that are now open.
func OpenGroups(b *strings.Builder, open, wanted []string) []string {
	same := 0
	for same < min(len(open), len(wanted)) && open[same] == wanted[same] {
		same++
	}
	for depth := same; depth < len(wanted); depth++ {
		b.WriteString(strings.Repeat("  ", depth) + wanted[depth] + ":\n")
	}
	return wanted
}

func (s *Setting) writePackaged(b *strings.Builder, indent, name string) {
	doc := s.Doc
	if s.Required {
		doc += " You must set it."
	}
	for line := range strings.SplitSeq(english.Wrap(doc, 98-len(indent)), "\n") {
		b.WriteString(indent + "# " + line + "\n")
	}
	value := s.Default
	if value == "" {
		value = s.Example
	}
	switch s.Type() {
	case "text", "list":
		quoted, err := json.Marshal(value) // a JSON string is also a valid YAML string
		if err != nil {
			panic("config: setting " + s.Path + " has a value that is not valid JSON: " + err.Error())
		}
		value = string(quoted)
	}
	b.WriteString(indent + "#" + name + ": " + value + "\n")
}

const packagedHead = `# Settings of the service coordsvc. You only have to set kafka.brokers. The commented values
# are the defaults, or examples if a setting has no default.
#
# Without authentication, only this machine can call the API. To admit other machines, set up
# the section auth, or set the address in the sections grpc and http to 0.0.0.0:PORT.
#
# Every user of this machine can read this file. Put passwords and private keys into files of
# their own (see LoadCredential= in coordsvc.service), and name those files here.
#
# Check the file:  coordsvc config --config /etc/coordsvc/coordsvc.yaml
# Apply it:        systemctl restart coordsvc
`
