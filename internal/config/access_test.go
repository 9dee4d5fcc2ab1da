package config

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const (
	withServerTLS = "tls: {enabled: true, cert-file: c, key-file: k}\n"
	withMutualTLS = "tls: {enabled: true, cert-file: c, key-file: k, client-auth: require, client-ca-file: ca}\n"
	withTokens    = "auth: {token-file: t}\n"
	withIssuer    = "auth: {oidc: {issuer: 'https://login.example', audience: a}}\n"
)

// serviceSources returns the sources of "coordsvc serve". env and flags are separated by spaces.
func serviceSources(t *testing.T, file, env, flags string) Sources {
	t.Helper()
	return Sources{File: writeFile(t, file), Environ: strings.Fields(env), Flags: parseFlags(t, strings.Fields(flags)...), Listens: true}
}

func TestEmptyOrMisplacedAccessSettingStopsOnlyAServiceThatItLeavesOpen(t *testing.T) {
	const (
		noSubjects = "auth:\n  allowed-subjects:\n    # - orders\n"
		everybody  = "): is empty, so the service would accept every caller"
		anyName    = "): is empty, so the service would accept every certificate"
		anyKey     = "): is empty, so the service would let every caller look up every key"
		misplaced  = "): is only for commands with --server, so the service would accept every caller"
	)
	for name, c := range map[string]struct{ file, env, flags, want string }{
		"token file without a value":         {file: "auth:\n  token-file:\n", want: ":2" + everybody},
		"token file in empty quotes":         {file: `auth: {token-file: ""}`, want: ":1" + everybody},
		"token file of spaces":               {file: `auth: {token-file: " "}`, want: ":1" + everybody},
		"token file in an empty variable":    {env: "COORDSVC_AUTH_TOKEN_FILE=", want: "TOKEN_FILE" + everybody},
		"empty flag over a token file":       {file: withTokens, flags: "--auth-token-file=", want: "--auth-token-file" + everybody},
		"empty token file with TLS":          {file: withServerTLS, flags: "--auth-token-file=", want: everybody},
		"empty token file in the image":      {env: "COORDSVC_IN_IMAGE=true COORDSVC_AUTH_TOKEN_FILE=", want: everybody},
		"null issuer":                        {file: "auth: {oidc: {issuer: null}}", want: everybody},
		"issuer in an empty variable":        {env: "COORDSVC_AUTH_OIDC_ISSUER=", want: everybody},
		"issuer in an empty flag":            {flags: "--auth-oidc-issuer=", want: everybody},
		"client-auth in an empty variable":   {file: withServerTLS, env: "COORDSVC_TLS_CLIENT_AUTH=", want: everybody},
		"last subject is commented out":      {file: withMutualTLS + noSubjects, want: ":3" + anyName},
		"subjects in an empty variable":      {file: withMutualTLS, env: "COORDSVC_AUTH_ALLOWED_SUBJECTS=", want: anyName},
		"subjects in an empty flag":          {file: withMutualTLS, flags: "--auth-allowed-subjects=", want: "the list is empty"},
		"no subjects and no authentication":  {file: noSubjects, want: everybody},
		"policy without a value":             {file: "auth:\n  token-file: t\n  policy-file:\n", want: ":3" + anyKey},
		"policy in an empty variable":        {file: withIssuer, env: "COORDSVC_AUTH_POLICY_FILE=", want: anyKey},
		"policy in an empty flag":            {file: withMutualTLS, flags: "--auth-policy-file=", want: anyKey},
		"token file without its indentation": {file: "auth:\ntoken-file: t\n", want: ":2" + misplaced},
		"the same, with a server's variable": {file: "token-file: t\n", env: "COORDSVC_SERVER=http://a", want: misplaced},
		"the same, in a shared file":         {file: "server: http://a\nauth:\ntoken-file: t\n", want: misplaced},
		"the commands' token in the file":    {file: "token: t\n", want: misplaced},
		"the commands' variable":             {env: "COORDSVC_TOKEN_FILE=t COORDSVC_IN_IMAGE=true", want: misplaced},

		"nothing":                              {},
		"empty sections":                       {file: "tls:\nauth:\n  oidc:\n"},
		"client-auth is off":                   {file: "tls: {client-auth: off}", env: "COORDSVC_TLS_CLIENT_AUTH="},
		"empty variable over a token file":     {file: withTokens, env: "COORDSVC_AUTH_TOKEN_FILE="},
		"flag over an empty token file":        {file: `auth: {token-file: ""}`, flags: "--auth-token-file=t"},
		"empty token file with an issuer":      {file: withIssuer, flags: "--auth-token-file="},
		"empty token file with certificates":   {file: withMutualTLS, env: "COORDSVC_AUTH_TOKEN_FILE="},
		"empty issuer with tokens":             {file: withTokens, env: "COORDSVC_AUTH_OIDC_ISSUER="},
		"subjects are not set":                 {file: withMutualTLS},
		"subjects in the file":                 {file: withMutualTLS + noSubjects + "    - billing\n", env: "COORDSVC_AUTH_ALLOWED_SUBJECTS="},
		"subjects in the variable":             {file: withMutualTLS + noSubjects, env: "COORDSVC_AUTH_ALLOWED_SUBJECTS=orders"},
		"no subjects, and only tokens":         {file: noSubjects + "  token-file: t\n"},
		"no JWT subjects, and a policy":        {file: withIssuer, env: "COORDSVC_AUTH_OIDC_SUBJECTS= COORDSVC_AUTH_POLICY_FILE=p"},
		"the same, with certificates":          {file: withMutualTLS + withIssuer, env: "COORDSVC_AUTH_OIDC_SUBJECTS= COORDSVC_AUTH_POLICY_FILE=p"},
		"empty variable over a policy":         {file: "auth: {token-file: t, policy-file: p}", env: "COORDSVC_AUTH_POLICY_FILE="},
		"file that the commands share":         {file: "server: http://a\ntoken-file: t\n"},
		"shared file with the service's token": {file: withTokens + "token-file: mine\n"},
		"variables of the commands":            {env: "COORDSVC_SERVER=http://a COORDSVC_TOKEN_FILE=t"},
		"token file of a shell, on loopback":   {env: "COORDSVC_TOKEN_FILE=t"},
		"token of a shell":                     {env: "COORDSVC_TOKEN=t"},
	} {
		t.Run(name, func(t *testing.T) {
			sources := serviceSources(t, c.file, c.env, c.flags)
			_, err := Load(sources)
			if c.want == "" {
				require.NoError(t, err)
				return
			}
			require.ErrorContains(t, err, c.want)
			require.NotContains(t, err.Error(), "\n", "one mistake must get one error")

			sources.Flags, sources.Ignore = nil, []string{"kafka"}
			_, err = Load(sources)
			require.NoError(t, err, "the demo must start")
			sources.Listens, sources.Ignore = false, nil
			_, err = Load(sources)
			require.NoError(t, err, "the other commands must work")
		})
	}
}
