package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/alecthomas/kong"
	"github.com/stretchr/testify/require"
)

func TestNamedClustersInheritAndOverrideTheKafkaSection(t *testing.T) {
	client := writeProperties(t, "SASL_PLAINTEXT", "client.id=of-the-client\n")
	path := writeFile(t, `
kafka:
  client-id: shared
  tls: {enabled: true, ca-file: /ca.pem}
  sasl: {username: coordsvc, password: of-all}
clusters:
  prod-eu:
    brokers: [eu-1:9093, eu-2:9093]
    sasl: {mechanism: SCRAM-SHA-512, password-file: /run/secrets/eu}
  Staging: {properties-file: `+client+`}
  dev:
    brokers: PLAINTEXT://dev:9092
`)

	loaded, err := Load(Sources{File: path, Environ: []string{"COORDSVC_KAFKA_REQUEST_TIMEOUT=3s"}, Require: []string{brokersSetting}})
	require.NoError(t, err)
	clusters := loaded.Clusters()
	require.Len(t, clusters, 3, "kafka.brokers is not set")
	require.Equal(t, []string{"prod-eu", "Staging", "dev"}, []string{clusters[0].Cluster, clusters[1].Cluster, clusters[2].Cluster})
	for _, c := range clusters {
		require.Equal(t, "3s", c.Kafka.RequestTimeout.String())
	}

	eu, staging, dev := clusters[0], clusters[1], clusters[2]
	require.Equal(t, []string{"eu-1:9093", "eu-2:9093"}, eu.Kafka.Brokers)
	require.Equal(t, "shared", eu.Kafka.ClientID)
	require.Equal(t, KafkaTLS{Enabled: true, CAFile: "/ca.pem"}, eu.Kafka.TLS)
	require.Equal(t, KafkaSASL{Mechanism: "SCRAM-SHA-512", Username: "coordsvc", PasswordFile: "/run/secrets/eu", Kerberos: noKerberos}, eu.Kafka.SASL)
	require.Equal(t, path+":9", eu.Origin("kafka.sasl.password-file").Name)

	require.Equal(t, []string{"a:1"}, staging.Kafka.Brokers)
	require.Equal(t, "of-the-client", staging.Kafka.ClientID, "a cluster's own properties file overrides the kafka section")
	require.Equal(t, KafkaTLS{}, staging.Kafka.TLS)
	require.Equal(t, KafkaSASL{Mechanism: "PLAIN", Username: "alice", PasswordFile: client, Kerberos: noKerberos}, staging.Kafka.SASL)

	require.Equal(t, []string{"dev:9092"}, dev.Kafka.Brokers)
	require.Equal(t, KafkaTLS{}, dev.Kafka.TLS)
	require.Equal(t, KafkaSASL{Kerberos: noKerberos}, dev.Kafka.SASL)
}

func TestConfigEntriesIncludeTheSettingsThatAClusterInherits(t *testing.T) {
	path := writeFile(t, "kafka: {sasl: {mechanism: PLAIN, username: u, password: hunter2}}\nclusters: {eu.1: {brokers: 'a:1'}}\n")
	loaded, err := Load(Sources{File: path})
	require.NoError(t, err)
	entries := loaded.Entries()[len(table):]
	var texts []string
	for _, e := range entries {
		texts = append(texts, e.Name()+" "+e.Value+" "+e.Origin.Name)
	}
	require.Equal(t, []string{"clusters.eu.1.brokers a:1 " + path + ":2", "clusters.eu.1.sasl.mechanism PLAIN " + path + ":1",
		"clusters.eu.1.sasl.username u " + path + ":1", "clusters.eu.1.sasl.password [redacted] " + path + ":1"}, texts)
	require.Equal(t, []string{"clusters", "eu.1", "sasl", "username"}, entries[2].Keys())
}

func TestDefaultClusterComesFirstAmongTheConfiguredClusters(t *testing.T) {
	path := writeFile(t, "kafka: {brokers: 'a:1', tls: {enabled: true}}\nclusters: {b: {brokers: 'b:1', tls: {enabled: no}}}\n")
	loaded, err := Load(Sources{File: path})
	require.NoError(t, err)
	clusters := loaded.Clusters()
	require.Len(t, clusters, 2)
	require.Same(t, loaded, clusters[0])
	require.True(t, clusters[0].Kafka.TLS.Enabled)
	require.False(t, clusters[1].Kafka.TLS.Enabled)
}

