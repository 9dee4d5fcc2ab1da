package test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	monitoringv1 "github.com/prometheus-operator/prometheus-operator/pkg/apis/monitoring/v1"
	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
)

const (
	// fakeHelm is a script that stands in for helm. Instead of installing the chart, it renders the chart into a new
	// numbered file.
	fakeHelm = `#!/bin/sh
set -e
case "$1" in
upgrade)
	shift
	[ "$1" = --install ] && shift
	n=$(ls "$RENDERED" | wc -l)
	exec "$HELM" template "$@" >"$RENDERED/$n.yaml"
	;;
test) ;;
*) exit 1 ;;
esac
`
	loggingKubectl = `#!/bin/sh
echo "$*" >>"$KUBECTL_LOG"
`
)

// documented returns the code blocks of docs/kubernetes.md that are in the given language, by section heading.
func documented(t *testing.T, language string) (sections []string, blocks map[string][]string) {
	t.Helper()
	text, err := os.ReadFile("../../../docs/kubernetes.md")
	require.NoError(t, err)
	blocks = map[string][]string{}
	for _, part := range regexp.MustCompile(`(?m)^##+ `).Split(string(text), -1) {
		section, _, _ := strings.Cut(part, "\n")
		for _, block := range regexp.MustCompile("(?s)```"+language+"\n(.*?)```").FindAllStringSubmatch(part, -1) {
			blocks[section] = append(blocks[section], block[1])
		}
		if blocks[section] != nil {
			sections = append(sections, section)
		}
	}
	return sections, blocks
}

// kafkaSection is the section of docs/kubernetes.md whose values the other examples build on.
const kafkaSection = "Brokers with TLS and a password"

// This test runs all shell commands of docs/kubernetes.md in one shell. It needs no cluster, because scripts stand in for
// helm and kubectl: the fake helm only renders the chart, and the fake kubectl only logs its arguments.
func TestShellCommandsInKubernetesDocsWork(t *testing.T) {
	for _, shell := range []string{"sh", "zsh"} {
		t.Run(shell, func(t *testing.T) {
			if _, err := exec.LookPath(shell); err != nil {
				t.Skipf("this test needs %s", shell)
			}
			runKubernetesDocs(t, shell)
		})
	}
}

func runKubernetesDocs(t *testing.T, shell string) {
	sections, commands := documented(t, "sh")
	script := "set -e\n"
	for _, section := range sections {
		script += strings.Join(commands[section], "")
	}
	_, values := documented(t, "yaml")
	for helmName, program := range helms {
		t.Run(helmName, func(t *testing.T) {
			work, bin, rendered := t.TempDir(), t.TempDir(), t.TempDir()
			log := filepath.Join(t.TempDir(), "kubectl")
			require.NoError(t, os.WriteFile(bin+"/helm", []byte(fakeHelm), 0o700))
			require.NoError(t, os.WriteFile(bin+"/kubectl", []byte(loggingKubectl), 0o700))
			require.NoError(t, os.CopyFS(work+"/coordsvc-VERSION.tgz", os.DirFS(chart)))
			require.NoError(t, os.WriteFile(work+"/values.yaml", []byte(values[kafkaSection][0]), 0o600))
			absolute, err := filepath.Abs(program)
			require.NoError(t, err)
			cmd := exec.Command(shell, "-c", script)
			cmd.Dir = work
			cmd.Env = []string{"PATH=" + bin + ":" + os.Getenv("PATH"), "HELM=" + absolute, "RENDERED=" + rendered, "KUBECTL_LOG=" + log, "HOME=/nonexistent"}
			out, err := cmd.CombinedOutput()
			require.NoError(t, err, "%s", out)

			files, err := filepath.Glob(rendered + "/*.yaml")
			require.NoError(t, err)
			require.Len(t, files, 2)
			for _, file := range files {
				text, err := os.ReadFile(file)
				require.NoError(t, err)
				checkDocumented(t, string(text))
			}
			tokens, err := os.ReadFile(work + "/tokens")
			require.NoError(t, err)
			require.Regexp(t, `^orders-service:[0-9a-f]{64}\n$`, string(tokens))

			kubectlLog, err := os.ReadFile(log)
			require.NoError(t, err)
			objects := checkDocumented(t, renderAll(t, program, values))
			for _, v := range pod(t, objects).Volumes {
				if v.Secret != nil && v.Secret.SecretName != "coordsvc-tls" { // cert-manager creates the Secret coordsvc-tls
					require.Contains(t, string(kubectlLog), "create secret generic "+v.Secret.SecretName+" --from-file="+v.Secret.Items[0].Key)
				}
			}
		})
	}
}

// renderAll combines the example values from the main sections of the documentation, and renders the chart with them. It
// checks that the result has TLS, authentication, a NetworkPolicy, monitoring and autoscaling.
func renderAll(t *testing.T, program string, values map[string][]string) string {
	t.Helper()
	var args []string
	for _, section := range []string{kafkaSection, "TLS for callers", "Tokens and a policy", "Network policy", "Metrics and alerts", "Autoscaling"} {
		require.NotEmpty(t, values[section], section)
		args = append(args, valuesArgs(t, values[section][0])...)
	}
	rendered := render(t, program, "coordsvc", args...)
	objects := checkDocumented(t, rendered)
	settings := settingsOf(t, objects, one[*appsv1.Deployment](t, objects))
	require.True(t, settings.TLS.Enabled)
	require.NotEmpty(t, settings.Auth.TokenFile)
	require.NotEmpty(t, settings.Auth.PolicyFile)
	require.Len(t, mainPolicy(t, objects).Spec.PolicyTypes, 2)
	one[*monitoringv1.ServiceMonitor](t, objects)
	one[*monitoringv1.PrometheusRule](t, objects)
	one[*autoscalingv2.HorizontalPodAutoscaler](t, objects)
	named[*corev1.ConfigMap](t, objects, "coordsvc-dashboard")
	return rendered
}

