package clientfile

import (
	"errors"
	"regexp"
	"strings"
)

// login is a parsed JAAS login module, such as the value of sasl.jaas.config: a Java class and its options.
type login struct {
	class   string
	options map[string]string
	written map[string]string // the values of the options with their quotes and escapes
	// remaining records where this login module starts, as a number of bytes before the end of the JAAS text. ReadJAAS turns
	// that position into a line number for messages.
	remaining int
}

var className = regexp.MustCompile(`^[A-Za-z_$][\w$]*(\.[A-Za-z_$][\w$]*)+$`)

// parseJAAS parses the value of sasl.jaas.config, which has the form "CLASS FLAG name=value ... ;". Its errors never
// quote the text, which contains the password.
//
// Kafka truncates or rejects an unquoted value that contains anything but letters, digits, "-", "_", "$" and ".".
// parseJAAS is more lenient, and reads the whole value.
func parseJAAS(text string) (*login, error) {
	s := &jaasScanner{rest: text}
	if strings.HasPrefix(strings.TrimSpace(text), `"`) || strings.HasPrefix(strings.TrimSpace(text), "'") {
		return nil, errors.New("remove the quotes around the whole value")
	}
	found, err := s.module()
	if err == nil && s.peek() != 0 {
		return nil, errors.New("there is text after the semicolon; put a value that contains a semicolon in quotes, and give only one login module")
	}
	return found, err
}

// module reads one login module with its semicolon.
func (s *jaasScanner) module() (*login, error) {
	s.peek()
	remaining := len(s.rest)
	class, err := s.word()
	switch {
	case err != nil:
		return nil, err
	case s.peek() == '{' || strings.HasSuffix(class, "{"):
		return nil, errors.New("give only the login module, without the name and the braces around it")
	}

	flag, err := s.word()
	if err != nil {
		return nil, err
	}
	switch strings.ToLower(flag) {
	case "required", "requisite", "sufficient", "optional":
	default:
		return nil, errors.New(`the word "required" is missing after the login module`)
	}
	if !className.MatchString(class) { // the error doesn't quote the class, which may be a misplaced password
		return nil, errors.New("it does not begin with the class of a login module")
	}

	found := &login{class: class, options: make(map[string]string), written: make(map[string]string), remaining: remaining}
	for {
		switch s.peek() {
		case ';':
			s.rest = s.rest[1:]
			return found, nil
		case 0, '}':
			return nil, errors.New("the final semicolon is missing")
		case ',':
			return nil, errors.New("separate the options with spaces, not with commas")
		}
		name, value, err := s.option()
		if err != nil {
			return nil, err
		}
		found.options[name], found.written[name] = value, s.written
	}
}

// jaasScanner reads the text of a JAAS configuration from left to right.
type jaasScanner struct {
	rest    string
	written string // the value of the last option, with its quotes and escapes
}

// peek skips whitespace and comments, and returns the next byte, or 0 at the end.
func (s *jaasScanner) peek() byte {
	for {
		s.rest = strings.TrimLeft(s.rest, " \t\r\n\f")
		switch {
		case strings.HasPrefix(s.rest, "//"):
			_, s.rest, _ = strings.Cut(s.rest, "\n")
		case strings.HasPrefix(s.rest, "/*"):
			_, s.rest, _ = strings.Cut(s.rest[2:], "*/")
		case s.rest == "":
			return 0
		default:
			return s.rest[0]
		}
	}
}

// skip consumes the next byte if it is c, and reports whether it was.
func (s *jaasScanner) skip(c byte) bool {
	if s.peek() != c {
		return false
	}
	s.rest = s.rest[1:]
	return true
}

// word returns the text up to the next blank or semicolon, or the text in quotes.
func (s *jaasScanner) word() (string, error) {
	if c := s.peek(); c == '"' || c == '\'' {
		return s.quoted(c)
	}
	end := strings.IndexAny(s.rest, "; \t\r\n\f")
	if end < 0 {
		end = len(s.rest)
	}
	word := s.rest[:end]
	s.rest = s.rest[end:]
	return word, nil
}

func (s *jaasScanner) option() (name, value string, err error) {
	end := strings.IndexAny(s.rest, "=; \t\r\n\f\"'")
	if end <= 0 {
		return "", "", errors.New("an option is not name=value; put a value that contains spaces or quotes in quotes")
	}
	name, s.rest = s.rest[:end], s.rest[end:]
	if s.peek() != '=' {
		return "", "", errors.New("an option is not name=value; put a value that contains spaces in quotes")
	}
	s.rest = s.rest[1:]
	s.peek()
	before := s.rest
	value, err = s.word()
	s.written = before[:len(before)-len(s.rest)]
	return name, value, err
}

// escapes maps the letter after a backslash to the control character that it stands for. Any other character after a
// backslash stands for itself, unless it begins an octal escape.
var escapes = map[byte]byte{'a': 7, 'b': '\b', 'f': '\f', 'n': '\n', 'r': '\r', 't': '\t', 'v': 11}

// quoted reads a quoted string. It decodes backslash escapes as Java's StreamTokenizer does.
func (s *jaasScanner) quoted(quote byte) (string, error) {
	var text strings.Builder
	for i := 1; i < len(s.rest); i++ {
		c := s.rest[i]
		switch {
		case c == quote:
			s.rest = s.rest[i+1:]
			return text.String(), nil
		case c == '\n' || c == '\r':
			return "", errors.New("the quotes are not closed on the same line")
		case c != '\\' || i+1 == len(s.rest):
			text.WriteByte(c)
			continue
		}

		i++
		c = s.rest[i]
		if c >= '0' && c <= '7' {
			code, length := octal(s.rest[i:])
			text.WriteRune(code)
			i += length - 1
			continue
		}
		if escaped, ok := escapes[c]; ok {
			c = escaped
		}
		text.WriteByte(c)
	}
	return "", errors.New("the quotes are not closed")
}

// octal decodes an octal escape of up to three digits, at most \377. It returns the character and the number of digits
// used.
func octal(digits string) (code rune, length int) {
	most := 2
	if digits[0] <= '3' {
		most = 3
	}
	for length < min(most, len(digits)) && digits[length] >= '0' && digits[length] <= '7' {
		code = code*8 + rune(digits[length]-'0')
		length++
	}
	return code, length
}
