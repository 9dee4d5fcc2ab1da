package auth

import (
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	"os"
	"strings"
	"testing"

	"github.com/go-jose/go-jose/v4"
	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
)

func policyFor(callers string) string { return "rules: [{callers: [" + callers + "], prefixes: ['']}]" }

func TestJWTIsAcceptedOnlyIfItsSubjectIsNamed(t *testing.T) {
	i := newIssuer(t, false)
	key := newKey(t, "1", jose.ES256)
	i.publish(key)
	verifier := i.startAuthenticator(t, nil, fastKeyTimes).jwts
	tokens := testenv.File(t, "tokens", "ci:"+ciToken)
	certificate := &x509.Certificate{DNSNames: []string{"ops"}}
	connection := &tls.ConnectionState{PeerCertificates: []*x509.Certificate{certificate}, VerifiedChains: [][]*x509.Certificate{{certificate}}}
	const everybody = "ann Ann anna bob *"

	for name, c := range map[string]struct {
		subjects, policy string
		certificates     bool
		accepted         string // if it is empty, the service must not start
	}{
		"nothing":                        {},
		"the caller *":                   {policy: policyFor("'*'")},
		"only other callers":             {policy: policyFor("token:ci, 'cert:*'")},
		"list":                           {subjects: "ann bob", accepted: "ann bob"},
		"prefix in the list":             {subjects: "ann*", accepted: "ann anna"},
		"* in the list":                  {subjects: "*", accepted: everybody},
		"policy":                         {policy: policyFor("jwt:ann"), accepted: "ann"},
		"jwt:* in the policy":            {policy: policyFor("'jwt:*'"), accepted: everybody},
		"the caller * and a subject":     {policy: policyFor("'*', jwt:ann"), accepted: "ann"},
		"the caller * and a list":        {subjects: "bob", policy: policyFor("'*'"), accepted: "bob"},
		"list and policy":                {subjects: "bob", policy: policyFor("jwt:ann"), accepted: "ann bob"},
		"rule for one cluster":           {policy: "rules: [{callers: [jwt:ann], clusters: [eu], prefixes: [a]}]", accepted: "ann"},
		"certificates":                   {certificates: true},
		"certificates and the caller *":  {certificates: true, policy: policyFor("'*', cert:ops")},
		"certificates and * in the list": {certificates: true, subjects: "*", accepted: everybody},
		"certificates and a policy":      {certificates: true, policy: policyFor("cert:ops, jwt:ann"), accepted: "ann"},
		"certificates and a list":        {certificates: true, subjects: "bob", accepted: "bob"},
	} {
		t.Run(name, func(t *testing.T) {
			cfg := Config{OIDC: verifier.OIDC, TokenFile: tokens, Certificates: c.certificates, Clusters: []string{"eu", "us"}}
			cfg.OIDC.Subjects = strings.Fields(c.subjects)
			if c.policy != "" {
				cfg.PolicyFile = testenv.File(t, "policy", c.policy)
			}
			a, err := New(cfg)
			if c.accepted == "" {
				require.ErrorIs(t, err, errNoSubject)
				return
			}
			require.NoError(t, err)
			a.jwts = verifier // it has fetched the keys

			present := func(token string) error {
				_, err := a.Authenticate(t.Context(), Credentials{Authorization: []string{"Bearer " + token}, TLS: connection})
				return err
			}
			var accepted []string
			for subject := range strings.FieldsSeq(everybody) {
				if err := present(key.sign(t, i.claims(map[string]any{"sub": subject}), nil)); err != nil {
					require.ErrorContains(t, err, `subject (sub) "`+subject+`" is not allowed`)
					continue
				}
				accepted = append(accepted, subject)
			}
			require.Equal(t, c.accepted, strings.Join(accepted, " "))
			require.NoError(t, present(ciToken))
			require.ErrorContains(t, present(key.sign(t, i.claims(map[string]any{"sub": nil}), nil)), "has no subject")
		})
	}
}

func TestReloadedPolicyNamesAndRevokesSubjectsOfCachedTokens(t *testing.T) {
	i := newIssuer(t, false)
	key := newKey(t, "1", jose.ES256)
	i.publish(key)
	verifier := i.startAuthenticator(t, nil, fastKeyTimes).jwts
	token := key.sign(t, i.claims(nil), nil)

	var log strings.Builder
	path := testenv.File(t, "policy", policyFor("jwt:bob"))
	cfg := Config{OIDC: verifier.OIDC, PolicyFile: path, Logger: slog.New(slog.NewTextHandler(&log, nil))}
	cfg.OIDC.Subjects = nil
	a := authenticatorOf(t, cfg)
	a.jwts = verifier // it has fetched the keys

	for _, step := range []struct{ policy, cause, warning string }{
		{policyFor("jwt:bob"), CauseTokenSubjectNotAllowed, ""},
		{policyFor("jwt:alice"), "", ""},
		{"rules: [{", "", ""},
		{policyFor("'*'"), CauseTokenSubjectNotAllowed, "every JWT is refused"},
		{policyFor("'jwt:*'"), "", ""},
		{"rules: []", CauseTokenSubjectNotAllowed, "has no rule"},
	} {
		log.Reset()
		require.NoError(t, os.WriteFile(path, []byte(step.policy), 0o600))
		_, _ = a.policy.Check()

		_, cause := authenticate(t.Context(), a, token)
		require.Equal(t, step.cause, cause, step.policy)
		require.Equal(t, step.warning == "", log.Len() == 0, step.policy)
		require.Contains(t, log.String(), step.warning)
	}
}
