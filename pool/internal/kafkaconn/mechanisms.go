package kafkaconn

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
)

// The supported SASL mechanisms.
const (
	MechanismPlain       = "PLAIN"         // RFC 4616
	MechanismScramSHA256 = "SCRAM-SHA-256" // RFC 7677
	MechanismScramSHA512 = "SCRAM-SHA-512"
	MechanismOAuthBearer = "OAUTHBEARER" // RFC 7628, KIP-255
	MechanismAWSMSKIAM   = "AWS_MSK_IAM" // Amazon MSK
	MechanismGSSAPI      = "GSSAPI"      // Kerberos, RFC 4752
)

// A mechanism holds everything that is specific to one SASL mechanism.
type mechanism struct {
	name     string
	validate func(*SASL) error
	// begin fetches the credentials and starts a conversation. It also returns the secret, so that the caller can remove the
	// secret from error messages.
	begin func(context.Context, *Conn) (_ conversation, secret string, _ error)
	// advice says what to do if a broker refuses the credentials.
	advice string
	// sendsSecret is true if somebody who reads the login can use it to log in too.
	sendsSecret bool
}

const passwordAdvice = "check the user and the password in kafka.sasl.*, and that the user exists for this mechanism"

var mechanisms = []mechanism{
	{MechanismPlain, needsUser, beginPlain, passwordAdvice, true},
	{MechanismScramSHA256, needsUser, beginScram, passwordAdvice, false},
	{MechanismScramSHA512, needsUser, beginScram, passwordAdvice, false},
	{MechanismOAuthBearer, needsCredential, beginOAuthBearer, "compare the token's issuer, audience and scope with the broker's configuration", true},
	{MechanismAWSMSKIAM, needsSign, beginIAM,
		"check that the AWS credentials have not expired, that their IAM policy allows kafka-cluster:Connect on this cluster, and that the region is right (kafka.sasl.aws.region)", true},
	{MechanismGSSAPI, needsKerberos, beginGSSAPI,
		"compare the clocks of this machine and of the broker, check kafka.sasl.kerberos.service-name, and search the broker's log for an old keytab or a principal that it cannot map", false},
}

// Mechanisms returns the supported SASL mechanisms.
func Mechanisms() (names []string) {
	for _, m := range mechanisms {
		names = append(names, m.name)
	}
	return names
}

// mechanismOf returns the mechanism with this name, or nil if there is none.
func mechanismOf(name string) *mechanism {
	if i := slices.IndexFunc(mechanisms, func(m mechanism) bool { return m.name == name }); i >= 0 {
		return &mechanisms[i]
	}
	return nil
}

func needsCredential(s *SASL) error {
	if s.Credential == nil {
		return errors.New("SASL without a credential")
	}
	return nil
}

func needsUser(s *SASL) error {
	if s.Credential != nil && s.Username == "" {
		return fmt.Errorf("SASL mechanism %s needs a username", s.Mechanism)
	}
	return needsCredential(s)
}

func needsSign(s *SASL) error {
	if s.Sign == nil {
		return fmt.Errorf("SASL mechanism %s needs Sign", s.Mechanism)
	}
	return nil
}

// credential returns the password or the token.
func (s *SASL) credential(ctx context.Context) (string, error) {
	secret, err := s.Credential(ctx)
	switch {
	case err != nil:
		return "", adviseOnLogin(fmt.Errorf("no credential to authenticate with: %w", err), "check kafka.sasl.*")
	case secret == "":
		return "", adviseOnLogin(errors.New("no credential to authenticate with: it is empty"), "check kafka.sasl.*")
	}
	return secret, nil
}

func beginPlain(ctx context.Context, c *Conn) (conversation, string, error) {
	password, err := c.cfg.SASL.credential(ctx)
	return &oneMessage{message: "\x00" + c.cfg.SASL.Username + "\x00" + password}, password, err
}

func beginScram(ctx context.Context, c *Conn) (conversation, string, error) {
	s := c.cfg.SASL
	password, err := s.credential(ctx)
	if err != nil {
		return nil, "", err
	}
	conv, err := c.cfg.scram.begin(s.Mechanism, s.Username, password)
	return conv, password, err
}

func beginOAuthBearer(ctx context.Context, c *Conn) (conversation, string, error) {
	token, err := c.cfg.SASL.credential(ctx)
	return &oauthBearer{token: token, extensions: c.cfg.SASL.Extensions}, token, err
}

func beginIAM(ctx context.Context, c *Conn) (conversation, string, error) {
	message, err := c.cfg.SASL.Sign(ctx, c.host())
	if err != nil {
		return nil, "", adviseOnLogin(err, "")
	}
	return &oneMessage{message: message}, message, nil
}

// host returns the host name of the broker. If the connection goes through a tunnel, that is still the broker's name, not
// the tunnel's.
func (c *Conn) host() string {
	host, _, _ := net.SplitHostPort(c.addr) // the caller of NewDialer has validated the address
	return host
}

// oneMessage is a conversation in which the client sends a single message, as in PLAIN and AWS_MSK_IAM.
type oneMessage struct {
	message string
	sent    bool
}

func (o *oneMessage) next([]byte) ([]byte, bool, error) {
	if o.sent {
		return nil, true, nil
	}
	o.sent = true
	return []byte(o.message), false, nil
}

// oauthBearer implements OAUTHBEARER (RFC 7628).
type oauthBearer struct {
	token      string
	extensions map[string]string
	sent       bool
	status     string // the broker's explanation of why it rejects the token
}

const endOfPair = "\x01"

func (o *oauthBearer) next(challenge []byte) ([]byte, bool, error) {
	if o.sent {
		if len(challenge) == 0 {
			return nil, true, nil
		}
		o.status = string(challenge) // a JSON error message; once we acknowledge it, the broker fails the login
		return []byte(endOfPair), false, nil
	}
	o.sent = true
	var b strings.Builder
	b.WriteString("n,," + endOfPair + "auth=Bearer " + o.token + endOfPair)
	for _, name := range slices.Sorted(maps.Keys(o.extensions)) {
		b.WriteString(name + "=" + o.extensions[name] + endOfPair)
	}
	b.WriteString(endOfPair)
	return []byte(b.String()), false, nil
}