// thirdPartyKind matches objects of cert-manager and of cloud load balancers, which the tests have no Go types for.
var thirdPartyKind = regexp.MustCompile(`(?m)^kind: (Certificate|HealthCheckPolicy|BackendConfig)$`)

// checkDocumented decodes the rendered chart of an example from the docs, and returns the objects. It checks that their
// selectors, ports, settings and scaling agree with the Deployment.
func checkDocumented(t *testing.T, rendered string) []object {
	t.Helper()
	documents := slices.DeleteFunc(separator.Split(rendered, -1), thirdPartyKind.MatchString)
	objects := decode(t, strings.Join(documents, "---\n"))
	deployment := one[*appsv1.Deployment](t, objects)
	require.Equal(t, "coordsvc", deployment.Name)
	checkSelectors(t, objects, deployment)
	checkPorts(t, objects, deployment)
	checkSettings(t, objects, deployment)
	checkScaling(t, objects, deployment)
	return objects
}

func TestExampleValuesInDocsRenderValidObjects(t *testing.T) {
	sections, values := documented(t, "yaml")
	kafka := valuesArgs(t, values[kafkaSection][0])

	for _, section := range sections {
		for i, block := range values[section] {
			t.Run(section+"/"+strconv.Itoa(i), func(t *testing.T) {
				args := slices.Concat(kafka, valuesArgs(t, block))
				// The AWS and Kerberos examples have their own login, so render them without the password login from kafkaSection.
				if strings.Contains(block, "AWS_MSK_IAM") || strings.Contains(block, "GSSAPI") {
					args = valuesArgs(t, block)
				}
				if strings.Contains(block, "kafkaBrokers:") {
					args = append(args, "--set", "config.kafka.brokers=null", "--set", "config.kafka.sasl.username=null")
				}

				rendered := render(t, helms["Helm 4"], "coordsvc", args...)
				objects := checkDocumented(t, rendered)
				for _, document := range separator.Split(rendered, -1) {
					// A load balancer's health check must use the admin port.
					if strings.Contains(document, "/readyz") && thirdPartyKind.MatchString(document) {
						admin := portNamed(t, named[*corev1.Service](t, objects, "coordsvc-headless"), "admin")
						require.Contains(t, document, "port: "+strconv.Itoa(int(admin.Port)))
					}
				}
			})
		}
	}
}

// Each of the two ways in the first steps must work as a whole values file.
func TestFirstStepsInDocsAdmitAnotherNamespace(t *testing.T) {
	_, values := documented(t, "yaml")
	ways := values["Let other namespaces call the API"]
	require.Len(t, ways, 2)

	listed := checkDocumented(t, render(t, helms["Helm 4"], "coordsvc", valuesArgs(t, ways[0])...))
	requirePeers(t, listed, ownNamespaceAndOrders, ownNamespaceAndOrders)

	tokens := checkDocumented(t, render(t, helms["Helm 4"], "coordsvc", valuesArgs(t, ways[1])...))
	requirePeers(t, tokens, anybody, anybody)
	require.NotEmpty(t, settingsOf(t, tokens, one[*appsv1.Deployment](t, tokens)).Auth.TokenFile)
}

func TestServiceAccountExampleInDocsRestrictsTheCallers(t *testing.T) {
	_, values := documented(t, "yaml")
	example := values["Service accounts as callers"][0]
	objects := decode(t, render(t, helms["Helm 4"], "coordsvc", plainWith(t, example)...))
	requirePeers(t, objects, anybody, anybody)

	subjects := settingsOf(t, objects, one[*appsv1.Deployment](t, objects)).Auth.OIDC.Subjects
	require.Equal(t, []string{"system:serviceaccount:orders:orders-service"}, subjects)
}

// coordsvc serves only at the root path, so the Ingress must strip the prefix. This test applies the documented rewrite
// rule as ingress-nginx would.
func TestIngressExampleInDocsStripsThePathPrefix(t *testing.T) {
	const annotation = "nginx.ingress.kubernetes.io/"
	_, values := documented(t, "yaml")
	args := slices.Concat(valuesArgs(t, values[kafkaSection][0]), valuesArgs(t, values["Serve under a path prefix"][0]))
	ingress := one[*networkingv1.Ingress](t, decode(t, render(t, helms["Helm 4"], "coordsvc", args...)))
	path := regexp.MustCompile("^" + ingress.Spec.Rules[0].HTTP.Paths[0].Path)
	for _, inside := range []string{"/v1/coordinators/GROUP/orders", "/console/", "/docs"} {
		outside := ingress.Annotations[annotation+"x-forwarded-prefix"] + inside
		require.Equal(t, inside, path.ReplaceAllString(outside, ingress.Annotations[annotation+"rewrite-target"]))
	}
}

func TestMinReadySecondsInDocsMatchesTheChartDefault(t *testing.T) {
	text, err := os.ReadFile("../../../docs/kubernetes.md")
	require.NoError(t, err)
	objects := decode(t, render(t, helms["Helm 4"], "coordsvc", "--values", valuesFiles(t)["plain"]))
	deployment := one[*appsv1.Deployment](t, objects)
	require.Contains(t, string(text), "has been ready for "+strconv.Itoa(int(deployment.Spec.MinReadySeconds))+" seconds (`minReadySeconds`)")
}
