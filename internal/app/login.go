package app

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/base64"
	"encoding/json"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/coordsvc/coordsvc/pool"
	"github.com/coordsvc/coordsvc/service"
)

// newLogin returns the principal that Kafka gives coordsvc with the default settings of a broker. For
// OAUTHBEARER and GSSAPI it wraps a function of sasl, so call it before the pool gets sasl. Both arguments may be nil.
func newLogin(secure func() *tls.Config, sasl *pool.SASL) service.Login {
	login := service.Login{Secured: secure != nil || sasl != nil}
	switch {
	case sasl == nil:
		login.Principal = func() string { return principalOfCertificate(secure) }
	case sasl.Mechanism == pool.MechanismAWSMSKIAM:
		login.IAM = true
	case sasl.Mechanism == pool.MechanismOAuthBearer:
		login.Principal = followSubject(sasl)
	case sasl.Mechanism == pool.MechanismGSSAPI:
		login.Principal = followKerberos(sasl)
	default:
		login.Principal = func() string { return "User:" + sasl.Username }
	}
	return login
}

// plainAttributes are CN, C, L, ST, STREET, O and OU. Java and Go spell the others differently.
var plainAttributes = []string{"2.5.4.3", "2.5.4.6", "2.5.4.7", "2.5.4.8", "2.5.4.9", "2.5.4.10", "2.5.4.11"}

func principalOfCertificate(secure func() *tls.Config) string {
	var certificates []tls.Certificate
	if secure != nil {
		certificates = secure().Certificates
	}
	if len(certificates) == 0 {
		return "User:ANONYMOUS"
	}
	leaf, err := x509.ParseCertificate(certificates[0].Certificate[0])
	if err != nil || len(certificates) > 1 { // the broker chooses among several
		return ""
	}
	var subject pkix.RDNSequence // unlike leaf.Subject, it keeps the order
	if _, err := asn1.Unmarshal(leaf.RawSubject, &subject); err != nil {
		return ""
	}
	for _, part := range subject {
		if len(part) != 1 || !slices.Contains(plainAttributes, part[0].Type.String()) {
			return ""
		}
	}
	return "User:" + subject.String()
}

// followSubject returns a function for the subject of the last token.
func followSubject(sasl *pool.SASL) func() string {
	var last atomic.Value
	credential := sasl.Credential
	sasl.Credential = func(ctx context.Context) (string, error) {
		token, err := credential(ctx)
		if err == nil {
			last.Store(principalOfToken(token))
		}
		return token, err
	}
	return func() string {
		principal, _ := last.Load().(string)
		return principal
	}
}

// followKerberos returns a function for the principal of the last login. By default, a broker drops its host and its realm.
func followKerberos(sasl *pool.SASL) func() string {
	var last atomic.Value
	begin := sasl.Kerberos
	sasl.Kerberos = func(ctx context.Context, host string) (*pool.KerberosLogin, error) {
		login, err := begin(ctx, host)
		if err == nil {
			last.Store("User:" + login.Principal[:strings.IndexAny(login.Principal, "/@")])
		}
		return login, err
	}
	return func() string {
		principal, _ := last.Load().(string)
		return principal
	}
}

// principalOfToken returns "" for a token that is not a JWT.
func principalOfToken(token string) string {
	var claims struct{ Sub string }
	parts := strings.Split(token, ".")
	if len(parts) != 3 {
		return ""
	}
	payload, err := base64.RawURLEncoding.DecodeString(parts[1])
	if err != nil || json.Unmarshal(payload, &claims) != nil || claims.Sub == "" {
		return ""
	}
	return "User:" + claims.Sub
}
