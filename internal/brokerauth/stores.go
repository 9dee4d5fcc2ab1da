package brokerauth

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"

	"github.com/coordsvc/coordsvc/internal/files/keystore"
	"github.com/coordsvc/coordsvc/internal/files/pemfile"
	"github.com/coordsvc/coordsvc/internal/files/reload"
)

// This file opens Java keystores and truststores, and decrypts private keys. The passwords come from the user's Kafka
// client properties file.

// roots returns the CA certificates in a PEM file or a Java truststore. The file may be the CA file for the brokers, or
// the CA file for the OAuth token endpoint.
func (c contents) roots(file reload.File, logger *slog.Logger) (*x509.CertPool, error) {
	content := c.bySetting[file.Setting]
	if c.client != nil && keystore.Is(content) {
		password, name := c.client.TruststorePassword, "ssl.truststore.password"
		if file.Setting == oauthCAFile {
			password, name = c.client.OAuthTruststorePassword, "the option oauth.ssl.truststore.password or ssl.truststore.password of sasl.jaas.config"
		}
		var err error
		if content, err = (keystore.Store{Content: content, Password: password}).Trusted(); err != nil {
			return nil, storeError(file, err, name)
		}
	}
	return pemfile.Pool(file, content, logger)
}

// certificates returns the client certificates with their private keys. If a keystore holds several certificates, the
// TLS handshake uses the first one whose CA the broker accepts.
func (c contents) certificates(cert, key reload.File) ([]tls.Certificate, error) {
	keys, err := c.keyPairs(key)
	if err != nil {
		return nil, err
	}
	chains := keys
	if cert.Path != key.Path || !keystore.Is(c.bySetting[key.Setting]) {
		if chains, err = c.keyPairs(cert); err != nil {
			return nil, err
		}
	}

	var found []tls.Certificate
	for i := range min(len(keys), len(chains)) {
		var pair tls.Certificate
		if pair, err = pemfile.KeyPair(cert, key, chains[i], keys[i]); err == nil {
			found = append(found, pair)
		}
	}
	if found == nil {
		return nil, err
	}
	return found, nil
}

// keyPairs returns the content of a certificate file or a key file as PEM, decrypted if necessary. The result has one
// entry for a PEM file, and one entry per private key for a keystore.
func (c contents) keyPairs(file reload.File) ([][]byte, error) {
	content := c.bySetting[file.Setting]
	found := [][]byte{content}
	var err error
	switch {
	case c.client == nil:
	case keystore.Is(content):
		found, err = keystore.Store{Content: content, Password: c.client.KeystorePassword, KeyPassword: c.client.KeyPassword}.KeyPairs()
	case file.Setting == keyFile && c.client.KeyPassword != "":
		found[0], err = pemfile.Decrypt(content, c.client.KeyPassword)
	}
	if err != nil {
		return nil, storeError(file, err, "ssl.keystore.password and ssl.key.password")
	}
	return found, nil
}

func storeError(file reload.File, err error, passwords string) error {
	if errors.Is(err, keystore.ErrPassword) {
		err = fmt.Errorf("%w; check %s", err, passwords)
	}
	return &reload.Error{File: file, Err: err}
}
