package main

import (
	"fmt"
	"io"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/coordsvc/coordsvc/internal/config"
)

type manCmd struct{}

// Help returns the text that kong shows under the usage.
func (manCmd) Help() string {
	return `The deb and rpm packages install the man page. It describes every command and every setting.

Examples:

    coordsvc man > coordsvc.1 && man ./coordsvc.1`
}

// Run prints the manual page.
func (*manCmd) Run(inv *invocation) error {
	_, err := io.WriteString(inv.out, manPage(inv.app))
	return err
}

// manPage returns the manual page coordsvc(1) in the format of man(7). The page has no date, so that the same commit
// always produces the same page.
func manPage(app *kong.Application) string {
	var m man
	m.macro("TH", "COORDSVC", "1", "", "coordsvc "+thisBuild().Version, "")
	m.line(".ad l") // left-align, because justifying lines with long variable names leaves wide gaps
	m.macro("SH", "NAME")
	m.text(`coordsvc - find the Kafka broker that coordinates a group, a transactional id or a share partition`)

	m.macro("SH", "SYNOPSIS")
	for _, command := range app.Children {
		m.macro("SY", "coordsvc "+command.Name)
		m.text(synopsis(command))
		m.line(".YS")
	}

	m.macro("SH", "DESCRIPTION")
	m.help(description + "\n\n" + generalHelp)

	m.macro("SH", "COMMANDS")
	for _, command := range app.Children {
		m.command(command)
	}

	m.macro("SH", "SETTINGS")
	m.text(`You can set each setting as a flag, in the environment or in the YAML file. A flag overrides the environment, the environment overrides the file, and the file overrides the default.`)
	for _, section := range config.Sections {
		m.macro("SS", section.Title+" ("+section.Name+")")
		for s := range config.All() {
			if s.Section() == section.Name {
				m.setting(s)
			}
		}
	}

	m.macro("SH", "ENVIRONMENT")
	m.item(config.ConfigEnv)
	m.text("Settings file, if there is no --config.")
	m.item("COORDSVC_SERVER, COORDSVC_TOKEN, COORDSVC_CLUSTER")
	m.text("The service that commands connect to, its token, and the Kafka cluster to use.")
	m.item("GOMEMLIMIT")
	m.text("Heap limit. In a container, the default is 90% of the container's memory, but leaves at least 32 MiB.")

	m.macro("SH", "FILES")
	m.item("~/.config/coordsvc/config.yaml")
	m.text("Your personal settings for the commands.")
	m.item("/etc/coordsvc/coordsvc.yaml")
	m.text("Settings of the service in the deb and rpm packages.")

	return m.String()
}

// man is a builder for a manual page in the format of man(7).
type man struct{ strings.Builder }

func (m *man) line(line string) { m.WriteString(line + "\n") }

// macro writes a line that calls a man(7) macro, such as .SH, with quoted arguments.
func (m *man) macro(name string, args ...string) {
	m.WriteString("." + name)
	for _, arg := range args {
		m.WriteString(` "` + strings.ReplaceAll(roff(arg), `"`, `\(dq`) + `"`)
	}
	m.WriteString("\n")
}

// text writes the text of a paragraph.
func (m *man) text(text string) {
	if text = roff(text); text != "" {
		m.line(text)
	}
}

// item begins an indented paragraph that is labeled with name.
func (m *man) item(name string) {
	m.line(".TP")
	m.macro("B", name)
}

// help writes the paragraphs of a help text. A paragraph that begins with four spaces is formatted as an example.
func (m *man) help(text string) {
	for i, paragraph := range strings.Split(text, "\n\n") {
		if i > 0 {
			m.line(".PP")
		}
		if !strings.HasPrefix(paragraph, "    ") {
			m.text(paragraph)
			continue
		}
		m.line(".EX")
		for line := range strings.SplitSeq(paragraph, "\n") {
			m.text(line)
		}
		m.line(".EE")
	}
}

func (m *man) command(command *kong.Node) {
	m.macro("SS", "coordsvc "+command.Name)
	m.help(command.Help)
	if command.Detail != "" {
		m.line(".PP")
		m.help(command.Detail)
	}

	var sections []string
	for _, flag := range command.Flags {
		if flag.Hidden {
			continue
		}
		if flag.Group != nil { // the flag of a setting, which the SETTINGS section describes
			if title := strings.TrimSuffix(flag.Group.Title, ":"); len(sections) == 0 || sections[len(sections)-1] != title {
				sections = append(sections, title)
			}
			continue
		}
		m.item(flagUsage(flag))
		m.text(flag.Help)
	}

	if sections != nil {
		m.line(".PP")
		m.text("Flags for settings: " + strings.Join(sections, "; ") + ".")
	}
}

func (m *man) setting(s *config.Setting) {
	m.item("--" + s.Flag())
	m.text(s.Doc)
	m.line(".br")
	about := s.Env() + ", " + s.Path + ". Type: " + s.Type()
	if limit := s.Limit.String(); limit != "" {
		about += " (" + limit + ")"
	}
	switch {
	case s.Required:
		about += ". You must set it."
	case s.Default == "":
		about += ". No default."
	default:
		about += ". Default: " + s.Default
	}
	m.text(about)
}

func synopsis(command *kong.Node) string {
	words := []string{"[flags]"}
	for _, argument := range command.Positional {
		words = append(words, argument.Summary())
	}
	return strings.Join(words, " ")
}

func flagUsage(flag *kong.Flag) string {
	usage := "--" + flag.Name
	if flag.Short != 0 {
		usage = fmt.Sprintf("-%c, %s", flag.Short, usage)
	}
	if !flag.IsBool() {
		usage += "=" + flag.PlaceHolder
	}
	return usage
}

// roff escapes the characters that have a meaning in roff.
func roff(text string) string {
	text = strings.NewReplacer(`\`, `\e`, "-", `\-`, "'", `\(aq`, "`", `\(ga`, "~", `\(ti`, "^", `\(ha`).Replace(text)
	if strings.HasPrefix(text, ".") {
		text = `\&` + text
	}
	return text
}
