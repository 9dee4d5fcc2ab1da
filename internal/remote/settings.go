package remote

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net/url"
	"os"
	"strings"

	"github.com/coordsvc/coordsvc/internal/config"
	"github.com/coordsvc/coordsvc/internal/files/pemfile"
	"github.com/coordsvc/coordsvc/internal/files/reload"
	"github.com/coordsvc/coordsvc/internal/files/textfile"
	"github.com/coordsvc/coordsvc/internal/text/redact"
	"github.com/coordsvc/coordsvc/internal/text/spelling"
)

// parseURL parses and checks the URL of the service. Its errors never quote the value, because a URL can contain a
// secret.
func parseURL(server config.Choice) (*url.URL, error) {
	u, err := url.Parse(spelling.Plain(strings.TrimSpace(server.Value)))
	var reason string
	switch {
	case err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "":
		reason = "is not a URL; give the REST port of the service with http:// or https://, such as https://coordsvc.example:8080"
	case u.User != nil:
		reason = "has a user or a password; remove them, and put the token into COORDSVC_TOKEN"
	case u.RawQuery != "" || u.Fragment != "":
		reason = "has a query or a fragment; give only the host, the port and, behind a proxy, the path prefix"
	default:
		return u, nil
	}
	return nil, &config.Error{Origin: server.Origin, Reason: reason}
}

// A token is the bearer token. Its zero value is no token.
type token struct {
	value  string
	origin config.Origin
	file   string // the path of the token file; "" if there is none, or if it isn't a regular file (a pipe can't be reread)
}

func newToken(settings *config.Terminal) (*token, error) {
	t := &token{origin: settings.Token.Origin}
	content := []byte(settings.Token.Value)
	var err error
	if file := settings.TokenFile; file.Origin.Source != config.SourceDefault {
		t.origin = file.Origin
		if content, err = readFile(file.Value); err != nil {
			return nil, &config.Error{Origin: t.origin, Reason: "cannot read the token file " + redact.Text(file.Value) + ": " + err.Error()}
		}
		if info, err := os.Stat(file.Value); err == nil && info.Mode().IsRegular() {
			t.file = file.Value
		}
	} else if len(content) == 0 {
		return t, nil
	}
	if t.value, err = parseToken(content); err != nil {
		return nil, &config.Error{Origin: t.origin, Reason: "is not a token: " + err.Error()}
	}
	return t, nil
}

// current returns the token to send. It reads the token file again each time, because "coordsvc watch", or a command with
// --wait, can run for longer than a token is valid. While the file is unusable, it returns the token that was read at the
// start.
func (t *token) current() string {
	if t.file != "" {
		content, _ := readFile(t.file)
		if value, err := parseToken(content); err == nil {
			return value
		}
	}
	return t.value
}

func parseToken(content []byte) (string, error) {
	text, err := textfile.Token(content)
	if err != nil {
		return "", err
	}
	if scheme, rest, ok := strings.Cut(text, " "); ok && strings.EqualFold(scheme, "Bearer") {
		text = strings.TrimSpace(rest)
	}
	switch text = spelling.Plain(text); {
	case text == "":
		return "", errors.New("it is empty")
	case strings.ContainsFunc(text, func(r rune) bool { return r <= ' ' || r > '~' }):
		return "", errors.New("it has a space, several lines or a character that is not ASCII")
	case strings.Contains(text, ":"):
		return "", errors.New("it has a colon; give only the token, without the name and the colon before it")
	}
	return text, nil
}

func tlsConfig(settings *config.Terminal) (*tls.Config, error) {
	secure := &tls.Config{MinVersion: tls.VersionTLS12}
	if settings.CAFile.Value != "" {
		file, content, err := readChoice(settings.CAFile)
		if err != nil {
			return nil, err
		}
		if secure.RootCAs, err = pemfile.Pool(file, content, slog.New(slog.DiscardHandler)); err != nil {
			return nil, err
		}
	}

	cert, key := settings.CertFile, settings.KeyFile
	switch {
	case cert.Value == "" && key.Value == "":
		return secure, nil
	case cert.Value == "":
		return nil, &config.Error{Origin: key.Origin, Reason: "a key needs its certificate; add --cert-file"}
	case key.Value == "":
		key = cert
	}

	certFile, certContent, err := readChoice(cert)
	if err != nil {
		return nil, err
	}
	keyFile, keyContent := certFile, certContent
	if key != cert {
		if keyFile, keyContent, err = readChoice(key); err != nil {
			return nil, err
		}
	}

	pair, err := pemfile.KeyPair(certFile, keyFile, certContent, keyContent)
	secure.Certificates = []tls.Certificate{pair}
	return secure, err
}

func readChoice(choice config.Choice) (reload.File, []byte, error) {
	file := reload.File{Setting: choice.Origin.String(), Path: choice.Value}
	content, err := readFile(file.Path)
	if err != nil {
		return file, nil, &config.Error{Origin: choice.Origin, Reason: redact.Text(file.Path) + ": " + err.Error()}
	}
	return file, content, nil
}

// maxFileBytes limits the size of a token, certificate or key file. It is enough for an operating system's CA bundle.
const maxFileBytes = 4 << 20

// readFile returns the content of a file of at most maxFileBytes. Its errors don't contain the path, because a user
// may have given the secret itself instead of a path.
func readFile(path string) ([]byte, error) {
	content, err := reload.ReadUpTo(path, maxFileBytes+1)
	if failed, ok := errors.AsType[*fs.PathError](err); ok {
		return nil, failed.Err
	}
	if len(content) > maxFileBytes {
		return nil, fmt.Errorf("it is larger than %d MiB", maxFileBytes>>20)
	}
	return content, err
}
