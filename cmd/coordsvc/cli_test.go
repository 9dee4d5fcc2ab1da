package main

import (
	"bytes"
	"context"
	"flag"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"
)

var update = flag.Bool("update", false, "rewrite the files in testdata")

func TestMain(m *testing.M) {
	debug.SetGCPercent(400) // with the default, garbage collection takes a third of the time, because the heap is so small
	goleak.VerifyTestMain(m)
}

// An outcome holds the exit code, the standard output and the standard error of a command.
type outcome struct {
	code     int
	out, err string
}

// coordsvc runs a coordsvc command that uses the real network, and waits for it to finish.
func coordsvc(t *testing.T, args ...string) outcome {
	t.Helper()
	return commandLine{args: args}.run(t)
}

type commandLine struct {
	network network // real sockets by default
	args    []string
	stdin   string
	env     []string
}

func (c commandLine) run(t *testing.T) outcome {
	t.Helper()
	var out, stderr bytes.Buffer
	env := c.env
	if !slices.ContainsFunc(env, func(variable string) bool { return strings.HasPrefix(variable, "TMPDIR=") }) {
		env = append(slices.Clip(env), "TMPDIR="+os.DevNull) // or the tests would share a ZooKeeper backoff in /tmp
	}
	code := run(t.Context(), append([]string{"coordsvc"}, c.args...), streams{strings.NewReader(c.stdin), &out, &stderr}, env, c.network.Network)
	return outcome{code, out.String(), stderr.String()}
}

// requireGoldenFile checks that got equals a file in testdata. With -update, it rewrites the file first.
func requireGoldenFile(t *testing.T, name, got string) {
	t.Helper()
	path := filepath.Join("testdata", name)
	if *update {
		require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
		require.NoError(t, os.WriteFile(path, []byte(got), 0o644))
	}
	want, err := os.ReadFile(path)
	require.NoError(t, err)
	require.Equal(t, string(want), got, "run go test ./cmd/coordsvc -update and look at the difference")
}

func TestHelpTextsMatchTheGoldenFiles(t *testing.T) {
	t.Setenv("COLUMNS", "100")
	for _, command := range []string{"", "serve", "demo", "lookup", "brokers", "healthcheck", "config", "version", "completion", "man"} {
		t.Run(command, func(t *testing.T) {
			got := coordsvc(t, strings.Fields(command+" --help")...)
			require.Zero(t, got.code)
			require.Empty(t, got.err)
			require.Contains(t, got.out, "Examples:\n\n    coordsvc "+command)
			requireGoldenFile(t, filepath.Join("help", "coordsvc "+command+".txt"), got.out)
		})
	}
}

