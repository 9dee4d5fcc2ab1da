package test

import (
	"net/http"
	"net/http/httptest"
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

// shellBlocks matches the sh code blocks of a Markdown document.
var shellBlocks = regexp.MustCompile("(?s)```sh\n(.*?)```")

// The shell examples in README.md, docs/run.md and docs/rest.md must work. The test runs most of them against a simulated
// cluster and a service that it starts.
func TestDocumentedCommandsRunSuccessfully(t *testing.T) {
	t.Parallel()
	inZshAnd(t, "bash", documentedCommandsSucceed)
}

func documentedCommandsSucceed(t *testing.T, sh string) {
	requirePrograms(t, "curl", "jq")
	cluster, err := democluster.Start(democluster.Scene("staging"))
	require.NoError(t, err)
	t.Cleanup(cluster.Close)
	brokers := cluster.Addrs()
	p := serve(t, brokers)
	p.ready(t)
	dir := t.TempDir()
	require.NoError(t, os.Symlink(program, filepath.Join(dir, "coordsvc")))
	groups := "\ufefforders\r\npayments\r\n\r\nshipping\r\n" // Windows editors write a BOM and CRLF
	require.NoError(t, os.WriteFile(filepath.Join(dir, "groups.txt"), []byte(groups), 0o600))

	var script strings.Builder
	for _, document := range []string{"../docs/run.md", "../README.md", "../docs/rest.md"} {
		text, err := os.ReadFile(document)
		require.NoError(t, err)
		for _, block := range shellBlocks.FindAllSubmatch(text, -1) {
			script.Write(block[1])
		}
	}
	// Skip the go, make, docker and helm commands, because they need the repository or other tools. For example, they
	// install the program or the Helm chart.
	inRepository := regexp.MustCompile(`(?m)^(go|make|docker|helm) (.*\\\n)*.*\n`)
	commands := strings.NewReplacer(
		"127.0.0.1:8080", p.addresses["REST"],
		"kafka-1.example:9092,kafka-2.example:9092", strings.Join(brokers, ","),
		"kafka-1.example:9092", brokers[0],
		// The test has already started a service. Run "coordsvc config" instead, which only checks and prints the settings.
		"coordsvc serve", "coordsvc config",
		"coordsvc healthcheck", "COORDSVC_ADMIN_ADDRESS="+p.addresses["admin"]+" coordsvc healthcheck",
		// Don't let a command wait for the cluster.
		" --wait 10m", "",
		"pageSize=1000", "pageSize=7",
	).Replace("restart() { :; }\n" + inRepository.ReplaceAllString(script.String(), ""))

	cmd := shellCommand(t.Context(), sh, "-euo", "pipefail", "-c", commands)
	cmd.Dir = dir
	cmd.Env = slices.Concat(command().Env, []string{"GROUP=orders", "PATH=" + dir + ":" + os.Getenv("PATH")})
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s\n%s", commands, out)

	got := string(out)
	require.Regexp(t, `"verdict": "SAFE",\s+"summary": \{\s+"headline": "It is safe to stop broker 2`, got)
	require.Contains(t, got, "is healthy")
	require.GreaterOrEqual(t, strings.Count(got, `"result":{"key":"orders","coordinator":`), 2, got)
	require.Regexp(t, `"results":\[\{"key":"orders","coordinator":.*"key":"payments","coordinator":`, got)
	require.Contains(t, got, `"key":"billing/eu west & co","coordinator":`)
	require.Regexp(t, `(?m)^127\.0\.0\.1:\d+$`, got, "a command must print the coordinator of one group")
	var ofFile []string
	for _, line := range regexp.MustCompile(`(?m)^127\.0\.0\.1:\d+\t(.*)$`).FindAllStringSubmatch(got, -1) {
		ofFile = append(ofFile, line[1])
	}
	require.ElementsMatch(t, []string{"orders", "payments", "shipping"}, ofFile, "a command must look up all groups in the file")
	require.Contains(t, got, strings.Join(slices.Sorted(slices.Values(democluster.Scene("staging").Groups)), "\n")+"\n", "a command must list the groups of all pages")
	require.NotContains(t, got, `"details"`, "a call failed")
	require.NotContains(t, got, `"error"`)
}

// coordsvc must accept the example settings files in docs/login.md. The Kerberos example is an exception, because it names
// a keytab that the test doesn't create.
func TestDocumentedLoginSettingsAreValid(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../docs/login.md")
	require.NoError(t, err)

	dir := t.TempDir()
	write := func(name, content string) {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600))
	}
	write("ca.pem", string(kafkatest.NewAuthority(t, "brokers").PEM))
	write("password", "secret\n")
	write("client-secret", "secret\n")
	write("client.properties", "bootstrap.servers=kafka-1.example:9092\n")

	examples := regexp.MustCompile("(?s)```yaml\n(.*?)```").FindAllStringSubmatch(string(page), -1)
	require.Len(t, examples, 5)
	for _, example := range examples {
		write("coordsvc.yaml", example[1])
		cmd := command("config", "--config", "coordsvc.yaml")
		cmd.Dir = dir
		out, err := cmd.CombinedOutput()
		// If the example uses a keytab, that file doesn't exist here, so the command may fail. Check only that the output
		// names the keytab's path. The Kerberos tests use real keytabs.
		if strings.Contains(example[1], "keytab-file") {
			require.Contains(t, string(out), "/run/secrets/coordsvc.keytab")
			continue
		}
		require.NoError(t, err, "%s\n%s", example[1], out)
	}
}

