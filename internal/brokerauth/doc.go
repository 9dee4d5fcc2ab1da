// Package brokerauth provides TLS and SASL for connections to brokers, as the settings
// kafka.tls.* and kafka.sasl.* describe them.
//
// The package reads the configured files at startup, so that a mistake is reported at once. The error names the setting
// and the file. The package reads a file again when a new connection needs it, so to rotate a certificate, a password or a
// token, just replace its file. If a changed file cannot be used, the last good version stays in use, and the error is
// logged once.
//
// The package uses these terms:
//
//   - The properties file is a Kafka client's config file. The setting kafka.properties-file gives its path. The file can
//     contain secrets, certificates, and the passwords of keystores.
//   - A grant is the way of logging in at an OAuth token endpoint: with a refresh token, as a user, or as the client
//     itself.
//   - The authentication style says where a request to the token endpoint carries the client's id and secret: in the
//     Authorization header or in the body.
package brokerauth
