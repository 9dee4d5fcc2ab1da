package config

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/coordsvc/coordsvc/internal/text/spelling"
)

// Limit describes and checks the allowed values of a setting. The generated documentation shows the limit too. The JSON
// schema includes OneOf and the range of an integer or a number, but not the range of a duration or a size.
type Limit struct {
	// Min and Max are inclusive bounds, in the same syntax as the setting's value, such as "10ms". "" means no bound.
	Min, Max string
	// OneOf lists the allowed values; nil allows all.
	OneOf []string
	// Syntax describes the form of the value, for example host:port.
	Syntax string

	// synonyms maps each synonym, in lower case, to the value in OneOf that it stands for.
	synonyms map[string]string
	// separators holds extra characters that split a list setting. With ";", both the string "a;b" and the YAML list ["a;b"]
	// give two entries. A setting that is given as one string, not as a YAML list, is also split at commas and line breaks.
	separators string
	// spell normalizes a value before it is checked. It applies only if OneOf is nil, and defaults to spelling.Plain.
	spell func(text string) string
	// check refuses a value that is not allowed.
	check func(value any) error
}

// spelled normalizes a text value or a list entry. For example, it turns scram_sha_512 into SCRAM-SHA-512.
func (l Limit) spelled(text string) string {
	switch word, ok := l.synonyms[strings.ToLower(spelling.Plain(text))]; {
	case ok:
		return word
	case l.OneOf != nil:
		return spelling.Choose(text, l.OneOf)
	case l.spell != nil:
		return l.spell(text)
	default:
		return spelling.Plain(text)
	}
}

// String describes the limit for people. It returns "" if OneOf, Min, Max and Syntax are all unset.
func (l Limit) String() string {
	switch {
	case l.OneOf != nil:
		return strings.Join(l.OneOf, ", ")
	case l.Min != "" || l.Max != "":
		return l.Min + " to " + l.Max
	default:
		return l.Syntax
	}
}

// between accepts the values from low to high. The format function spells a value as users write it.
func between[T cmp.Ordered](low, high T, format func(T) string) Limit {
	return Limit{
		Min: format(low), Max: format(high),
		check: func(value any) error {
			if given := value.(T); given < low || given > high {
				return fmt.Errorf("%s is out of range; give %s to %s", format(given), format(low), format(high))
			}
			return nil
		},
	}
}

func intRange(low, high int) Limit { return between(low, high, strconv.Itoa) }

func durationRange(low, high time.Duration) Limit { return between(low, high, formatDuration) }

func sizeRange(low, high Size) Limit { return between(low, high, Size.String) }

// fraction allows a number from 0 to 1.
func fraction() Limit {
	return Limit{
		Min: "0", Max: "1",
		check: func(value any) error {
			if x := value.(float64); x < 0 || x > 1 {
				return fmt.Errorf("%v is out of range; give 0 to 1, where 0.1 is a tenth", x)
			}
			return nil
		},
	}
}

// collectorURL allows an empty value, or the URL of an OpenTelemetry collector. It rejects credentials in the URL,
// because the URL appears in logs.
func collectorURL() Limit {
	return Limit{
		Syntax: "http(s)://host:port",
		check: func(value any) error {
			u, err := url.Parse(value.(string))
			switch {
			case value == "":
				return nil
			case holdsUser(value.(string)):
				return errors.New("the URL contains a user or a password, which would be visible in output; give credentials in OTEL_EXPORTER_OTLP_HEADERS")
			case err != nil || (u.Scheme != "http" && u.Scheme != "https") || u.Hostname() == "":
				return errors.New("the value is not a URL that begins with http:// or https:// and a host, for example http://otel-collector.example:4318")
			case u.RawQuery != "" || u.Fragment != "":
				return errors.New("the URL has a query or a fragment; give only scheme, host, port and an optional path")
			}
			return nil
		},
	}
}

// oneOf allows only the given values. Letter case, dashes and underscores don't matter.
func oneOf(values ...string) Limit {
	return Limit{
		OneOf: values,
		check: func(value any) error {
			if text := value.(string); !slices.Contains(values, text) {
				return fmt.Errorf("%q is not one of %s%s", text, strings.Join(values, ", "), didYouMean(text, values))
			}
			return nil
		},
	}
}

