package drill

import (
	"crypto/pbkdf2"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

// These constants describe the brokers' separate listener for SCRAM logins. That listener doesn't use TLS. The drill's
// proxy terminates TLS instead, because it needs less CPU for that than a broker's JVM does.
const (
	loginListener = "LOGIN"
	mechanism     = "SCRAM-SHA-256"
	username      = "coordsvc"
	password      = "drill-password"
)

// A login holds the settings for TLS and SCRAM: the proxy's TLS config, and the flags for coordsvc.
type login struct {
	server *tls.Config
	flags  []string
}

func configureLogin(p map[string]string) {
	p["sasl.enabled.mechanisms"] = mechanism
	p["listener.name.login.scram-sha-256.sasl.jaas.config"] = "org.apache.kafka.common.security.scram.ScramLoginModule required;"
}

// createLogin creates the SCRAM user that coordsvc logs in as, and a TLS certificate for the proxy.
func (c *cluster) createLogin(t *testing.T) error {
	authority := kafkatest.NewAuthority(t, "drill")
	lastsADay := func(c *x509.Certificate) { c.NotAfter = time.Now().Add(24 * time.Hour) } // a drill can take hours
	certificate := authority.IssueWith(lastsADay, "kafka", "127.0.0.1").Pair(t)
	caFile := filepath.Join(c.Dir(), "ca.pem")
	passwordFile := filepath.Join(c.Dir(), "password")
	c.login.server = &tls.Config{Certificates: []tls.Certificate{certificate}}
	c.login.flags = []string{
		"--kafka-tls-enabled", "--kafka-tls-ca-file", caFile,
		"--kafka-sasl-mechanism", mechanism, "--kafka-sasl-username", username, "--kafka-sasl-password-file", passwordFile,
	}
	return errors.Join(os.WriteFile(caFile, authority.PEM, 0o600), os.WriteFile(passwordFile, []byte(password), 0o600), c.createUser())
}

func (c *cluster) createUser() error {
	const scramSHA256, iterations = 1, 4096
	salt := []byte("drill-salt")
	salted, err := pbkdf2.Key(sha256.New, password, salt, iterations, sha256.Size)
	if err != nil {
		return err
	}
	request := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
	request.Upsertions = []kmsg.AlterUserSCRAMCredentialsRequestUpsertion{
		{Name: username, Mechanism: scramSHA256, Iterations: iterations, Salt: salt, SaltedPassword: salted},
	}
	return administer(c, request, func(r *kmsg.AlterUserSCRAMCredentialsResponse) error {
		return kerr.ErrorForCode(r.Results[0].ErrorCode)
	})
}
