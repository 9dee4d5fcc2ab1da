package config

import "github.com/coordsvc/coordsvc/internal/files/textfile"

// SecretIn returns the secret in the content of the file that a setting such as kafka.sasl.password-file names. It drops
// the whitespace around a token, but keeps the spaces around a password, which may be part of it.
func SecretIn(setting string, content []byte) (string, error) {
	switch setting {
	case "kafka.sasl.token-file", oauthAssertion, oauthRefreshToken:
		return textfile.Token(content)
	default:
		return textfile.Secret(content)
	}
}