// withSynonyms returns a copy of the limit that also accepts the given synonyms. Each key of the map is a synonym in
// lower case, and its value is the allowed value that the synonym stands for.
func (l Limit) withSynonyms(synonyms map[string]string) Limit {
	l.synonyms = synonyms
	return l
}

// asWritten is the Limit.spell function for free text, such as a name. It keeps quotes and spaces, which are part of the
// value.
func asWritten(text string) string { return text }

// anyText allows every text.
func anyText() Limit { return Limit{spell: asWritten} }

// printable allows 1 to maxBytes bytes of printable text, which brokers can safely write to their logs.
func printable(maxBytes int) Limit {
	return Limit{
		spell:  asWritten,
		Syntax: fmt.Sprintf("1 to %d bytes, printable", maxBytes),
		check: func(value any) error {
			text := value.(string)
			switch {
			case text == "":
				return errors.New("the value is empty")
			case len(text) > maxBytes:
				return fmt.Errorf("the value has %d bytes; at most %d are allowed", len(text), maxBytes)
			case strings.ContainsFunc(text, func(r rune) bool { return r == unicode.ReplacementChar || !unicode.IsPrint(r) }):
				return fmt.Errorf("%q contains a non-printable character", text)
			}
			return nil
		},
	}
}

// oneLine rejects text that contains a control character, because such a character could break a SASL message.
func oneLine() Limit {
	return Limit{spell: asWritten, check: func(value any) error {
		if strings.ContainsFunc(value.(string), unicode.IsControl) {
			return errors.New("the value contains a control character")
		}
		return nil
	}}
}

// holdsUser reports whether a URL may contain a user name or a password. It also works for an invalid URL. If the result
// is true, never print the URL.
func holdsUser(text string) bool {
	u, err := url.Parse(text)
	if err != nil || u.Host == "" {
		return strings.Contains(text, "@")
	}
	return u.User != nil
}

// withoutUser rejects a URL that contains a user name or a password. Package auth validates the rest of the URL.
func withoutUser() Limit {
	return Limit{
		Syntax: "URL",
		check: func(value any) error {
			if holdsUser(value.(string)) {
				return errors.New("the URL contains a user or a password, which would be visible in output")
			}
			return nil
		},
	}
}

// httpURL allows http:// and https:// URLs. It rejects credentials in the URL, because the URL appears in logs.
func httpURL() Limit {
	return Limit{
		Syntax: "URL",
		check: func(value any) error {
			text := value.(string)
			u, err := url.Parse(text)
			switch {
			case holdsUser(text):
				return errors.New("the URL contains a user or a password; put them in their own settings")
			case err != nil || u.Scheme != "https" && u.Scheme != "http" || u.Host == "" || u.Fragment != "":
				return fmt.Errorf("%q is not a URL that begins with https:// or http:// and has a host", text)
			}
			return nil
		},
	}
}

// saslExtensions allows a list of name=value pairs with the syntax of RFC 7628, section 3.1. It rejects the name "auth",
// which is reserved for the token.
func saslExtensions() Limit {
	return Limit{
		Syntax: "name=value, ...",
		check: func(value any) error {
			seen := map[string]bool{}
			for _, item := range value.([]string) {
				name, text, found := strings.Cut(item, "=")
				letters := strings.Trim(strings.ToLower(name), "abcdefghijklmnopqrstuvwxyz") == ""

				switch {
				case !found || text == "":
					return fmt.Errorf("%q is not name=value", item)
				case !letters || name == "" || name == "auth":
					return fmt.Errorf("%q cannot be the name of an extension: a name may contain only letters, and auth is reserved", name)
				case strings.ContainsFunc(text, func(r rune) bool { return r > '~' || r < ' ' }):
					return fmt.Errorf("the value of the extension %s has a character that is not printable ASCII", name)
				case seen[name]:
					return fmt.Errorf("the extension %s is given twice", name)
				}
				seen[name] = true
			}
			return nil
		},
	}
}

// listenAddress allows host:port. It also allows a bare port, and Java's *:8080 for all addresses.
func listenAddress() Limit {
	return Limit{
		Syntax: "host:port",
		spell: func(text string) string {
			address := spelling.Plain(text)
			if isPort(address) {
				return ":" + address
			}
			return strings.Replace(address, "*:", "0.0.0.0:", 1)
		},
		check: func(value any) error {
			return checkListenAddress(value.(string))
		},
	}
}

