package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
)

func TestConfigCommandEscapesInvisibleCharactersInYAMLOutput(t *testing.T) {
	const name = "z\u00fcrich\u202e\u2066\U000e0001"
	first := coordsvc(t, "config", "-o", "yaml", "--kafka-brokers=a:1", "--kafka-tls-server-name="+name)
	require.Contains(t, first.out, `server-name: "zürich\u202e\u2066\U000e0001"`)

	written := filepath.Join(t.TempDir(), "written.yaml")
	require.NoError(t, os.WriteFile(written, []byte(first.out), 0o600))
	again := coordsvc(t, "config", "-o", "yaml", "--config", written)
	require.Contains(t, again.out, `server-name: "zürich\u202e\u2066\U000e0001"`)
}

func TestSavedAddressesFollowALaterChangeOfTheAuthentication(t *testing.T) {
	const inImage = "COORDSVC_IN_IMAGE=true"
	for _, savedWith := range [][]string{nil, {inImage}} {
		saved := commandLine{args: strings.Fields("config -o yaml --kafka-brokers=a:1 --grpc-address=9099"), env: savedWith}.run(t)
		load := commandLine{args: []string{"config", "--config", testenv.File(t, "written.yaml", saved.out)}}

		again := load.run(t)
		require.Zero(t, again.code, again.err)
		require.Regexp(t, `(?m)^http.address +localhost:8080 `, again.out)
		require.Regexp(t, `(?m)^grpc.address +localhost:9099 `, again.out)

		load.env = []string{inImage}
		require.Regexp(t, `(?m)^grpc.address +:9099 `, load.run(t).out)
	}
}

func TestSavedPathsWorkInAnyDirectory(t *testing.T) {
	t.Chdir(t.TempDir())
	require.NoError(t, os.WriteFile("client.properties", []byte("bootstrap.servers=a:1\n"), 0o600))
	saved := coordsvc(t, "config", "-o", "yaml", "--command-config=client.properties")

	again := coordsvc(t, "config", "--config", testenv.File(t, "written.yaml", saved.out))
	require.Zero(t, again.code, again.err)
}

func TestSavedSettingsKeepTheConsentToUnencryptedSecrets(t *testing.T) {
	saved := coordsvc(t, "config", "-o", "yaml", "--kafka-brokers=a:1", "--allow-plain-token")

	again := coordsvc(t, "config", "--config", testenv.File(t, "written.yaml", saved.out), "--kafka-proxy=socks5://me:hunter2@proxy.example:1")
	require.Zero(t, again.code, again.err)
}

func TestSavedSubjectsKeepTheirPunctuation(t *testing.T) {
	for _, subjects := range []string{
		`["*"]`,
		`["*", "ann"]`,
		`["O=Shop,*"]`,
		`["CN=a, O=Shop", "auth0|12"]`,
		`["\"quoted\"", "DOMAIN\\ann"]`,
		`"repo:shop/ops:*,Ann Lee"`,
	} {
		settings := "auth: {oidc: {issuer: 'https://login.example', audience: a, subjects: " + subjects + "}}"
		for range 2 {
			saved := coordsvc(t, "config", "-o", "yaml", "--kafka-brokers=a:1", "--config", testenv.File(t, "settings.yaml", settings))
			require.Zero(t, saved.code, saved.err)
			require.Contains(t, saved.out, " subjects: "+subjects+" # ")
			settings = saved.out
		}
	}
}

func TestAMissingTokenFileIsNamed(t *testing.T) {
	got := coordsvc(t, "config", "--server=https://127.0.0.1:1", "--token-file=~/.coordsvc/token")
	require.Equal(t, exitUsage, got.code)
	require.Contains(t, got.err, "cannot read the token file ~/.coordsvc/token")
}
