package textfile

import (
	"errors"
	"strings"
)

// Secret returns the password in a file or in an environment variable. Blanks at its ends
// belong to it. An error gives the reason and never quotes the secret.
func Secret(content []byte) (string, error) {
	secret, err := Decode(content)
	if err != nil {
		return "", err
	}
	return secret, checkSecret(secret)
}

// Token is like Secret, but drops blanks and empty lines around the token.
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
	case strings.ContainsAny(secret, "\x00\x01"): // SASL separates the parts of its messages by these
		return errors.New("it contains a control character (NUL or SOH)")
	}
	return nil
}