func brokerAddresses() Limit {
	return Limit{
		Syntax:     "host:port, ...",
		separators: " \t\r\n,;",
		spell:      func(text string) string { return strings.TrimSuffix(spelling.Plain(text), "/") },
		check: func(value any) error {
			const maxShown = 5
			var wrong []string
			for _, address := range value.([]string) {
				if err := checkBrokerAddress(address); err != nil && len(wrong) < maxShown {
					wrong = append(wrong, err.Error())
				}
			}
			if len(wrong) > 0 {
				return errors.New(strings.Join(wrong, "; "))
			}
			return nil
		},
	}
}

func checkBrokerAddress(address string) error {
	protocol, address := splitProtocol(address)
	if lower := strings.ToLower(protocol); lower == "http" || lower == "https" {
		return fmt.Errorf("%q is the URL of a web server; a broker is given as host:port, for example %s", protocol+"://"+address, withPort(address))
	}
	host, port, err := net.SplitHostPort(address)
	switch {
	case err != nil && lacksOnlyPort(err):
		return fmt.Errorf("%q has no port; a broker is given as host:port, here for example %s", address, withPort(address))
	case err != nil:
		return fmt.Errorf("%q is not host:port, for example kafka-1.example:9092 or [2001:db8::1]:9092", address)
	case host == "":
		return fmt.Errorf("%q has no host; a broker is given as host:port, for example kafka-1.example%s", address, address)
	}
	if err := checkHost(address, host); err != nil {
		return err
	}
	return checkPort(address, port, 1)
}

func checkListenAddress(address string) error {
	host, port, err := net.SplitHostPort(address)
	switch {
	case err != nil && lacksOnlyPort(err):
		return fmt.Errorf("%q has no port; give host:port, for example %s:8080", address, bracketed(strings.TrimSuffix(address, ":")))
	case err != nil:
		return fmt.Errorf("%q is not host:port, for example :8080, 127.0.0.1:8080 or [::1]:8080", address)
	}
	if err := checkHost(address, host); err != nil {
		return err
	}
	return checkPort(address, port, 0)
}

// lacksOnlyPort reports whether an error of net.SplitHostPort means that only the port is missing. That includes a bare
// IPv6 address, for which package net reports "too many colons".
func lacksOnlyPort(err error) bool {
	var addr *net.AddrError
	if !errors.As(err, &addr) {
		return false
	}
	return addr.Err == "missing port in address" || net.ParseIP(addr.Addr) != nil
}

// withPort returns the address as host:port, adding port 9092 if it has none. Error messages suggest the
// result to the user.
func withPort(address string) string {
	address, _, _ = strings.Cut(address, "/")
	if _, port, err := net.SplitHostPort(address); err == nil && port != "" {
		return address
	}
	return bracketed(strings.TrimSuffix(address, ":")) + ":9092"
}

func bracketed(host string) string {
	if ip := net.ParseIP(host); ip != nil && strings.Contains(host, ":") {
		return "[" + host + "]"
	}
	return host
}

// checkHost rejects a host that can't be a host name or an IP address. It does not resolve names.
func checkHost(address, host string) error {
	if strings.ContainsFunc(host, func(r rune) bool {
		return r == unicode.ReplacementChar || unicode.IsSpace(r) || !unicode.IsPrint(r) || strings.ContainsRune(`/\@,;"'()<>[]{}?#=`, r)
	}) {
		return fmt.Errorf("%q contains a character that is not allowed in a host name", address)
	}
	if strings.Contains(host, ":") && net.ParseIP(strings.Split(host, "%")[0]) == nil {
		return fmt.Errorf("%q is not a valid IPv6 address with a port, such as [2001:db8::1]:9092", address)
	}
	return nil
}

func checkPort(address, port string, lowest int) error {
	if port == "" {
		return fmt.Errorf("%q has no port after the colon", address)
	}
	n, err := strconv.ParseUint(port, 10, 32)
	if err != nil || n > 65535 || int(n) < lowest {
		return fmt.Errorf("%q: the port must be a number from %d to 65535", address, lowest)
	}
	return nil
}

func isPort(text string) bool {
	_, err := strconv.ParseUint(text, 10, 16)
	return err == nil
}

// didYouMean returns a suffix such as "; did you mean X?" for an error about an unknown name, or "" if no candidate is
// close.
func didYouMean(given string, candidates []string) string {
	meant := spelling.Nearest(given, candidates)
	if meant == "" {
		return ""
	}
	return "; did you mean " + meant + "?"
}
