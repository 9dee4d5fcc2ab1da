package config

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var noKerberos = KafkaKerberos{ServiceName: "kafka"}

const (
	saslClient = "bootstrap.servers=a:1\nsecurity.protocol=SASL_PLAINTEXT\n"
	krb5Module = "com.sun.security.auth.module.Krb5LoginModule required "
	krb5Client = saslClient + "sasl.jaas.config=" + krb5Module
	keytabJAAS = "// for ZooKeeper\nClient { a.B required password=\"hunter2 }\"; };\n/* KafkaClient { */\nKafkaClient{\r\n" +
		krb5Module + "\nuseKeyTab=true // comment\nkeyTab=\"/k\" principal=\"app\";\n};\n"
)

func TestKerberosSettingsAreReadFromPropertiesAndJAASFiles(t *testing.T) {
	const javaOptions = "KAFKA_OPTS=-Djava.security.auth.login.config=/j -Djava.security.krb5.conf=/c"
	app := KafkaKerberos{ServiceName: "kafka", Principal: "app", KeytabFile: "/k"}
	cache := KafkaKerberos{ServiceName: "kafka", UseTicketCache: true}

	for name, tc := range map[string]struct {
		client, jaas, flags, variable string
		want                          KafkaKerberos
		warnings                      []string
		mistake                       string
	}{
		"only a service name": {client: saslClient + "sasl.kerberos.service.name=b", want: KafkaKerberos{ServiceName: "b"}},
		"Java's keytab":       {client: krb5Client + `useKeyTab="TRUE" storeKey=true doNotPrompt=true keyTab="/k" principal="app";`, want: app},
		"default keytab":      {client: krb5Client + "useKeyTab=true serviceName=b;", want: KafkaKerberos{ServiceName: "b", UseDefaultKeytab: true}},
		"ticket cache flag overrides the keytab": {client: krb5Client + "useKeyTab=true;", flags: "--kafka-sasl-kerberos-ticket-cache-file=/c",
			want: KafkaKerberos{ServiceName: "kafka", TicketCacheFile: "/c"}},
		"keyTab without useKeyTab": {client: krb5Client + `useTicketCache=true keyTab="/k";`, want: cache, warnings: []string{"without useKeyTab=true"}},
		"unknown option":           {client: krb5Client + "useTicketCache=true useFirstPass=true;", want: cache, warnings: []string{"option useFirstPass"}},
		"cache in a keyring": {client: krb5Client + `useTicketCache=true ticketCache="KEYRING:a";`,
			want: KafkaKerberos{ServiceName: "kafka", TicketCacheFile: "KEYRING:a"}},
		"IBM": {client: strings.Replace(krb5Client, "sun", "ibm", 1) + `useKeytab="file:///k" credsType=both principal=app;`, want: app},
		"librdkafka": {client: saslClient + "sasl.kerberos.keytab=FILE:/k\nsasl.kerberos.principal=app\n" +
			`sasl.kerberos.kinit.cmd=kinit -R || kinit -t "%{sasl.kerberos.keytab}" -k %{sasl.kerberos.principal}`, want: app},
		"custom kinit command": {client: saslClient + "sasl.kerberos.principal=kafkaclient\nsasl.kerberos.kinit.cmd=echo hunter2 | kinit",
			want: noKerberos, warnings: []string{"never runs"}},
		"shared principal":               {client: saslClient + "kerberos.domain.name=all.test", want: KafkaKerberos{ServiceName: "kafka", DomainName: "all.test"}},
		"shared principal in KAFKA_OPTS": {client: saslClient, variable: "KAFKA_OPTS=-Dkerberos.domain.name=all.test", want: noKerberos, warnings: []string{kerberosDomain}},
		"JAAS file":                      {jaas: keytabJAAS, want: app},
		"both files":                     {client: saslClient, jaas: keytabJAAS, want: app},
		"the properties file overrides the JAAS file": {client: krb5Client + "useTicketCache=true;", jaas: keytabJAAS, want: cache, warnings: []string{"has sasl.jaas.config"}},
		"another keytab":       {jaas: keytabJAAS, flags: "--kafka-sasl-kerberos-keytab-file=FILE:/o", want: KafkaKerberos{ServiceName: "kafka", KeytabFile: "/o"}},
		"another principal":    {client: krb5Client + `useKeyTab=true keyTab="/k" principal=b;`, flags: "--kafka-sasl-kerberos-principal=app", want: app},
		"KAFKA_OPTS":           {client: saslClient, variable: javaOptions, want: noKerberos, warnings: []string{jaasFile, kerberosConfig}},
		"KAFKA_OPTS and login": {jaas: keytabJAAS, variable: javaOptions, want: app, warnings: []string{kerberosConfig}},

		"password prompt":        {client: krb5Client + "principal=app;", mistake: "would ask for a password"},
		"two service names":      {client: krb5Client + "useKeyTab=true serviceName=a;\nsasl.kerberos.service.name=b", mistake: "differs from serviceName"},
		"no mechanism":           {client: saslClient + "sasl.jaas.config=a.PlainLoginModule required password=hunter2;", mistake: "does not match the login"},
		"no block":               {jaas: "Client { a.B required; };", mistake: "has no block KafkaClient"},
		"another module":         {jaas: "\nKafkaClient { a.B required password=hunter2; };", mistake: ":2): the login module a.B is not supported"},
		"no semicolon":           {jaas: "KafkaClient {\na.B required password=hunter2\n};", mistake: ":3: the final semicolon is missing"},
		"two modules":            {jaas: keytabJAAS + keytabJAAS, mistake: "more than one Krb5LoginModule"},
		"large JAAS file":        {jaas: strings.Repeat(" ", maxProperties+1), mistake: "is larger than"},
		"JAAS file without SASL": {client: "security.protocol=SSL", jaas: keytabJAAS, mistake: "no effect without kafka.sasl.mechanism"},
		"no GSSAPI":              {flags: "--kafka-sasl-kerberos-principal=a", mistake: "no effect without kafka.sasl.mechanism"},
		"different service names in two files": {client: saslClient + "sasl.kerberos.service.name=b", jaas: "KafkaClient {" + krb5Module + "useKeyTab=true serviceName=a;};",
			mistake: "differs from sasl.kerberos.service.name"},
	} {
		t.Run(name, func(t *testing.T) {
			args := strings.Fields(tc.flags)
			if tc.client != "" {
				args = append(args, "--command-config="+writeFile(t, tc.client))
			}
			if tc.jaas != "" {
				args = append(args, "--kafka-sasl-jaas-file="+writeFile(t, tc.jaas))
			}

			loaded, err := Load(Sources{Flags: parseFlags(t, args...), Environ: []string{"COORDSVC_KAFKA_BROKERS=a:1", tc.variable}})
			if tc.mistake != "" {
				require.ErrorContains(t, err, tc.mistake)
				require.NotContains(t, err.Error(), "hunter2")
				return
			}

			require.NoError(t, err)
			require.Equal(t, "GSSAPI", loaded.Kafka.SASL.Mechanism)
			require.Equal(t, tc.want, loaded.Kafka.SASL.Kerberos)
			require.Len(t, loaded.Warnings, len(tc.warnings))
			for i, warning := range loaded.Warnings {
				require.Contains(t, warning, tc.warnings[i])
				require.NotContains(t, warning, "hunter2")
			}
		})
	}
}

