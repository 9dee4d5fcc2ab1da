package test

import (
	"bufio"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/console/consoletest"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
)

// readmeCommands returns the commands from the README's table as a script. It adds --until-stable to "coordsvc watch", so
// that this command exits.
func readmeCommands(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile("../README.md")
	require.NoError(t, err)
	var script string
	for _, row := range regexp.MustCompile("(?m)\\| `(coordsvc .+)` \\|$").FindAllStringSubmatch(string(text), -1) {
		script += strings.Replace(row[1], "watch", "watch --until-stable 1ms", 1) + "\n"
	}
	require.GreaterOrEqual(t, strings.Count(script, "\n"), 7)
	return script
}

// onlyAURLAndAToken checks that the README's commands work for a user who has no Kafka credentials. The user connects to a
// coordsvc service, which uses TLS, requires a token and enforces an access policy.
func onlyAURLAndAToken(t *testing.T, o operator, cluster *kafkatest.Cluster) {
	o.commitOffset("orders")
	ca := kafkatest.NewAuthority(t, "platform")
	own := ca.Issue("coordsvc", "127.0.0.1")
	p := serve(t, cluster.Bootstrap(), "--tls-enabled",
		"--tls-cert-file", testenv.File(t, "file", string(own.CertPEM)), "--tls-key-file", testenv.File(t, "file", string(own.KeyPEM)),
		"--auth-token-file", testenv.File(t, "file", "oncall:"+consoletest.OnCall),
		"--auth-policy-file", testenv.File(t, "file", `rules: [{callers: ["token:oncall"], prefixes: [orders]}]`))
	script := "coordsvc is-whole --wait 2m --stable-for 0s\n" + readmeCommands(t) + "coordsvc keys -o name | coordsvc explain -"
	cmd := shellCommand(t.Context(), zshInFullRun(t, "bash"), "-exo", "pipefail", "-c", script)
	cmd.Env = []string{"PATH=" + filepath.Dir(program), "COORDSVC_CA_FILE=" + testenv.File(t, "file", string(ca.PEM)),
		"COORDSVC_SERVER=https://" + p.addresses["REST"], "COORDSVC_TOKEN=" + consoletest.OnCall}
	cmd.Env = append(cmd.Env, callTimeoutEnv()...)
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.Contains(t, string(out), "It is safe to stop broker 2")
}

func TestReadmeCommandsWorkAgainstTheDemo(t *testing.T) {
	t.Parallel()
	inZshAnd(t, "bash", readmeCommandsWorkAgainstTheDemo)
}

func readmeCommandsWorkAgainstTheDemo(t *testing.T, sh string) {
	demo := command("demo", "--http-address=127.0.0.1:0", "--grpc-address=127.0.0.1:0", "--admin-address=127.0.0.1:0")
	printed, err := demo.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, demo.Start())
	defer func() {
		require.NoError(t, demo.Process.Kill())
		_ = demo.Wait() // the error only says that the process was killed
	}()
	lines := bufio.NewScanner(printed)
	for !strings.HasPrefix(lines.Text(), "  export ") {
		require.True(t, lines.Scan(), "the demo prints no export line")
	}
	cmd := shellCommand(t.Context(), sh, "-ex", "-c", lines.Text()+"\n"+readmeCommands(t))
	cmd.Env = command().Env
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
}