func TestDocPagesAndREADMEShowTheSameHelmCommand(t *testing.T) {
	for _, page := range []string{"../docs/kubernetes.md", "../deploy/helm/coordsvc/README.md"} {
		require.Equal(t, blockWith(t, "../README.md", "helm"), blockWith(t, page, "helm"), page)
	}
}

func TestIndexOfTheManualLinksToEveryPage(t *testing.T) {
	index, err := os.ReadFile("../docs/README.md")
	require.NoError(t, err)
	pages, err := filepath.Glob("../docs/*.md")
	require.NoError(t, err)
	for _, page := range pages {
		if name := filepath.Base(page); name != "README.md" {
			require.Contains(t, string(index), "]("+name+")")
		}
	}
}

func TestEveryRESTRouteHasADocumentedExample(t *testing.T) {
	contract, err := os.ReadFile("../api/proto/coordsvc/v1/http.yaml")
	require.NoError(t, err)
	routes := regexp.MustCompile(`(?:get|post): /v1(\S+)`).FindAllStringSubmatch(string(contract), -1)
	require.NotEmpty(t, routes)
	examples := blockWith(t, "../docs/rest.md", "api=")
	for _, route := range routes {
		path := regexp.MustCompile(`\{\w+\}`).ReplaceAllLiteralString(route[1], `\w+`)
		require.Regexp(t, `curl "\$api`+path+`[?"]`, examples, "docs/rest.md needs an example of each route")
	}
}

var (
	code       = regexp.MustCompile("(?s)```.*?```|`[^`\n]*`")
	linkTarget = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	heading    = regexp.MustCompile(`(?m)^#+ (.+)$`)
	notAnchor  = regexp.MustCompile(`[^\p{L}\p{N}_ -]`)
)

func TestDocumentsLinkOnlyToExistingFilesAndHeadings(t *testing.T) {
	var documents []string
	for _, pattern := range []string{"../*.md", "../docs/*.md", "../docs/adr/*.md"} {
		found, err := filepath.Glob(pattern)
		require.NoError(t, err)
		documents = append(documents, found...)
	}
	require.NotEmpty(t, documents)

	for _, document := range documents {
		text, err := os.ReadFile(document)
		require.NoError(t, err)
		for _, link := range linkTarget.FindAllStringSubmatch(code.ReplaceAllString(string(text), ""), -1) {
			if strings.Contains(link[1], "://") {
				continue
			}
			file, anchor, _ := strings.Cut(link[1], "#")
			target := document
			if file != "" {
				target = filepath.Join(filepath.Dir(document), file)
			}
			if _, err := os.Stat(target); err != nil {
				t.Errorf("%s links to %s, which does not exist", document, link[1])
				continue
			}
			if anchor != "" && !slices.Contains(anchorsOf(t, target), anchor) {
				t.Errorf("%s links to %s, but there is no such heading", document, link[1])
			}
		}
	}
}

// anchorsOf returns the anchors that GitHub generates for a document's headings.
func anchorsOf(t *testing.T, document string) []string {
	t.Helper()
	text, err := os.ReadFile(document)
	require.NoError(t, err)
	var anchors []string
	for _, h := range heading.FindAllStringSubmatch(string(text), -1) {
		anchors = append(anchors, strings.ReplaceAll(notAnchor.ReplaceAllString(strings.ToLower(h[1]), ""), " ", "-"))
	}
	return anchors
}

// The example scripts in docs/rest.md must exit with an error if their REST call fails. People paste the examples into a
// shell without pipefail, where a pipe hides the failure of its first command.
func TestDocumentedCurlScriptsFailIfTheRESTCallFails(t *testing.T) {
	t.Parallel()
	inZshAnd(t, "bash", curlScriptsFailWithTheCall)
}

func curlScriptsFailWithTheCall(t *testing.T, sh string) {
	requirePrograms(t, "curl", "jq")
	failing := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, `{"code":14,"message":"no broker is reachable"}`, http.StatusServiceUnavailable)
	}))
	t.Cleanup(failing.Close)

	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "groups.txt"), []byte("orders\n"), 0o600))

	for _, part := range []string{"{verdict, summary}", "pageToken=", "${GROUP:?}", "groups.txt"} {
		recipe := strings.ReplaceAll(blockWith(t, "../docs/rest.md", part), "http://127.0.0.1:8080", failing.URL)
		cmd := shellCommand(t.Context(), sh, "-c", recipe)
		cmd.Dir = dir
		cmd.Env = slices.Concat(command().Env, []string{"GROUP=orders"})

		out, err := cmd.CombinedOutput()
		require.Error(t, err, recipe)
		require.Contains(t, string(out), "no broker is reachable", recipe)
	}
}