func TestInvalidCommandLinePrintsAUsageError(t *testing.T) {
	t.Parallel()
	brokers := "--kafka-brokers=127.0.0.1:1"

	for _, tc := range []struct {
		args []string
		want string
	}{
		{nil, `coordsvc: a command is missing; try coordsvc demo, or see coordsvc --help`},
		{[]string{"lokup"}, `coordsvc: there is no command lokup, did you mean "lookup"? (see coordsvc --help)`},
		{[]string{"lookup", "k", "--group", "orders"}, `coordsvc: unknown flag --group: the keys are arguments, as in lookup orders (see coordsvc lookup --help)`},
		{[]string{"--kafka-brokers", "a:1", "lookup", "k"}, `coordsvc: unknown flag --kafka-brokers here: it goes after a command, as in coordsvc serve --kafka-brokers (see coordsvc --help)`},
		{[]string{"lookup", "--kafka-broker=a:1", "k"}, `coordsvc: unknown flag --kafka-broker, did you mean "--kafka-brokers"? (see coordsvc lookup --help)`},
		{[]string{"serve", "--log-levels=info"}, `coordsvc: unknown flag --log-levels, did you mean "--log-level"? (see coordsvc serve --help)`},
		{[]string{"serve", "extra"}, `coordsvc: unexpected argument extra (see coordsvc serve --help)`},
		{[]string{"serve", "--kafka-sasl-password=", "hunter2"}, `coordsvc: --kafka-sasl-password= has a space before its value; remove the space (see coordsvc serve --help)`},
		{[]string{"serve"}, "coordsvc: kafka.brokers: must be set: give --kafka-brokers or COORDSVC_KAFKA_BROKERS or the file's kafka.brokers, for example kafka-1.example:9092,kafka-2.example:9092"},
		{[]string{"lookup", "k"}, "coordsvc: Name a cluster with --kafka-brokers HOST:PORT, or a coordsvc service with --server URL."},
		{[]string{"lookup", brokers}, "coordsvc: no keys were given; pass them as arguments, or pass - to read them from standard input"},
		{[]string{"lookup", brokers, "-"}, "coordsvc: standard input has no key; give one key per line"},
		{[]string{"lookup", brokers, "-", "-"}, `coordsvc: "-" is given twice; standard input can be read only once`},
		{[]string{"lookup", brokers, "-t", "grp", "k"}, `coordsvc: --type: "grp" is not a key type; give group, transaction or share (see coordsvc lookup --help)`},
		{[]string{"lookup", brokers, "-o", "xml", "k"}, `coordsvc: --output must be one of "table","json" but got "xml" (see coordsvc lookup --help)`},
		{[]string{"lookup", brokers, "--timeout=0s", "k"}, "coordsvc: --timeout is 0s; it must be greater than zero"},
		{[]string{"lookup", brokers, "--timeout=5", "k"}, `coordsvc: --timeout: "5" has no unit; write 5s for seconds, or use ms, m or h (see coordsvc lookup --help)`},
		{[]string{"lookup", "--kafka-brokers", "kafka-1", "k"}, `coordsvc: kafka.brokers (flag --kafka-brokers): "kafka-1" has no port; a broker is given as host:port, here for example kafka-1:9092`},
		{[]string{"serve", "--kafka-brokers=a", "--grpc-address=localhost"}, `coordsvc: 2 settings are wrong:
  kafka.brokers (flag --kafka-brokers): "a" has no port; a broker is given as host:port, here for example a:9092
  grpc.address (flag --grpc-address): "localhost" has no port; give host:port, for example localhost:8080`},
		{[]string{"healthcheck", "--timeout=-1s"}, "coordsvc: --timeout is -1s; it must be greater than zero"},
		{[]string{"healthcheck", "--admin-address=:0"}, "coordsvc: admin.address is :0, and the service chose a port when it started; give that port with --admin-address"},
		{[]string{"completion", "csh"}, `coordsvc: <shell> must be one of "bash","zsh","fish" but got "csh" (see coordsvc completion --help)`},
		{[]string{"lookup", "k", "--bootstrap-server", "a"}, `coordsvc: kafka.brokers (flag --kafka-brokers): "a" has no port; a broker is given as host:port, here for example a:9092`},
		{[]string{"lookup", brokers, "--timeout=", "k"}, `coordsvc: --timeout: "" is not a duration; write for example 500ms, 5s, 3m or 1h30m (see coordsvc lookup --help)`},
		{[]string{"lookup", brokers, "--timeout=5x", "k"}, `coordsvc: --timeout: "5x" is not a duration; write for example 500ms, 5s, 3m or 1h30m (see coordsvc lookup --help)`},
		{[]string{"serve", "--kafka-brokers"}, `coordsvc: --kafka-brokers needs a value (see coordsvc serve --help)`},
		{[]string{"serve", "--kafka-brokers", "--log-level", "debug"}, `coordsvc: --kafka-brokers needs a value, and --log-level comes next (see coordsvc serve --help)`},
		{[]string{"lookup", "k", "--timeout"}, `coordsvc: --timeout needs a value (see coordsvc lookup --help)`},
		{[]string{"lookup", brokers, "k", "-o"}, `coordsvc: --output needs a value (see coordsvc lookup --help)`},
		{[]string{"config", brokers, "--config="}, `coordsvc: --config: names no file (see coordsvc config --help)`},
		{[]string{"lookup", brokers, "--kafka-discover-brokers", "False", "orders"}, `coordsvc: "False" after --kafka-discover-brokers may be its value or an argument; write --kafka-discover-brokers=false, or -- before an argument (see coordsvc lookup --help)`},
		{[]string{"version", "--config=x"}, `coordsvc: unknown flag --config (see coordsvc version --help)`},
	} {
		t.Run(strings.Join(tc.args, " "), func(t *testing.T) {
			got := coordsvc(t, tc.args...)
			require.Equal(t, outcome{exitUsage, "", tc.want + "\n"}, got)
		})
	}
}

// The synonyms are command and flag names that users know from other programs, such as --bootstrap-server.
func TestCommandLineAcceptsSynonymsAndCaseInsensitiveValues(t *testing.T) {
	const file = "COORDSVC_KAFKA_BROKERS=a:1"
	shown := func(args ...string) string {
		t.Helper()
		got := commandLine{args: args, env: []string{file}}.run(t)
		require.Zero(t, got.code, got.err)
		return got.out
	}

	for _, flag := range []string{"--kafka-brokers", "--bootstrap-server", "--bootstrap-servers", "--broker-list", "--brokers"} {
		require.Regexp(t, `(?m)^kafka.brokers +b:2,c:3 +flag --kafka-brokers$`, shown("config", flag, "b:2 c:3"))
	}
	require.Regexp(t, `(?m)^http.docs +false `, shown("config", "--http-docs", "No"))
	require.Regexp(t, `(?m)^http.docs +true .*(?s:.*)^log.level +debug `, shown("config", "--http-docs", "--log-level", "DEBUG"))
	require.Equal(t, shown("config", "-o", "json"), shown("config", "--json"))
	require.Equal(t, shown("config", "-o", "json"), shown("config", "-o", "JSON"))
	require.Equal(t, shown("completion", "bash"), shown("completion", "Bash"))
	require.Equal(t, coordsvc(t, "serve", "--help"), coordsvc(t, "run", "--help"))
}

