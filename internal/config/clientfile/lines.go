package clientfile

import (
	"bytes"
	"maps"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"

	"github.com/coordsvc/coordsvc/internal/files/textfile"
)

// An entry is one config in the file, or one option of the login module.
type entry struct {
	key   string
	line  int
	value string
	// badEscape is true if the value has a malformed \u escape, which Java rejects.
	badEscape bool
	// lostBackslash is true if Java's escape rules dropped a backslash before a letter or a digit. For example, they turn
	// the Windows path C:\kafka into C:kafka.
	lostBackslash bool
	// unquoted is true for a login module option whose value is not in quotes.
	unquoted bool
	// variable names the environment variable that overrides this Strimzi OAuth option (see useVariables). It is "" if the
	// entry comes from the file, even if its value has a placeholder such as ${env:NAME}.
	variable string
}

const blanks = " \t\f"

const whySkipped = "as Kafka's Java client does, because its name has a character that is not ASCII, which may be invisible; " +
	"if the line is a config, type it again in an editor, and if it is a comment, begin it with #"

// parse returns the entries of a properties file by name. If a name is repeated, the last entry wins. It skips the
// entries whose names aren't ASCII, and returns the numbers of those lines, unless they look empty.
//
// parse normally follows Java's rules, which allow escapes and multi-line values. librdkafka has neither, so parse takes
// every value literally if the whole file was written for librdkafka (see isLibrdkafka). In any other file, it still does
// so for sasl.kerberos.keytab, and for the configs that [keys] marks as forLibrdkafka, such as sasl.password.
func parse(content []byte) (entries map[string]entry, skipped []int, err error) {
	text, err := decodeText(content)
	if err != nil {
		return nil, nil, err
	}

	lines := strings.Split(textfile.WithLF(text), "\n")
	librdkafka := isLibrdkafka(lines)

	entries = make(map[string]entry)
	for i := 0; i < len(lines); i++ {
		key, value := cutKey(lines[i])
		if key == "" {
			continue
		}
		if strings.Contains(strings.Trim(key, "\x00"), "\x00") { // the config would be lost as an unknown one
			return nil, nil, &textfile.LineError{Line: i + 1, Reason: "contains a NUL byte, as UTF-16 does; save the file as UTF-8"}
		}
		if !isASCII(key) && strings.ContainsFunc(key+value, isVisible) { // the line may be meant as a config
			skipped = append(skipped, i+1)
		}

		found := entry{key: key, line: i + 1}
		if keys[key] == forLibrdkafka || key == librdkafkaKeytab || librdkafka {
			found.value = strings.TrimSpace(value)
			entries[key] = found
			continue
		}

		var joined strings.Builder
		for continues(value) && i+1 < len(lines) {
			i++
			joined.WriteString(value[:len(value)-1])
			value = strings.TrimLeft(lines[i], blanks)
		}
		value = joined.String() + value
		found.lostBackslash = dropsBackslash(value, "tnrfu")
		value, ok := unescape(value)
		found.value, found.badEscape = strings.TrimSpace(value), !ok // Kafka trims passwords too
		entries[key] = found
	}
	maps.DeleteFunc(entries, func(key string, _ entry) bool { return !isASCII(key) })
	return entries, skipped, nil
}

func isASCII(text string) bool { return utf8.RuneCountInString(text) == len(text) }
func isVisible(r rune) bool    { return unicode.IsPrint(r) && r != ' ' }

// decodeText returns the text of a file. If the file is neither UTF-8 nor UTF-16, it is read as ISO 8859-1, which is
// Java's encoding for properties files.
func decodeText(content []byte) (string, error) {
	text, err := textfile.Decode(content)
	if err == nil {
		return text, nil
	}
	converted, err := charmap.ISO8859_1.NewDecoder().Bytes(bytes.TrimPrefix(content, []byte("\ufeff")))
	if err != nil {
		return "", err
	}
	return textfile.Decode(converted)
}

// isLibrdkafka reports whether the lines come from a librdkafka config file. Such a file has at least one config that only
// librdkafka knows, and no config that only the Java client knows.
func isLibrdkafka(lines []string) bool {
	found := false
	for _, line := range lines {
		key, _ := cutKey(line)
		switch keys[key] {
		case forJava:
			return false
		case forLibrdkafka:
			found = true
		case forBoth:
		}
	}
	return found
}

// cutKey splits a line at its first separator: =, : or a blank. The key is empty if the line is
// a comment.
func cutKey(line string) (key, value string) {
	line = strings.TrimLeft(line, blanks)
	if strings.HasPrefix(line, "#") || strings.HasPrefix(line, "!") {
		return "", ""
	}
	end := strings.IndexAny(line, "=:"+blanks)
	if end < 0 {
		return line, ""
	}
	value = strings.TrimLeft(line[end:], blanks)
	if value != "" && (value[0] == '=' || value[0] == ':') {
		value = strings.TrimLeft(value[1:], blanks)
	}
	return line[:end], value
}

// continues reports whether the value goes on in the next line: it ends in an odd number of
// backslashes.
func continues(value string) bool {
	return (len(value)-len(strings.TrimRight(value, `\`)))%2 == 1
}

// dropsBackslash reports whether Java would silently drop a backslash before a letter or a digit in text, as in C:\kafka.
// escapeChars lists the letters and digits that form a valid escape sequence after a backslash.
func dropsBackslash(text, escapeChars string) bool {
	for i := 0; i+1 < len(text); i++ {
		if text[i] != '\\' {
			continue
		}
		i++
		if c := rune(text[i]); (unicode.IsLetter(c) || unicode.IsDigit(c)) && !strings.ContainsRune(escapeChars, c) {
			return true
		}
	}
	return false
}

// unescape decodes the backslash escapes of a Java properties file. It returns false if a \u escape is malformed.
func unescape(value string) (string, bool) {
	if !strings.Contains(value, `\`) {
		return value, true
	}

	var units []uint16 // the result as UTF-16, because Java writes a character beyond 16 bits as two \u escapes
	for i := 0; i < len(value); {
		r, size := utf8.DecodeRuneInString(value[i:])
		i += size
		if r != '\\' {
			units = utf16.AppendRune(units, r)
			continue
		}
		if i == len(value) {
			break // Java drops a backslash at the end of the file
		}

		r, size = utf8.DecodeRuneInString(value[i:])
		i += size
		switch r {
		case 't':
			r = '\t'
		case 'n':
			r = '\n'
		case 'r':
			r = '\r'
		case 'f':
			r = '\f'
		case 'u':
			const digits = 4
			if len(value) < i+digits {
				return value, false
			}
			unit, err := strconv.ParseUint(value[i:i+digits], 16, 16)
			if err != nil {
				return value, false
			}
			units = append(units, uint16(unit))
			i += digits
			continue
		}
		units = utf16.AppendRune(units, r)
	}

	return string(utf16.Decode(units)), true
}
