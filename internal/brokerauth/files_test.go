package brokerauth

import (
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/config"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

const directoryProvider = "config.providers=dir\nconfig.providers.dir.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider\n"

func TestCADirectoryIsListedAgainForEachConnection(t *testing.T) {
	f := newTestDir(t)
	one, two := kafkatest.NewAuthority(t, "one"), kafkatest.NewAuthority(t, "two")
	target := f.write("one.pem", one.PEM)
	require.NoError(t, os.Symlink(target, filepath.Join(f.dir, "0a1b2c3d.0")))
	logger, log := newLog()
	get, err := TLS(config.Kafka{TLS: config.KafkaTLS{Enabled: true, CAFile: f.dir}}, logger)
	require.NoError(t, err)
	trustsOnly := func(authorities ...*kafkatest.Authority) bool {
		want := x509.NewCertPool()
		for _, authority := range authorities {
			want.AppendCertsFromPEM(authority.PEM)
		}
		return get().RootCAs.Equal(want)
	}

	before := get()
	f.write("README", []byte("not a certificate"))
	require.Same(t, before, get(), "other files cause no reload")

	added := f.write("4e5f6a7b.0", two.PEM)
	require.True(t, trustsOnly(one, two))
	require.Contains(t, log.String(), "settings=[kafka.tls.ca-file]")
	require.NoError(t, os.Remove(target))
	require.True(t, trustsOnly(two), "a CA is removed even if its link stays")
	require.NoError(t, os.Remove(added))
	require.True(t, trustsOnly(two), "a directory without CAs keeps its last good version")
	require.Contains(t, log.String(), "cannot be used")
	f.write("one.pem", one.PEM)
	require.True(t, trustsOnly(one))
}

func TestChangedPlaceholderIsFollowedOnceItsFileIsUsable(t *testing.T) {
	f := newTestDir(t)
	referTo := func(name string) string {
		return f.write("client.properties", fmt.Appendf(nil, directoryProvider+plainLogin, "alice", "${dir:"+f.dir+":"+name+"}"))
	}
	f.write("old", []byte("hunter2"))
	logger, log := newLog()
	sasl, err := SASL(kafkaSettings(t, referTo("old")), logger)
	require.NoError(t, err)
	password := func() string {
		got, err := sasl.Credential(t.Context())
		require.NoError(t, err)
		return got
	}

	referTo("new")
	for range 3 {
		require.Equal(t, "hunter2", password())
	}
	require.Equal(t, 1, strings.Count(log.String(), "there is no file new in"))
	f.write("new", nil)
	require.Equal(t, "hunter2", password())
	f.write("new", []byte("hunter3"))
	require.Equal(t, "hunter3", password())
}

// If parsing failed because a file had just disappeared, the failure would be remembered for contents that are fine.
func TestPlaceholdersAreResolvedFromTheContentsThatWereCompared(t *testing.T) {
	dir := t.TempDir()
	client, err := parseClient(&config.Kafka{PropertiesFile: "client.properties"}, map[string][]byte{
		"client.properties":            fmt.Appendf(nil, directoryProvider+plainLogin, "alice", "${dir:"+dir+":password}"),
		filepath.Join(dir, "password"): []byte("hunter2"),
	})
	require.NoError(t, err)
	require.Equal(t, "hunter2", client.Text("kafka.sasl.password-file"))
}

func TestOldUsernameNeverGetsTheNewUsersPasswordFromAPlaceholder(t *testing.T) {
	f := newTestDir(t)
	f.write("user", []byte("alice"))
	f.write("password", []byte("hunter2"))
	login := fmt.Appendf(nil, directoryProvider+plainLogin, "${dir:"+f.dir+":user}", "${dir:"+f.dir+":password}")
	logger, log := newLog()
	sasl, err := SASL(kafkaSettings(t, f.write("client.properties", login)), logger)
	require.NoError(t, err)

	f.write("user", []byte("bob"))
	f.write("password", []byte("hunter3"))
	require.Equal(t, "hunter2", tokenOf(t, sasl))
	require.Contains(t, log.String(), "different kafka.sasl.username; restart coordsvc")
}