func TestLoadRejectsAnInvalidClustersSection(t *testing.T) {
	for text, want := range map[string]string{
		"clusters: [a]":                            "clusters (file f:1): must map each cluster's name to its settings: write the name, and indent settings such as brokers: below it",
		"clusters: {a: {brokers: 'x:1'}, A: {}}":   "clusters.A (file f:1): there is already a cluster a (file f:1), and names are case-insensitive",
		"clusters: {a b: {brokers: 'x:1'}}":        `clusters (file f:1): "a b" cannot be the name of a cluster, because it is part of URLs and metrics; use up to 63 letters, digits, -, _ and dots, and begin with a letter or a digit`,
		"clusters:\n  a:\n    client-id: x":        "clusters.a.brokers (file f:2): must be set, for example kafka-1.example:9092,kafka-2.example:9092",
		"clusters:\n  a:":                          "clusters.a.brokers (file f:2): must be set, for example kafka-1.example:9092,kafka-2.example:9092",
		"clusters:\n  a: x:1":                      "clusters.a (file f:2): is a group of settings, not a value",
		"clusters: {a: {broker: 'x:1'}}":           "clusters.a.broker (file f:1): there is no such setting; did you mean clusters.a.brokers?",
		"clusters: {a: {brokers: 'x:1', pool: 1}}": "clusters.a.pool (file f:1): there is no such setting",
		"clusters: {a: {brokers: 'x:1', sasl: {username: u, mechanism: PLAIN}}}": "clusters.a.sasl.mechanism (file f:1): PLAIN needs clusters.a.sasl.password or clusters.a.sasl.password-file",
		"clusters: {a: {brokers: 'x:1', tls: {ca-file: /ca}}}":                   "clusters.a.tls.ca-file (file f:1): it has no effect while clusters.a.tls.enabled is false (default)",
		"clusters: {a: {brokers: 'x:1', dial-timeout: soon}}":                    `clusters.a.dial-timeout (file f:1): `,
		"cluster: {a: {brokers: 'x:1'}}":                                         "cluster (file f:1): there is no such setting; did you mean clusters?",
	} {
		path := writeFile(t, text)
		_, err := Load(Sources{File: path})
		require.ErrorContains(t, err, strings.ReplaceAll(want, "file f:", "file "+path+":"), text)
	}
}

// Every named cluster inherits the kafka section, but an error in that section must not be repeated for each cluster.
func TestErrorInTheSharedKafkaSectionIsReportedOnce(t *testing.T) {
	_, err := Load(Sources{File: writeFile(t, "kafka: {dial-timeout: soon}\nclusters: {a: {brokers: 'x:1'}, b: {brokers: 'x:2'}}")})
	require.Equal(t, 1, strings.Count(err.Error(), "soon"), err)
}

func TestLoadSkipsTheClustersSectionIfToldToIgnoreTheKafkaSection(t *testing.T) {
	loaded, err := Load(Sources{File: writeFile(t, "clusters: {a: {brokers: 'x:1'}}"), Ignore: []string{"kafka"}})
	require.NoError(t, err)
	require.Empty(t, loaded.Clusters())
}

func TestFlagsOverrideTheConfigFileSettingsOfTheSelectedCluster(t *testing.T) {
	flags := NewFlags("kafka")
	parser, err := kong.New(&struct {
		Flags any `embed:""`
	}{flags.Fields()})
	require.NoError(t, err)
	_, err = parser.Parse([]string{"--kafka-client-id=mine", "--kafka-properties-file=/missing", "--kafka-sasl-username=me"})
	require.NoError(t, err)
	path := writeFile(t, `
clusters:
  a: {brokers: 'a:1', client-id: own, sasl: {mechanism: PLAIN, username: u, password: p}}
  b: {brokers: 'b:1'}
`)

	loaded, err := Load(Sources{File: path, Flags: flags, OneCluster: true})
	require.ErrorContains(t, err, "cannot read the file: open /missing")

	a, err := loaded.Select("A")
	require.NoError(t, err)
	require.Equal(t, []string{"a:1"}, a.Kafka.Brokers)
	require.Equal(t, "mine", a.Kafka.ClientID)
	require.Equal(t, "me", a.Kafka.SASL.Username)

	_, err = loaded.Select("b")
	require.EqualError(t, err, "clusters.b.sasl.username (flag --kafka-sasl-username): it has no effect without clusters.b.sasl.mechanism")
}

// A named cluster inherits the default password only if the cluster uses SASL and keeps the default username.
func TestClusterInheritsTheDefaultPasswordOnlyWithTheDefaultUsername(t *testing.T) {
	client := writeProperties(t, "PLAINTEXT", "")
	shared := "kafka: {brokers: ['SASL_SSL://k:1'], sasl: {mechanism: PLAIN, username: common, password: hunter2}}\nclusters:\n"
	load := func(cluster string) (*Loaded, error) {
		loaded, err := Load(Sources{File: writeFile(t, shared+"  a: "+cluster)})
		if err != nil {
			return nil, err
		}
		return loaded.Select("a")
	}

	for cluster, want := range map[string]struct {
		tls      bool
		username string
	}{
		"{brokers: 'a:1'}":                  {true, "common"},
		"{brokers: 'SSL://a:1'}":            {true, ""},
		"{brokers: 'PLAINTEXT://a:1'}":      {false, ""},
		"{properties-file: " + client + "}": {false, ""},
	} {
		a, err := load(cluster)
		require.NoError(t, err, cluster)
		require.Equal(t, want.tls, a.Kafka.TLS.Enabled, cluster)
		require.Equal(t, want.username, a.Kafka.SASL.Username, cluster)
		require.Equal(t, want.username == "", a.Kafka.SASL.Password == "", cluster)
	}

	_, err := load("{brokers: 'a:1', sasl: {username: other}}")
	require.ErrorContains(t, err, "PLAIN needs clusters.a.sasl.password or clusters.a.sasl.password-file")
	_, err = load("{brokers: 'u:hunter3@a:1'}")
	require.ErrorContains(t, err, `clusters.a.brokers (`)
	require.NotContains(t, err.Error(), "hunter")
}

