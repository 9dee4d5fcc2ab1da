package test

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/democluster"
	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
	"github.com/coordsvc/coordsvc/kafkawire"
)

var (
	// exampleBrokers matches a list of brokers in the manual or in a help text.
	exampleBrokers = regexp.MustCompile(`(,?kafka-\d(\.example)?:9092)+`)
	ansibleCommand = regexp.MustCompile(`ansible\.builtin\.command: (.*\n)`)
	waitingExample = regexp.MustCompile(`(?m)^ +coordsvc .*--wait (.*\\\n)*.*`)
)

// restartRecipes returns the documented shell scripts that check a cluster before or after a broker restart. It takes them
// from the manual and from the help texts.
func restartRecipes(t *testing.T) map[string]string {
	t.Helper()
	const page = "../docs/rolling-restart.md"
	recipes := map[string]string{
		"plain machines": blockWith(t, page, "systemctl"),
		"Kubernetes":     blockWith(t, page, "kubectl"),
		"repairs":        blockWith(t, repairsPage, "BROKER=") + blockWith(t, repairsPage, "is-whole"),
	}

	text, err := os.ReadFile(page)
	require.NoError(t, err)
	var playbook strings.Builder
	for _, task := range ansibleCommand.FindAllStringSubmatch(string(text), -1) {
		playbook.WriteString(strings.ReplaceAll(task[1], "{{ node_id }}", "2"))
	}
	recipes["Ansible"] = playbook.String()

	for _, name := range []string{"ok-to-stop", "is-whole"} {
		help, err := command(name, "--help").Output()
		require.NoError(t, err)
		recipes["help of "+name] = waitingExample.FindString(string(help))
	}
	return recipes
}

// startClusterWithID starts a healthy simulated cluster that reports the given cluster id, and returns the brokers'
// addresses.
func startClusterWithID(t *testing.T, id string) []string {
	t.Helper()
	layout := democluster.Scene("staging")
	layout.Alter = func(_ int32, resp kafkawire.Response) {
		if metadata, ok := resp.(*kafkawire.MetadataResponse); ok {
			metadata.ClusterID = id
		}
	}

	cluster, err := democluster.Start(layout)
	require.NoError(t, err)
	t.Cleanup(cluster.Close)
	return cluster.Addrs()
}

// Each documented restart script must check the cluster that it names, even if a COORDSVC_ environment variable points to
// another cluster. Otherwise the script could approve a restart after checking the wrong cluster.
func TestNoVariableRedirectsARestartRecipe(t *testing.T) {
	t.Parallel()
	inZshAnd(t, "sh", recipesIgnoreVariables)
}

func recipesIgnoreVariables(t *testing.T, sh string) {
	prod := strings.Join(startClusterWithID(t, "prod"), ",")
	decoy := startClusterWithID(t, "decoy")
	clusters := testenv.File(t, "file", fmt.Sprintf("clusters: {prod: {brokers: %q}, decoy: {brokers: %q}}", prod, decoy[0]))
	service := serve(t, decoy, "--config", clusters) // a call that names no cluster also reaches the decoy
	service.ready(t)
	url := "http://" + service.addresses["REST"]

	environments := [][]string{
		{"COORDSVC_SERVER=" + url},
		{"COORDSVC_KAFKA_BROKERS=" + decoy[0]},
		{"COORDSVC_CLUSTER=decoy", "COORDSVC_CONFIG=" + clusters},
		{"COORDSVC_CONFIG=" + testenv.File(t, "file", "cluster: decoy\nserver: "+url)},
		{"COORDSVC_KAFKA_PROPERTIES_FILE=" + testenv.File(t, "file", "bootstrap.servers="+decoy[0])},
	}
	for name, recipe := range restartRecipes(t) {
		recipe = exampleBrokers.ReplaceAllString(recipe, prod)
		recipe = strings.ReplaceAll(recipe, "https://coordsvc.example", url)

		for _, misleading := range testenv.Size(environments[:2], environments) {
			cmd := shellCommand(t.Context(), sh, "-ec", standIns+recipe)
			cmd.Dir = t.TempDir()
			cmd.Env = slices.Concat(command().Env, misleading, []string{"PROGRAM=" + program})
			out, err := cmd.CombinedOutput()

			about := fmt.Sprintf("%s with %s:\n%s", name, misleading, out)
			require.NoError(t, err, about)
			require.Regexp(t, `(?i)cluster prod`, string(out), about)
			require.NotContains(t, string(out), "decoy", about)
		}
	}
}
