package main

import (
	"encoding/hex"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/brokerauth"
	"github.com/coordsvc/coordsvc/internal/config"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
)

// damageBytes returns a file's content either truncated or with a few bytes overwritten.
func damageBytes(random *rand.Rand, valid []byte) []byte {
	if random.IntN(3) == 0 {
		return valid[:random.IntN(len(valid))]
	}
	damaged := slices.Clone(valid)
	for range 1 + random.IntN(3) {
		damaged[random.IntN(len(damaged))] = []byte{0, 0x7f, 0xff, byte(random.IntN(256))}[random.IntN(4)]
	}
	return damaged
}

// This test is like TestDamagedFilesPrintNoSecret, but for the Kerberos files. It damages bytes instead of text, because
// the keytab and the ticket cache are binary. It also tries to log in, because some errors appear only during a login.
func TestDamagedFilesPrintNoSecretWithKerberos(t *testing.T) {
	t.Parallel()
	const secret, prefix = secretStart + secretEnd, "COORDSVC_KAFKA_SASL_KERBEROS_"
	dir := t.TempDir()
	path, conf := filepath.Join(dir, "file"), filepath.Join(dir, "krb5.conf")
	confText := "[libdefaults]\ndefault_realm = A.TEST\ndns_lookup_kdc = false\ndns_canonicalize_hostname = false\n[domain_realm]\n.test = A.TEST\n"
	require.NoError(t, os.WriteFile(conf, []byte(confText), 0o600))

	key := kafkatest.KeytabEntry{Principal: "app/host@A.TEST", Key: secret}
	files := map[string][]byte{
		"KEYTAB_FILE":       kafkatest.Keytab(key, key),
		"TICKET_CACHE_FILE": kafkatest.TicketCache("alice@A.TEST", secret, time.Now().Add(time.Hour)),
		"CONFIG_FILE":       []byte(confText + "[plugins]\npin = {\n value = " + secret + "\n}\n"),
	}

	try := func(variable string, content []byte) string {
		require.NoError(t, os.WriteFile(path, content, 0o600))
		environ := []string{"COORDSVC_KAFKA_BROKERS=127.0.0.1:1", "COORDSVC_KAFKA_SASL_MECHANISM=GSSAPI", prefix + variable + "=" + path}
		if variable == "CONFIG_FILE" { // name a missing ticket cache, so that the login fails before it can query DNS for a KDC
			environ = append(environ, prefix+"TICKET_CACHE_FILE="+dir+"/absent")
		} else {
			environ = append(environ, prefix+"CONFIG_FILE="+conf)
		}

		output, err := settingsOutput(environ...)
		if err == nil {
			output += fmt.Sprint(logInWith(t, environ))
		}
		assertNoSecret(t, hex.Dump(content), output)
		require.NotContains(t, output, hex.EncodeToString([]byte(secretStart)))
		return output
	}

	for variable, valid := range files {
		require.Regexp(t, "can't find a KDC|does not exist", try(variable, valid), "the login must get past reading the valid file")
		for other := range files {
			try(other, valid)
		}
		random := rand.New(rand.NewPCG(42, uint64(len(valid))))
		for range testenv.Size(20, 200) {
			try(variable, damageBytes(random, valid))
		}
	}
}

func logInWith(t *testing.T, environ []string) error {
	loaded, err := config.Load(config.Sources{Environ: environ})
	require.NoError(t, err)
	sasl, err := brokerauth.SASL(loaded.Kafka, slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	_, err = sasl.Kerberos(t.Context(), "kafka.test")
	return err
}

func TestUnusableKerberosFileIsAUsageError(t *testing.T) {
	t.Parallel()
	conf := filepath.Join(t.TempDir(), "krb5.conf")
	require.NoError(t, os.WriteFile(conf, nil, 0o600))
	for flag, want := range map[string]string{
		"ticket-cache-file=KCM:":      "run kinit -c FILE",
		"keytab-file=" + conf:         "is not a keytab",
		"config-file=" + conf + ".no": "kafka.sasl.kerberos.config-file",
	} {
		got := coordsvc(t, "lookup", "orders", "--kafka-brokers=127.0.0.1:1", "--kafka-sasl-mechanism=GSSAPI",
			"--kafka-sasl-kerberos-config-file="+conf, "--kafka-sasl-kerberos-"+flag)
		require.Equal(t, exitUsage, got.code, got)
		require.Contains(t, got.err, want)
	}
}