func TestClusterInheritsTopLevelKerberosSettingsUnlessItHasItsOwnCredentials(t *testing.T) {
	stray := writeProperties(t, "SASL_PLAINTEXT", "sasl.kerberos.service.name=b\nsasl.kerberos.keytab=/k\n")
	loaded, err := Load(Sources{File: writeFile(t, `
kafka:
  sasl: {mechanism: GSSAPI, kerberos: {principal: all, ticket-cache-file: "FILE:/c"}}
clusters:
  shared: {brokers: "a:1"}
  jaas: {brokers: "a:1", sasl: {jaas-file: `+writeFile(t, keytabJAAS)+`}}
  keytab: {brokers: "a:1", sasl: {kerberos: {keytab-file: /o}}}
  plain: {properties-file: `+stray+`}`)})
	require.NoError(t, err)
	require.Empty(t, loaded.Warnings)
	for i, want := range []KafkaKerberos{
		{ServiceName: "kafka", Principal: "all", TicketCacheFile: "/c"},
		{ServiceName: "kafka", Principal: "app", KeytabFile: "/k"},
		{ServiceName: "kafka", KeytabFile: "/o"},
		noKerberos,
	} {
		require.Equal(t, want, loaded.Clusters()[i].Kafka.SASL.Kerberos)
	}
}