// The output of "coordsvc config -o yaml" must keep the prefix PLAINTEXT://, because a user may save that output as a
// settings file. Cluster "a" uses the prefix to opt out of the shared TLS and SASL settings, so without the prefix it
// would inherit them.
func TestPrintedConfigKeepsTheProtocolPrefixOfBrokerAddresses(t *testing.T) {
	path := writeFile(t, "kafka: {sasl: {mechanism: PLAIN, username: u, password: p}}\nclusters: {a: {brokers: 'PLAINTEXT://a:1,b:1'}}")
	loaded, err := Load(Sources{File: path})
	require.NoError(t, err)
	entries := loaded.Entries()[len(table):]
	require.Equal(t, "PLAINTEXT://a:1,PLAINTEXT://b:1", entries[0].Value)
}

// With Sources.OneCluster, Load doesn't report invalid values in the "clusters" section. Select reports them instead, and
// only for the selected cluster.
func TestInvalidSettingsOfOneClusterDoNotPreventSelectingAnother(t *testing.T) {
	file := writeFile(t, "kafka: {brokers: 'SSL://k:1'}\nclusters: {a: {brokers: 'PLAINTEXT://a:1'}, b: {properties-file: /missing}, c: {brokers: 'c:1', sasl: {mechanism: PLAIN}}}")
	_, err := Load(Sources{File: file})
	require.Error(t, err)
	loaded, err := Load(Sources{File: file, OneCluster: true})
	require.NoError(t, err)
	for range 2 {
		a, err := loaded.Select("a")
		require.NoError(t, err)
		require.False(t, a.Kafka.TLS.Enabled)
	}
	_, err = loaded.Select("b")
	require.ErrorContains(t, err, "clusters.b.properties-file (file "+file+":2): cannot read the file")
	_, err = loaded.Select("c")
	require.ErrorContains(t, err, "PLAIN needs clusters.c.sasl.username")
}

func TestPersonalConfigFileIsLoadedWhenNoOtherFileIsGiven(t *testing.T) {
	home := t.TempDir()
	folder := filepath.Join(home, ".config", "coordsvc")
	require.NoError(t, os.MkdirAll(folder, 0o700))
	load := func(sources Sources) string {
		sources.Environ = append(sources.Environ, "HOME="+home)
		loaded, err := Load(sources)
		require.NoError(t, err)
		return strings.Join(loaded.Kafka.Brokers, ",")
	}

	require.Empty(t, load(Sources{Personal: true}), "the file is optional")
	require.NoError(t, os.WriteFile(filepath.Join(folder, "config.yaml"), []byte("kafka: {brokers: 'mine:1'}"), 0o600))
	require.Equal(t, "mine:1", load(Sources{Personal: true}))
	require.Empty(t, load(Sources{}))
	require.Empty(t, load(Sources{Personal: true, Environ: []string{"XDG_CONFIG_HOME=" + t.TempDir()}}))
	require.Equal(t, "mine:1", load(Sources{Personal: true, Environ: []string{"XDG_CONFIG_HOME=relative"}}))
	require.Empty(t, load(Sources{Personal: true, Environ: []string{"XDG_CONFIG_HOME=" + filepath.Join(folder, "config.yaml")}}), "XDG_CONFIG_HOME is not a directory")

	other := writeFile(t, "kafka: {brokers: 'other:1'}")
	require.Equal(t, "other:1", load(Sources{Personal: true, File: other}))
	require.Equal(t, "other:1", load(Sources{Personal: true, Environ: []string{ConfigEnv + "=" + other}}))
	_, err := Load(Sources{Personal: true, Environ: []string{"HOME=" + home, ConfigEnv + "=/missing"}})
	require.ErrorContains(t, err, "environment COORDSVC_CONFIG: cannot read the settings file")

	text := "kafka: {tls: {enabled: yes, ca-file: ca.pem}}\nclusters: {a: {brokers: 'a:1', tls: {ca-file: /ca.pem}}, b: {brokers: 'b:1'}}"
	require.NoError(t, os.WriteFile(filepath.Join(folder, "config.yaml"), []byte(text), 0o600))
	loaded, err := Load(Sources{Personal: true, Environ: []string{"HOME=" + home}})
	require.NoError(t, err)
	require.Equal(t, "/ca.pem", loaded.Clusters()[0].Kafka.TLS.CAFile)
	require.Equal(t, filepath.Join(folder, "ca.pem"), loaded.Clusters()[1].Kafka.TLS.CAFile, "relative paths start at the directory of the settings file")
}
