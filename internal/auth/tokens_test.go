package auth

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/text/encoding/unicode"

	"github.com/coordsvc/coordsvc/internal/files/textfile"
	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
)

const (
	ciToken  = "mF_9.B5f-4.1JqM8yT3kVw"
	ciToken2 = "2YotnFZFEjr1zCsicMWpAA=="
	opsToken = "0123456789abcdef0123456789abcdef"
)

func TestTokenFileMapsEachTokenToItsCallerName(t *testing.T) {
	set, err := parseTokens([]byte("\xef\xbb\xbf# who: token\r\n\r\nci:" + ciToken + "\r\n  ci:" + ciToken2 + "  \n#ops:xxxxxxxxxxxxxxxxxxxx\nops: " + opsToken))
	require.NoError(t, err)
	for token, name := range map[string]string{
		ciToken: "token:ci", ciToken2: "token:ci", opsToken: "token:ops",
		"": "", "ci": "", "ci:" + ciToken: "", ciToken + "=": "", strings.ToUpper(opsToken): "", "xxxxxxxxxxxxxxxxxxxx": "", opsToken[:31]: "",
	} {
		found, ok := set.find(token)
		require.Equal(t, name, found, token)
		require.Equal(t, name != "", ok)
	}
}

func TestTokenFileMayBeEncodedInUTF16(t *testing.T) {
	content, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().Bytes([]byte("ci:" + ciToken + "\r\n"))
	require.NoError(t, err)
	set, err := parseTokens(content)
	require.NoError(t, err)
	_, ok := set.find(ciToken)
	require.True(t, ok)
}

// The error gives the line number but never the line's text, because many people can read the logs.
func TestTokenFileErrorsNameTheLineButNotTheToken(t *testing.T) {
	for content, says := range map[string]string{
		"":                                       "it has no token",
		"\n# nothing\n":                          "it has no token",
		"\xff\xfe":                               "it has no token",
		"# one\n# M\xfcnchen\n":                  "line 2 contains a character that is not UTF-8",
		"a:" + ciToken + "\nsecretsecretsecret":  "line 2: it has no colon",
		"a\x00:\x00b\x00":                        "line 1: it contains a NUL byte",
		":" + ciToken:                            "line 1: the name before the colon",
		"a b:" + ciToken:                         "line 1: the name before the colon",
		strings.Repeat("a", 129) + ":" + ciToken: "line 1: the name before the colon",
		"a:secret":                               "line 1: the token has fewer than 16 characters",
		"a:":                                     "line 1: the token has fewer",
		"a:secret in secretsecret":               "line 1: the token contains a character",
		"a:secret:secret:secret":                 "line 1: the token contains a character",
		"a:sécretsécretsécret":                   "line 1: the token contains a character",
		"a:================":                     "line 1: the token contains a character",
		"a:" + ciToken + "\n\nb:" + ciToken:      "line 3: the same token is already on line 1",
		"a:" + strings.Repeat("s", maxTokenLength+1): "line 1: the token has more than",
	} {
		_, err := parseTokens([]byte(content))
		require.ErrorContains(t, err, says, "%.40q", content)
		require.NotContains(t, err.Error(), "secret")
		require.NotContains(t, err.Error(), ciToken)
	}
}

// To prevent timing attacks, tokens.find compares every digest in constant time. Measuring the time would be flaky, so
// the test only checks that the search doesn't stop at the first match.
func TestTokenLookupComparesAllTokensEvenAfterAMatch(t *testing.T) {
	set := &tokens{}
	for i := range 10 {
		set.digests = append(set.digests, sha256.Sum256([]byte(opsToken))) // every entry matches
		set.names = append(set.names, fmt.Sprint(i))
	}
	name, ok := set.find(opsToken)
	require.True(t, ok)
	require.Equal(t, "9", name, "find must continue after the first match")
}

func authenticatorOf(t testing.TB, cfg Config) *Authenticator {
	t.Helper()
	a, err := New(cfg)
	require.NoError(t, err)
	return a
}

func TestAuthenticateAcceptsOnlyAWellFormedKnownBearerToken(t *testing.T) {
	const punctuated = "azAZ09-._~+/azAZ09==" // has every kind of character that RFC 6750 allows
	a := authenticatorOf(t, Config{TokenFile: testenv.File(t, "tokens", "ci:"+ciToken+"\nci:"+punctuated)})

	for _, c := range []struct {
		headers []string
		cause   string
	}{
		{[]string{"Bearer " + ciToken}, ""},
		{[]string{"bearer " + ciToken}, ""},
		{[]string{"BEARER   " + ciToken + " "}, ""},
		{[]string{"Bearer " + punctuated}, ""},
		{nil, CauseNoCredentials},
		{[]string{""}, CauseMalformed},
		{[]string{ciToken}, CauseMalformed},
		{[]string{"Bearer"}, CauseMalformed},
		{[]string{"Bearer "}, CauseMalformed},
		{[]string{"Bearer\t" + ciToken}, CauseMalformed},
		{[]string{"Basic " + ciToken}, CauseMalformed},
		{[]string{"Bearer " + ciToken + " x"}, CauseMalformed},
		{[]string{"Bearer " + ciToken + "\x00"}, CauseMalformed},
		{[]string{"Bearer " + strings.Repeat("a", maxTokenLength+1)}, CauseMalformed},
		{[]string{"Bearer " + ciToken, "Bearer " + ciToken}, CauseMalformed},
		{[]string{"Bearer " + opsToken}, CauseUnknownToken},
		{[]string{"Bearer a.b.c"}, CauseUnknownToken}, // looks like a JWT, but no OIDC issuer is configured
	} {
		caller, err := a.Authenticate(t.Context(), Credentials{Authorization: c.headers})
		if c.cause == "" {
			require.NoError(t, err, "%.60q", c.headers)
			require.Equal(t, "token:ci", caller.String())
			continue
		}

		var refused *RefusalError
		require.ErrorAs(t, err, &refused, "%.60q", c.headers)
		require.Equal(t, c.cause, refused.Cause, "%.60q", c.headers)
		require.Equal(t, Unauthenticated, refused.Kind)
		require.Empty(t, caller.Names)
		require.NotContains(t, refused.Message, opsToken)
	}
}

