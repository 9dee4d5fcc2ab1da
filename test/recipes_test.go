package test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/democluster"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

// standIns defines shell functions that replace the programs in the documented restart scripts. The functions print each
// restart, and simulate the scripts' lock with a directory named "lock". A restart fails if the broker's id equals $FAILS.
const standIns = `
restart() { echo "restarted $1"; [ "$1" != "$FAILS" ]; }
coordsvc() { command "$PROGRAM" "$@" --stable-for 0s; }
ssh() { case $2 in mkdir | rmdir) $2 lock ;; *) restart "$(echo "$1" | tr -dc 0-9)" ;; esac; }
kubectl() {
  case "$3 $4" in
    "create configmap") mkdir lock ;;
    "delete configmap") rmdir lock ;;
    "delete pod") restart "${5#kafka-}" ;;
    *) return 1 ;;
  esac
}
`

func TestDocumentedRestartOrderEndsWithTheActiveController(t *testing.T) {
	t.Parallel()
	inShells(t, []string{"sh", "bash", "zsh"}, restartOrderEndsWithTheActiveController)
}

// loopOverOrder matches the sentence that says what to write in the loop in place of the node ids.
var loopOverOrder = regexp.MustCompile("replace `1 2 3`[^`]* with `([^`]+)`")

func restartOrderEndsWithTheActiveController(t *testing.T, sh string) {
	requirePrograms(t, "jq")
	const page = "../docs/rolling-restart.md"
	text, err := os.ReadFile(page)
	require.NoError(t, err)
	ids := loopOverOrder.FindSubmatch(text)
	require.NotNil(t, ids)

	loop := fmt.Sprintf(`for b in %s; do printf '(%%s)' "$b"; done`, ids[1])
	script := `coordsvc() { echo "$RESPONSE"; return "$CODE"; }` + "\n" + blockWith(t, page, "activeController") + loop
	// The list has an address without a node id, and a broker with two addresses.
	const brokers = `"brokers": [{"nodeId": -1}, {"nodeId": 0}, {"nodeId": 10}, {"nodeId": 2}, {"nodeId": 2}]`
	run := func(field, code string) (string, error) {
		cmd := shellCommand(t.Context(), sh, "-c", script)
		cmd.Env = append(os.Environ(), "RESPONSE={"+field+brokers+"}", "CODE="+code)
		out, err := cmd.Output()
		return string(out), err
	}

	for field, want := range map[string]string{
		`"activeController": 0,`: "(2)(10)(0)",
		`"activeController": 2,`: "(0)(10)(2)",
		`"activeController": 7,`: "(0)(2)(10)", // a dedicated controller
		"":                       "(0)(2)(10)",
	} {
		order, err := run(field, "0")
		require.NoError(t, err, field)
		require.Equal(t, want, order, field)
	}

	_, err = run("", "1")
	require.Error(t, err, "the list may be incomplete, so the script must stop")
}

// A script from docs/rolling-restart.md must fail if coordsvc's check fails, if the lock is taken, or if any restart
// fails, even the last one. In every case, the script must leave the lock as it found it.
func TestDocumentedRestartScriptsStopAtTheFirstFailure(t *testing.T) {
	t.Parallel()
	inZshAnd(t, "bash", restartScriptsStopAtTheFirstFailure)
}

func restartScriptsStopAtTheFirstFailure(t *testing.T, sh string) {
	for name, c := range map[string]struct {
		scene, fails string
		locked       bool
		restarts     int
	}{
		"all return":                            {scene: "staging", restarts: 3},
		"the last restart fails":                {scene: "staging", fails: "3", restarts: 3},
		"the second broker is not safe to stop": {scene: "scratch", restarts: 1},
		"somebody has the lock":                 {scene: "staging", locked: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			layout := democluster.Scene(c.scene)
			layout.Listen = kafkatest.ListenReserved(t)
			cluster, err := democluster.Start(layout)
			require.NoError(t, err)
			t.Cleanup(cluster.Close)
			p := serve(t, cluster.Addrs())
			p.ready(t)

			shorter := strings.NewReplacer("https://coordsvc.example", "http://"+p.addresses["REST"], "--cluster prod", "--cluster=",
				"kafka-1.example:9092,kafka-2.example:9092,kafka-3.example:9092", strings.Join(cluster.Addrs(), ","))
			for _, sign := range []string{"systemctl", "kubectl"} {
				recipe, dir := blockWith(t, "../docs/rolling-restart.md", sign), t.TempDir()
				if c.locked {
					require.NoError(t, os.Mkdir(filepath.Join(dir, "lock"), 0o700))
				}
				cmd := shellCommand(t.Context(), sh, "-c", standIns+shorter.Replace(recipe))
				cmd.Dir, cmd.Env = dir, slices.Concat(command().Env, []string{"PROGRAM=" + program, "FAILS=" + c.fails})
				out, err := cmd.CombinedOutput()

				about := fmt.Sprintf("%s\n%s", recipe, out)
				require.Equal(t, name == "all return", err == nil, about)
				require.Equal(t, c.restarts, strings.Count(string(out), "restarted "), about)
				_, err = os.Stat(filepath.Join(dir, "lock"))
				require.Equal(t, c.locked, err == nil, "the lock must be as before: %s", about)
			}
		})
	}
}
