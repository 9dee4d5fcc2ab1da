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
		demo     = "COORDSVC_SERVER=$url "
		brokers  = "COORDSVC_KAFKA_BROKERS="
		personal = "XDG_CONFIG_HOME=$dir"
		refusal  = "points to the demo, but file "
	)
	for name, c := range map[string]struct {
		env, flags, file string
		says             string // part of the expected error; empty if the commands must succeed
	}{
		"brokers in a variable":        {env: demo + brokers + "$other", says: "than environment COORDSVC_KAFKA_BROKERS"},
		"a settings file":              {env: demo, flags: "--config $file", file: "kafka: {brokers: '$other'}", says: "than file "},
		"the personal file":            {env: demo + personal, file: "kafka: {brokers: '$other'}", says: refusal},
		"one of the demo's brokers":    {env: demo + personal, file: "kafka: {brokers: '$own,$other'}", says: refusal},
		"a named cluster":              {env: demo + personal, file: "clusters: {prod: {brokers: '$other'}}", says: refusal},
		"another service":              {env: demo + personal, file: "server: http://$other", says: refusal},
		"the demo's brokers left over": {env: brokers + "$own " + personal, file: "kafka: {brokers: '$other'}", says: refusal},
		"the demo in the file":         {flags: "--config $file", file: "{server: '$url', kafka: {brokers: '$other'}}", says: refusal},
		"a current cluster":            {env: demo + "COORDSVC_CLUSTER=prod", says: `there is no cluster "prod"`},

		"only COORDSVC_SERVER":         {env: demo},
		"an empty variable":            {env: demo + brokers},
		"a file without brokers":       {env: demo + "COORDSVC_CONFIG=$file", file: "server: $url/"},
		"only the demo's brokers":      {env: brokers + "$own"},
		"the demo and its brokers":     {env: demo + personal, file: "kafka: {brokers: 'PLAINTEXT://localhost:$port'}"},
		"the demo as a flag":           {env: brokers + "$other " + personal, flags: "--server $url", file: "kafka: {brokers: '$other'}"},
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