func TestCredentialsAreIgnoredIfAuthenticationIsOff(t *testing.T) {
	a := authenticatorOf(t, Config{})
	caller, err := a.Authenticate(t.Context(), Credentials{Authorization: []string{"Basic whatever"}})
	require.NoError(t, err)
	require.Empty(t, caller.String())
	require.Empty(t, a.watched)
	require.Nil(t, a.jwts)
}

func TestAnEmptyTokenFileIsRejected(t *testing.T) {
	_, err := New(Config{TokenFile: testenv.File(t, "empty", "")})
	require.ErrorContains(t, err, "auth.token-file: ")
}

// If the service started without the policy or the list of names, it would let every caller through.
func TestInvalidPolicyOrAllowedSubjectPreventsStartup(t *testing.T) {
	_, err := New(Config{Certificates: true, AllowedSubjects: []string{"CN=orders"}})
	require.ErrorContains(t, err, "auth.allowed-subjects: ")

	oidc := OIDC{Issuer: "https://login.example", Audiences: []string{"coordsvc"}}
	_, err = New(Config{OIDC: oidc, PolicyFile: testenv.File(t, "policy", "rules: []")})
	require.ErrorContains(t, err, "auth.policy-file: ")
}

func TestInvalidEntriesInTheAllowedSubjectsSettingAreRejected(t *testing.T) {
	for entry, says := range map[string]string{
		"*":                        "allows every certificate",
		"a*b":                      "not at the end",
		"**":                       "not at the end",
		"CN=orders,O=Example":      "for CN=orders,O=Example, write orders",
		"spiffe://":                "trust domain and a path",
		"spiffe://prod":            "trust domain and a path",
		"spiffe://prod*":           "trust domain and a path",
		"spiffe://prod.example:1/": "cannot have a query, fragment, user or port",
		"spiffe://u@prod.example/": "cannot have a query, fragment, user or port",
		"spiffe://prod/a?b":        "cannot have a query, fragment, user or port",
		"spiffe://prod/a#b":        "cannot have a query, fragment, user or port",
		"spiffe:///orders":         "trust domain and a path",
		"spiffe://prod/%zz":        "is not a valid SPIFFE id",
		"https://prod.example/a":   "is neither",
	} {
		_, err := parseSubjects([]string{entry})
		require.ErrorContains(t, err, says, entry)
	}
}

// FuzzTokens checks that, for any token file and any Authorization header, a caller is accepted only with a token from
// the file.
func FuzzTokens(f *testing.F) {
	f.Add("ci:"+ciToken+"\n", "Bearer "+ciToken)
	f.Add("# x\r\nci:"+ciToken2, "bearer "+ciToken2+" ")
	f.Add("ci:"+ciToken, "Bearer a.b.c")
	f.Add("ci : "+ciToken, "Bearer "+ciToken)

	f.Fuzz(func(t *testing.T, content, header string) {
		set, err := parseTokens([]byte(content))
		if err != nil {
			require.Nil(t, set)
			return
		}

		a := &Authenticator{cfg: Config{TokenFile: "x"}, tokens: asReloadable(t, set)}
		caller, refusal := a.Authenticate(t.Context(), Credentials{Authorization: []string{header}})
		if refusal != nil {
			return
		}

		name := strings.TrimPrefix(caller.String(), "token:")
		_, token, _ := strings.Cut(header, " ")
		token = strings.TrimSpace(token)
		require.GreaterOrEqual(t, len(token), minTokenLength)

		text, err := textfile.Decode([]byte(content))
		require.NoError(t, err)
		withoutSpaces := strings.Join(strings.Fields(text), "")
		require.Contains(t, withoutSpaces, name+":"+token)
	})
}

func BenchmarkFindAmong100Tokens(b *testing.B) {
	var content strings.Builder
	for i := range 100 {
		fmt.Fprintf(&content, "n%d:%032d\n", i, i)
	}
	set, err := parseTokens([]byte(content.String()))
	require.NoError(b, err)
	b.ReportAllocs()
	for b.Loop() {
		set.find(opsToken)
	}
}
