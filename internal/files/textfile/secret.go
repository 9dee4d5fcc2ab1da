package textfile

import (
	"errors"
	"strings"
)

// Secret returns the password in the content of a file or an environment variable. It keeps leading and trailing spaces,
// which may be part of the password. An error gives the reason and never quotes the secret.
func Secret(content []byte) (string, error) {
	secret, err := Decode(content)
	if err != nil {
		return "", err
	}
	return secret, checkSecret(secret)
}

// Token is like Secret, but drops spaces and empty lines around the token.
func Token(content []byte) (string, error) {
	text, err := Decode(content)
	if err != nil {
		return "", err
	}
	token := strings.TrimSpace(text)
	return token, checkSecret(token)
}

func checkSecret(secret string) error {
	switch {
	case secret == "":
		return errors.New("it is empty")
	case strings.ContainsAny(secret, "\r\n"):
		return errors.New("it has more than one line; it must contain only the secret")
	case strings.ContainsAny(secret, "\x00\x01"): // SASL messages use these bytes as separators
		return errors.New("it contains a control character (NUL or SOH); save it as UTF-8 text")
	}
	return nil
}
