// Package test renders the chart with Helm 4 and Helm 3, and checks the objects after decoding them strictly into the
// types of the Kubernetes API.
//
// By default it uses the types of the newest Kubernetes version. With -modfile=oldest.mod, it uses the types of the oldest
// tested version. "make chart-test-offline" runs all tests with the newest types, and then repeats TestObjects,
// TestPodSecuritySeesFaults and TestDecodingIsStrict with the oldest.
package test

import (
	"bytes"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	monitoringv1 "github.com/prometheus-operator/prometheus-operator/pkg/apis/monitoring/v1"
	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer/json"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
)

const chart = "../coordsvc"

// helms maps the name of each Helm version to the path of its binary.
var helms = map[string]string{"Helm 4": "../../../.tools/helm4", "Helm 3": "../../../.tools/helm3"}

// helmsForTables returns the Helm versions for a test with a long table of values. Helm 3 renders every values file in each
// run, but these tables only in the full run.
func helmsForTables() map[string]string {
	if testenv.InFullRun() {
		return helms
	}
	return map[string]string{"Helm 4": helms["Helm 4"]}
}

// kubeVersions are the Kubernetes versions for which eachFile renders the chart. The chart itself accepts 1.30 or later.
var kubeVersions = []string{"1.34.0", "1.38.0"}

func TestMain(m *testing.M) {
	for name, program := range helms {
		if _, err := os.Stat(program); err != nil {
			os.Stderr.WriteString(name + " is missing: run make chart-test-offline\n")
			os.Exit(1)
		}
	}
	os.Exit(m.Run())
}

// valuesFiles returns the paths of the chart's example values files by short name, such as "tls" for ci/tls-values.yaml.
func valuesFiles(t testing.TB) map[string]string {
	t.Helper()
	files, err := filepath.Glob(chart + "/ci/*-values.yaml")
	require.NoError(t, err)
	named := map[string]string{}
	for _, file := range files {
		named[strings.TrimSuffix(filepath.Base(file), "-values.yaml")] = file
	}
	require.Subset(t, slices.Collect(maps.Keys(named)),
		[]string{"plain", "tls", "mtls", "sasl", "oidc", "references", "hpa", "gateway", "everything-on", "everything-off"})
	return named
}

// helmCommand prepares a Helm command that runs without a cluster.
func helmCommand(program string, args ...string) *exec.Cmd {
	cmd := exec.Command(program, args...)
	// Keep Helm from using this machine's kubeconfig, plugins and settings.
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=/nonexistent", "KUBECONFIG=/nonexistent"}
	cmd.Env = append(cmd.Env, "GOGC=off") // Helm exits so soon that collecting garbage only costs time
	return cmd
}

// helm runs a Helm command and returns its output.
func helm(program string, args ...string) (stdout, stderr string, err error) {
	cmd := helmCommand(program, args...)
	var out, errs bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errs
	err = cmd.Run()
	return out.String(), errs.String(), err
}

// render returns the output of "helm template" for the chart. It fails the test if Helm fails.
func render(t testing.TB, program, release string, args ...string) string {
	t.Helper()
	out, errs, err := helm(program, append([]string{"template", release, chart, "--namespace", "kafka-tools"}, args...)...)
	require.NoError(t, err, "%s", errs)
	return out
}

// valuesArgs writes values to a temporary file, and returns the --values flag for that file. The path contains the test's
// name, so that name must not contain a comma, or Helm would read the path as two files.
func valuesArgs(t testing.TB, values string) []string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "values.yaml")
	require.NoError(t, os.WriteFile(path, []byte(values), 0o600))
	return []string{"--values", path}
}

// An object is any Kubernetes object that the chart renders.
type object interface {
	metav1.Object
	runtime.Object
}

// decoder decodes the kinds of object that the chart renders, and rejects unknown fields.
var decoder = func() *json.Serializer {
	scheme := runtime.NewScheme()
	for _, add := range []func(*runtime.Scheme) error{
		corev1.AddToScheme, appsv1.AddToScheme, policyv1.AddToScheme, autoscalingv2.AddToScheme, networkingv1.AddToScheme,
		gatewayv1.Install, monitoringv1.AddToScheme,
	} {
		if err := add(scheme); err != nil {
			panic(err)
		}
	}
	return json.NewSerializerWithOptions(json.DefaultMetaFactory, scheme, scheme, json.SerializerOptions{Yaml: true, Strict: true})
}()

var separator = regexp.MustCompile(`(?m)^---.*\n`)

// decode parses the output of "helm template" into typed Kubernetes objects.
func decode(t testing.TB, rendered string) []object {
	t.Helper()
	var objects []object
	for _, text := range separator.Split(rendered, -1) {
		if strings.TrimSpace(regexp.MustCompile(`(?m)^#.*$`).ReplaceAllString(text, "")) == "" {
			continue
		}
		decoded, _, err := decoder.Decode([]byte(text), nil, nil)
		require.NoError(t, err, "%.300s", text)
		objects = append(objects, decoded.(object))
	}
	return objects
}

// all returns the objects of type T.
func all[T object](objects []object) []T {
	var found []T
	for _, o := range objects {
		if o, ok := o.(T); ok {
			found = append(found, o)
		}
	}
	return found
}

// one returns the object of type T. It fails the test unless there is exactly one.
func one[T object](t testing.TB, objects []object) T {
	t.Helper()
	found := all[T](objects)
	require.Len(t, found, 1)
	return found[0]
}

// named returns the object of type T with the given name. It fails the test if there is none.
func named[T object](t testing.TB, objects []object, name string) T {
	t.Helper()
	for _, o := range all[T](objects) {
		if o.GetName() == name {
			return o
		}
	}
	var none T
	t.Fatalf("there is no %T called %s", none, name)
	return none
}

// eachFile renders the chart for every combination of values file, Helm version and Kubernetes version, and runs test on
// the objects.
func eachFile(t *testing.T, test func(t *testing.T, objects []object)) {
	t.Helper()
	for name, path := range valuesFiles(t) {
		for helmName, program := range helms {
			for _, kube := range kubeVersions {
				t.Run(name+"/"+helmName+"/"+kube, func(t *testing.T) {
					t.Parallel()
					test(t, decode(t, render(t, program, "release", "--values", path, "--kube-version", kube)))
				})
			}
		}
	}
}
