package test

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/brokerauth/kerberos"
	"github.com/coordsvc/coordsvc/internal/config"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

// The test gets tickets from a real KDC for brokers that are not in the client's realm.
func TestKafkaKerberosGetsTicketsForBrokersInOtherRealms(t *testing.T) {
	t.Parallel()
	kafkatest.RequireReal(t)
	kdc := kafkatest.StartKDC(t)
	keytab := kdc.Add("guest@" + kafkatest.OtherRealm)
	kdc.Add("kafka/one.brokers.test")
	kdc.Add("kafka/one.far.test@" + kafkatest.FarRealm)
	usual, err := os.ReadFile(kdc.Config)
	require.NoError(t, err)

	for name, c := range map[string]struct{ host, mapping, realm, says string }{
		"referral":                    {host: "one.brokers.test", realm: kafkatest.Realm},
		"referral to a third realm":   {host: "one.far.test", realm: kafkatest.FarRealm},
		"mapping to a third realm":    {host: "one.far.test", mapping: ".far.test = " + kafkatest.FarRealm, realm: kafkatest.FarRealm},
		"unknown after the referral":  {host: "two.brokers.test", says: "kafka/two.brokers.test@" + kafkatest.Realm},
		"host without a known realm":  {host: "one.unknown.test", says: "[domain_realm]"},
		"mapping to an unknown realm": {host: "one.far.test", mapping: ".far.test = NONE.EXAMPLE", says: "there is no cross-realm trust from the realm PEOPLE.TEST to NONE.EXAMPLE"},
	} {
		t.Run(name, func(t *testing.T) {
			conf := filepath.Join(t.TempDir(), "krb5.conf")
			first := "[libdefaults]\ndefault_realm = " + kafkatest.OtherRealm + "\n[domain_realm]\n" + c.mapping + "\n"
			require.NoError(t, os.WriteFile(conf, append([]byte(first), usual...), 0o600))
			client, err := kerberos.New(config.KafkaKerberos{ServiceName: "kafka", KeytabFile: keytab, ConfigFile: conf}, slog.New(slog.DiscardHandler))
			require.NoError(t, err)

			login, err := client.Begin(t.Context(), c.host)
			if c.says != "" {
				require.ErrorContains(t, err, c.says)
				return
			}
			require.NoError(t, err)
			require.Contains(t, string(login.Token), c.realm, "the ticket must contain the broker's realm in clear text")
			require.Contains(t, string(login.Token), c.host)
		})
	}
}
