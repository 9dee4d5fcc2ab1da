package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/democluster"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// If the settings leave it unclear whether the user means the demo or another cluster, ok-to-stop and is-whole must refuse
// to run. Otherwise a user could mistake a result about the demo for a result about their own cluster.
func TestOkToStopAndHealthCommandsRejectAMixOfDemoAndRealClusterSettings(t *testing.T) {
	t.Parallel()
	const (
		demo    = "COORDSVC_SERVER=$url "
		brokers = "COORDSVC_KAFKA_BROKERS="
		inFile  = "config.yaml:1 names other brokers"
	)
	for name, c := range map[string]struct {
		env, flags, file string
		says             string // part of the expected error; empty if the commands must succeed
	}{
		"brokers in a variable":           {env: demo + brokers + "$other", says: "unset one of them"},
		"--server and a brokers variable": {env: brokers + "$other", flags: "--server $url", says: "to check the demo, unset COORDSVC_KAFKA_BROKERS"},
		"demo brokers mixed with others":  {env: brokers + "$own,$other", flags: "--server $url", says: "names other brokers"},
		"a properties file":               {env: demo + "COORDSVC_KAFKA_PROPERTIES_FILE=$file", file: "bootstrap.servers=$other", says: "unset one of them"},
		"a settings file":                 {env: demo + "COORDSVC_CONFIG=$file", file: "kafka: {brokers: '$other'}", says: inFile},
		"a settings file as a flag":       {env: demo, flags: "--config $file", file: "kafka: {brokers: '$other'}", says: inFile},
		"the personal file":               {env: demo + "XDG_CONFIG_HOME=$dir", file: "kafka: {brokers: '$other'}", says: inFile},
		"a named cluster":                 {env: demo + "COORDSVC_CONFIG=$file", file: "clusters: {prod: {brokers: '$other'}}", says: inFile},
		"a current cluster":               {env: demo + "COORDSVC_CLUSTER=prod", says: `there is no cluster "prod"`},
		"another service":                 {env: demo + "COORDSVC_CONFIG=$file", file: "server: http://$other", says: "names another service"},
		"the demo in the file":            {flags: "--config $file", file: "{server: '$url', kafka: {brokers: '$other'}}", says: "remove the demo from the file"},
		"the demo's brokers left over":    {env: brokers + "$own", flags: "--command-config $file", file: "bootstrap.servers=$other", says: "would replace all bootstrap servers"},

		"only COORDSVC_SERVER":         {env: demo},
		"an empty variable":            {env: demo + brokers},
		"a file without brokers":       {env: demo + "COORDSVC_CONFIG=$file", file: "server: $url/"},
		"only the demo's brokers":      {env: brokers + "$own"},
		"the demo and its brokers":     {env: brokers + "$own", flags: "--server $url"},
		"the demo's brokers as a URL":  {env: brokers + "PLAINTEXT://localhost:$port", flags: "--server $url"},
		"the demo as a flag":           {env: demo + "COORDSVC_CONFIG=$file", flags: "--server $url", file: "kafka: {brokers: '$other'}"},
		"the demo's brokers as a flag": {env: brokers + "$other", flags: "--kafka-brokers $own"},
		"the demo as a named cluster":  {flags: "--config $file --cluster demo", file: "clusters: {demo: {brokers: '$own'}, prod: {brokers: '$other'}}"},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, n network) {
				s := n.startStage(t, "staging")
				s.serve(t)

				dir := t.TempDir()
				file := filepath.Join(dir, "coordsvc", "config.yaml")
				own := s.cluster.Addrs()[0]
				_, port, _ := strings.Cut(own, ":")
				fill := strings.NewReplacer("$url", s.url, "$own", own, "$port", port, "$other", n.freeAddress(t), "$dir", dir, "$file", file).Replace
				require.NoError(t, os.Mkdir(filepath.Dir(file), 0o700))
				require.NoError(t, os.WriteFile(file, []byte(fill(c.file)), 0o600))

				// The last command waits for broker 7, which the demo doesn't have, so it can never succeed. Run it only in
				// the cases that expect a usage error.
				commands := []string{"ok-to-stop 2", "is-whole -o json", "ok-to-stop 2 --wait 10m -o json", "is-whole 7 --wait 10m"}
				if c.says == "" {
					commands = commands[:3]
				}
				for _, command := range commands {
					began := time.Now()
					args := slices.Concat(splitArgs(command), strings.Fields(fill(c.flags)))
					got := commandLine{network: n, args: args, env: strings.Fields(fill(c.env))}.run(t)
					if c.says == "" {
						require.Equal(t, exitOK, got.code, got.err)
						continue
					}

					require.Equal(t, exitUsage, got.code, got.err)
					require.Contains(t, got.err, c.says)
					require.NotContains(t, got.err, "It is safe")
					require.Empty(t, got.out)
					require.Less(t, time.Since(began), minPause)
				}
			})
		})
	}
}

func TestServerFlagDecidesIfTheEnvironmentSetsBothServerAndBrokers(t *testing.T) {
	simulate(t, func(t *testing.T, n network) {
		layout := democluster.Scene("staging")
		layout.Alter = func(_ int32, resp kafkawire.Response) {
			if metadata, ok := resp.(*kafkawire.MetadataResponse); ok {
				metadata.ClusterID = "production"
			}
		}
		s := n.startLayout(t, layout)
		s.serve(t)

		env := []string{"COORDSVC_SERVER=" + s.url, "COORDSVC_KAFKA_BROKERS=" + n.freeAddress(t)}
		for _, command := range []string{"ok-to-stop 2", "is-whole"} {
			got := commandLine{network: n, args: splitArgs(command), env: env}.run(t)
			require.Equal(t, exitUsage, got.code, got.err)

			got = commandLine{network: n, args: splitArgs(command + " --server " + s.url), env: env}.run(t)
			require.Equal(t, exitOK, got.code, got.err)
		}
	})
}

// The documented repair steps pass --kafka-brokers "$BROKER", which is empty if the user forgot to set the variable. The
// command must then fail with a usage error, and not fall back to COORDSVC_SERVER.
func TestEmptyValueForTheKafkaBrokersFlagIsAUsageError(t *testing.T) {
	simulate(t, func(t *testing.T, n network) {
		s := n.startStage(t, "staging")
		s.serve(t)

		got := s.runViaService(t, "is-whole", "--kafka-brokers", "")
		require.Equal(t, exitUsage, got.code, got.err)
	})
}
