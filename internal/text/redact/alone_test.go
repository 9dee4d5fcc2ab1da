package redact

import (
	"encoding/base64"
	"encoding/hex"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRedactionDistinguishesSettingNamesFromPasswords(t *testing.T) {
	for _, name := range []string{"pool", "dial-timeout", "clientID", "awsRoleArn", "kafkaOAuthSecret", "KAFKA_1_USER", "db1.password", "größe"} {
		require.True(t, IsName(name), name)
	}
	for _, text := range []string{"", "hunter2", "Summer2024", "s3cr3t-pw", "pass!word", "PASSWORDhunter", "token-0123456789"} {
		require.False(t, IsName(text), text)
	}
}

func TestOrdinaryConfigValuesDoNotLookLikeGeneratedSecrets(t *testing.T) {
	for _, value := range []string{
		"SCRAM-SHA-1024", "scramSha512", "kafka01,kafka02", "b-1.demo.a1b2c3d4.kafka.example", "1h30m", "TLSv1.1", "com.example.MyOAuthBearerLoginCallbackHandler",
	} {
		require.False(t, IsRandom(value), value)
	}
}

func TestPathRedactionKeepsRealPathsAndHidesPossibleSecrets(t *testing.T) {
	t.Chdir(t.TempDir())
	require.NoError(t, os.Mkdir("X7y8Z9", 0o700))
	for _, path := range []string{
		"", "X7y8Z9", "X7y8Z9/password", "ca.pem", "my Certs/CA.JKS", "C:kafkaca.p12", "/run/secrets/kafkaPassword", "./token", "~/k8s/token", "$HOME/token", `C:\Kafka\token`,
		"~/k8s/p12store", "~/.Kafka/password", "~ops/token", "${user.home}/token", "$K8S_DIR/token", "${PASSWORD_FILE}", "$PASSWORD_FILE", "/home/$USER/token", `%USERPROFILE%\token`,
	} {
		require.Equal(t, path, Path(path))
	}
	for path, want := range map[string]string{
		"changeit": Mark, "pass/word": Mark, "~hunter2": Mark, "/a7Bc+d9/e": "/" + Mark, "X7y8Z9/ca.pem hunter2!": "X7y8Z9/" + Mark, "hunter2 a=/ca.pem": Mark,
		"$ECRET": Mark, "$Zq7wxv/a": Mark, "$2a$10$abc/def": Mark, "${PASSWORD:-hunter2}": Mark, "~/Zq7wxv!9T": "~/" + Mark,
		"hunter2${x}": Mark, "${Xy9Zk3QwP0aa}": Mark, "a8/$kq/9x": Mark, "$K9X_Q7Z2": Mark, "~k9x2/q7z8w1": Mark,
	} {
		require.Equal(t, want, Path(path))
		require.Equal(t, want, Path(want))
	}
	require.Equal(t, "changeit", Join("/etc", "changeit"))
	require.Equal(t, filepath.Join("/etc", "ca.pem"), Join("/etc", "ca.pem"))
	require.Equal(t, "~/ca.pem", Join("/etc", "~/ca.pem"))

	require.NoError(t, os.MkdirAll("conf/~/ca.pem", 0o700))
	require.Equal(t, "conf/~/ca.pem", Join("conf", "~/ca.pem"), "a directory may really be called ~")
	t.Chdir("conf")
	require.Equal(t, "/etc/~/ca.pem", Join("/etc", "~/ca.pem"), "the working directory doesn't count")
}

// The secrets are 32 random bytes in hex or base64, like the output of "openssl rand".
func TestRandomSecretsAreDetectedAndAreRedactedIfGivenAsAPath(t *testing.T) {
	random := rand.NewChaCha8([32]byte{31})
	for range 1000 {
		data := make([]byte, 32)
		_, _ = random.Read(data)
		for _, secret := range []string{hex.EncodeToString(data), base64.StdEncoding.EncodeToString(data), base64.RawURLEncoding.EncodeToString(data)} {
			require.False(t, IsName(secret), secret)
			require.True(t, IsRandom(secret), secret)
			require.Contains(t, []string{Mark, "/" + Mark}, Path(secret))
		}
	}
}