func TestVersionPrintsTheBuildAndTheSupportedKafkaAPIs(t *testing.T) {
	got := coordsvc(t, "version")
	require.Zero(t, got.code)
	first, rest, _ := strings.Cut(got.out, "\n")
	require.Regexp(t, `^coordsvc \S+ \(commit .+, go1\.\d+.*, \w+/\w+\)$`, first)

	require.Equal(t, `
KAFKA API                   KEY  VERSIONS
Metadata                    3    0-12
OffsetFetch                 9    2-8
FindCoordinator             10   0-6
DescribeGroups              15   0-6
ListGroups                  16   0-5
SaslHandshake               17   0-1
ApiVersions                 18   0-5
DescribeAcls                29   0-3
DescribeConfigs             32   0-4
DescribeLogDirs             35   0-5
SaslAuthenticate            36   0-2
ListPartitionReassignments  46   0-0
DescribeQuorum              55   0-2
DescribeCluster             60   0-2
DescribeTransactions        65   0-0
ListTransactions            66   0-0
ConsumerGroupDescribe       69   0-1
ShareGroupDescribe          77   0-1
ReadShareGroupStateSummary  87   1-1
StreamsGroupDescribe        89   0-1
`, rest)

	require.Equal(t, outcome{exitOK, first + "\n", ""}, coordsvc(t, "--version"))
	require.Equal(t, outcome{exitOK, first + "\n", ""}, coordsvc(t, "serve", "--version"))
}

func TestConfigCommandPrintsTheSettingsInTableJSONAndYAMLFormats(t *testing.T) {
	file := filepath.Join(t.TempDir(), "coordsvc.yaml")
	require.NoError(t, os.WriteFile(file, []byte("kafka:\n  brokers:\n    - kafka-1.example:9092\n    - '[2001:db8::1]:9092'\n  client-id: \"a: #b\\\\\"\n"), 0o600))
	c := commandLine{
		args: []string{"config", "--config", file, "--log-format=json", "--kafka-discover-brokers=false"},
		env:  []string{"COORDSVC_POOL_MAX_IDLE_TIME=90s", "COORDSVC_LOG_LEVEL=", "HOME=/root"},
	}

	t.Run("table", func(t *testing.T) {
		got := c.run(t)
		require.Zero(t, got.code, got.err)
		requireGoldenFile(t, "config.txt", strings.ReplaceAll(got.out, file, "FILE"))
	})

	t.Run("json", func(t *testing.T) {
		c := c
		c.args = append([]string{}, append(c.args, "-o", "json")...)
		got := c.run(t)
		require.Zero(t, got.code, got.err)
		requireGoldenFile(t, "config.json", strings.ReplaceAll(got.out, file, "FILE"))
	})

	t.Run("the YAML output loads as a settings file with the same values", func(t *testing.T) {
		values := func(table string) []string {
			var values []string
			for line := range strings.Lines(table) {
				values = append(values, strings.Join(strings.Fields(line)[:2], " "))
			}
			return values
		}
		yaml := commandLine{args: append(append([]string{}, c.args...), "-o", "yaml"), env: c.env}.run(t)
		require.Zero(t, yaml.code, yaml.err)
		written := filepath.Join(t.TempDir(), "written.yaml")
		require.NoError(t, os.WriteFile(written, []byte(yaml.out), 0o600))
		again := coordsvc(t, "config", "--config", written)
		require.Zero(t, again.code, again.err)
		require.Equal(t, values(c.run(t).out), values(again.out))
	})

	t.Run("the settings are printed even if one is invalid", func(t *testing.T) {
		got := coordsvc(t, "config", "--log-level=loud", "--kafka-brokers=a:1")
		require.Equal(t, exitUsage, got.code)
		require.Regexp(t, `(?m)^kafka.brokers +a:1 `, got.out)
		require.Equal(t, "coordsvc: log.level (flag --log-level): \"loud\" is not one of debug, info, warn, error\n", got.err)
	})
}

func TestExitCodeDefaultsToOneForAnUnclassifiedError(t *testing.T) {
	var stderr bytes.Buffer
	inv := &invocation{ctx: context.Background(), streams: streams{err: &stderr}}
	require.Equal(t, exitFailed, inv.fail(os.ErrClosed))
	require.Equal(t, "coordsvc: file already closed\n", stderr.String())
	require.Equal(t, exitInterrupted, inv.fail(errInterrupted))
}

func TestHelpCommandPrintsTheSameAsTheHelpFlag(t *testing.T) {
	for _, words := range [][]string{nil, {"lookup"}} {
		want := coordsvc(t, append(slices.Clone(words), "--help")...)
		require.Equal(t, exitOK, want.code)
		require.Equal(t, want, coordsvc(t, append([]string{"help"}, words...)...))
	}
}
