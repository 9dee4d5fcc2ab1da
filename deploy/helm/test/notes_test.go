package test

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
)

// notes returns the chart's NOTES.txt as "helm install" prints it, using Helm 4.
func notes(t *testing.T, args ...string) string {
	t.Helper()
	out, errs, err := helm(helms["Helm 4"], append([]string{"install", "release", chart, "--namespace", "kafka-tools", "--dry-run=client"}, args...)...)
	require.NoError(t, err, "%s", errs)
	_, text, found := strings.Cut(out, "\nNOTES:\n")
	require.True(t, found)
	return text
}

// notesOfHelm3 returns the chart's NOTES.txt as Helm 3 renders it. Helm 3 needs a cluster even for a dry run of "helm
// install". "helm template" needs none, but omits the notes, so this function wraps them in a ConfigMap.
func notesOfHelm3(t *testing.T, args ...string) string {
	t.Helper()
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, os.DirFS(chart)))
	require.NoError(t, os.Rename(dir+"/templates/NOTES.txt", dir+"/NOTES.txt"))
	const template = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: notes}\ndata: {text: {{ tpl (.Files.Get \"NOTES.txt\") . | toJson }}}\n"
	require.NoError(t, os.WriteFile(dir+"/templates/notes.yaml", []byte(template), 0o600))
	out, errs, err := helm(helms["Helm 3"], append([]string{"template", "release", dir, "--namespace", "kafka-tools", "--show-only", "templates/notes.yaml"}, args...)...)
	require.NoError(t, err, "%s", errs)
	return one[*corev1.ConfigMap](t, decode(t, out)).Data["text"]
}

var (
	forwarded = regexp.MustCompile(`port-forward service/(\S+) \d+:(\d+) \d+:(\d+) `)
	rolledOut = regexp.MustCompile(`deployment/(\S+)`)
	resolved  = regexp.MustCompile(`dns:///([^.]+)\.kafka-tools\.svc:(\d+)`)
)

// suggestedValues matches the values that the notes print for admitting another namespace.
var suggestedValues = regexp.MustCompile(`(?m)^networkPolicy:\n(  .*\n)+`)

func TestInstallNotesWarnAboutAShortGracePeriod(t *testing.T) {
	const warning = "terminationGracePeriodSeconds is below 45"
	require.Contains(t, notes(t, "--values", valuesFiles(t)["plain"], "--set", "terminationGracePeriodSeconds=30"), warning)
	require.NotContains(t, notes(t, "--values", valuesFiles(t)["plain"]), warning)
}

func TestInstallNotesReferOnlyToObjectsAndPortsThatExist(t *testing.T) {
	for name, path := range valuesFiles(t) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			text := notes(t, "--values", path)
			require.Equal(t, strings.TrimSpace(text), strings.TrimSpace(notesOfHelm3(t, "--values", path)))
			require.NotRegexp(t, `%!|<nil>|map\[|<no value>`, text)
			objects := decode(t, render(t, helms["Helm 4"], "release", "--values", path))

			forward := forwarded.FindStringSubmatch(text)
			require.NotNil(t, forward)
			service := named[*corev1.Service](t, objects, forward[1])
			require.Equal(t, fmt.Sprint(portNamed(t, service, "http").Port), forward[2])
			require.Equal(t, fmt.Sprint(portNamed(t, service, "grpc").Port), forward[3])
			for _, match := range rolledOut.FindAllStringSubmatch(text, -1) {
				named[*appsv1.Deployment](t, objects, match[1])
			}
			for _, match := range resolved.FindAllStringSubmatch(text, -1) {
				headless := named[*corev1.Service](t, objects, match[1])
				require.Equal(t, fmt.Sprint(portNamed(t, headless, "grpc").Port), match[2])
			}
			require.Equal(t, len(all[*corev1.Pod](objects)), strings.Count(text, "helm test release"))
		})
	}
}

// Only root can listen on a port below 1024, so the notes' "kubectl port-forward" must use a higher local port.
func TestPortForwardInInstallNotesAvoidsLocalPortsBelow1024(t *testing.T) {
	text := notes(t, append([]string{"--values", valuesFiles(t)["tls"]}, valuesArgs(t, `config: {http: {address: ":443"}, grpc: {address: ":0080"}}`)...)...)
	require.Contains(t, text, "port-forward service/release-coordsvc 10443:8080 10080:9090 &")
	require.Contains(t, text, "--connect-to ::127.0.0.1:10443 ")
	require.Contains(t, text, "https://release-coordsvc.kafka-tools.svc:10443/v1/")
	require.Contains(t, text, " 127.0.0.1:10080 coordsvc.v1.")
	require.Contains(t, text, "dns:///release-coordsvc-headless.kafka-tools.svc:80 ")
}

// This test runs the commands from NOTES.txt against a real coordsvc process on the local machine, without Kubernetes. It
// skips helm and sleep, and replaces kubectl with a script that reads Secrets and ConfigMaps from files and forwards no ports.
func TestCommandsInInstallNotesWorkAgainstCoordsvc(t *testing.T) {
	program := filepath.Join(t.TempDir(), "coordsvc")
	build := testenv.Tool(t.Context(), "go", "build", "-o", program, "./cmd/coordsvc")
	build.Dir = "../../.."
	out, err := build.CombinedOutput()
	require.NoError(t, err, "%s", out)

	const host = "release-coordsvc.kafka-tools.svc"
	servers, clients := kafkatest.NewAuthority(t, "servers"), kafkatest.NewAuthority(t, "clients")
	server, client := servers.Issue(host, host), clients.Issue("dashboard", "dashboard")
	secrets := map[string]map[string][]byte{
		"coordsvc-tls":     {"tls.crt": server.CertPEM, "tls.key": server.KeyPEM, "ca.crt": servers.PEM},
		"clients-ca":       {"ca.crt": clients.PEM},
		"coordsvc-callers": {"tokens.txt": []byte("# who: token\ndashboard:0123456789abcdef0123456789abcdef\n")},
	}
	// The variable and the files name different clusters, which a command refuses unless a flag decides.
	otherBroker := kafkatest.Fake(t, 1).ListenAddrs()[0]
	secrets["client"] = map[string][]byte{"client.properties": []byte("bootstrap.servers=" + otherBroker + "\n")}
	const tls = "config: {tls: {enabled: true}}\nsecrets: {serverTLS: {name: coordsvc-tls}, "
	for name, values := range map[string]string{
		"plain":                    "",
		"no reflection":            "config: {grpc: {reflection: false}}",
		"TLS":                      tls + "}",
		"tokens":                   tls + "tokens: {name: coordsvc-callers, key: tokens.txt}}",
		"reference and properties": "configFrom: {kafkaBrokers: {secretKeyRef: {name: kafka, key: bootstrap.servers}}}\nsecrets: {kafkaProperties: {name: client}}",
		"reference and clusters":   "configFrom: {kafkaBrokers: {configMapKeyRef: {name: kafka, key: bootstrap.servers}}}\nconfig: {clusters: {other: {brokers: ['" + otherBroker + "']}}}",
		"tokens without TLS":       "secrets: {tokens: {name: coordsvc-callers, key: tokens.txt}}",
		"client certificates":      strings.Replace(tls, "enabled: true", "enabled: true, client-auth: require", 1) + "clientCA: {name: clients-ca}}\npolicy: {rules: [{callers: [\"cert:dashboard\"], prefixes: [orders]}]}",
	} {
		t.Run(name, func(t *testing.T) {
			brokers := strings.Join(kafkatest.Fake(t, 3).ListenAddrs(), ",")
			ports := []string{kafkatest.ReservePort(t), kafkatest.ReservePort(t), kafkatest.ReservePort(t)}
			args := slices.Concat(valuesArgs(t, values), []string{
				"--set", "config.http.address=:" + ports[0], "--set", "config.grpc.address=:" + ports[1], "--set", "config.admin.address=:" + ports[2]})
			dir := t.TempDir()
			environ := []string{"COORDSVC_CONFIG=" + filepath.Join(dir, "config/coordsvc.yaml"), "COORDSVC_IN_IMAGE=true"}
			if strings.Contains(values, "kafkaBrokers") {
				secrets["kafka"] = map[string][]byte{"bootstrap.servers": []byte(brokers)}
				environ = append(environ, "COORDSVC_KAFKA_BROKERS="+brokers)
			} else {
				args = append(args, "--set", "config.kafka.brokers={"+brokers+"}")
			}
			wantCheck := `FINDCOORDINATOR.*\n(.*127\.0\.0\.1.*\n){3}`
			if strings.Contains(values, "clusters:") {
				wantCheck = `\n- +up .*\nother +up `
			}

			objects := decode(t, render(t, helms["Helm 4"], "release", args...))
			writeMounted(t, objects, secrets, dir)
			runService(t, program, environ, ports[2])
			require.Regexp(t, wantCheck, runTestPod(t, objects, program, environ))

			work := t.TempDir()
			require.NoError(t, os.WriteFile(work+"/client.crt", client.CertPEM, 0o600))
			require.NoError(t, os.WriteFile(work+"/client.key", client.KeyPEM, 0o600))
			require.NoError(t, os.CopyFS(work+"/api", os.DirFS("../../../api")))
			output := runNotes(t, notes(t, args...), work, secrets, append(environ, "PROGRAM="+program)...)
			require.Equal(t, 1, strings.Count(output, `{"result":{"key":"orders","coordinator":`), "REST:\n%s", output)
			require.Equal(t, 1, strings.Count(output, "\"results\": [\n"), "gRPC:\n%s", output)
			require.Contains(t, output, "kafka.brokers", "config")
			require.Regexp(t, wantCheck, output)
		})
	}
}

// writeMounted writes the files that the Pod would mount under /etc/coordsvc into dir instead.
func writeMounted(t *testing.T, objects []object, secrets map[string]map[string][]byte, dir string) {
	t.Helper()
	write := func(mountPath, name string, content []byte) {
		path := filepath.Join(dir, strings.TrimPrefix(mountPath, "/etc/coordsvc"), name)
		require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700))
		require.NoError(t, os.WriteFile(path, content, 0o600))
	}

	pod := one[*appsv1.Deployment](t, objects).Spec.Template.Spec
	for _, m := range pod.Containers[0].VolumeMounts {
		for _, v := range pod.Volumes {
			switch {
			case v.Name != m.Name:
			case v.Secret != nil:
				for _, item := range v.Secret.Items {
					require.Contains(t, secrets[v.Secret.SecretName], item.Key)
					write(m.MountPath, item.Path, secrets[v.Secret.SecretName][item.Key])
				}
			default:
				for key, text := range named[*corev1.ConfigMap](t, objects, v.ConfigMap.Name).Data {
					write(m.MountPath, key, []byte(strings.ReplaceAll(text, "/etc/coordsvc", dir)))
				}
			}
		}
	}
}

// runService starts "coordsvc serve" as the Pod would, and waits until it is ready. The process runs until the test ends.
func runService(t *testing.T, program string, environ []string, adminPort string) {
	t.Helper()
	cmd := exec.Command(program, "serve", "--shutdown-drain-delay", "0s")
	cmd.Env = environ
	var log bytes.Buffer
	cmd.Stderr = &log
	require.NoError(t, cmd.Start())
	t.Cleanup(func() {
		_ = cmd.Process.Signal(syscall.SIGTERM)
		if err := cmd.Wait(); err != nil {
			t.Errorf("the service ended with %v\n%s", err, log.String())
		}
	})

	deadline := time.Now().Add(20 * time.Second)
	for time.Now().Before(deadline) {
		resp, err := http.Get("http://127.0.0.1:" + adminPort + "/readyz")
		if err == nil {
			resp.Body.Close()
			if resp.StatusCode == http.StatusOK {
				return
			}
		}
		time.Sleep(20 * time.Millisecond)
	}
	t.Fatalf("the service is not ready after 20 s\n%s", log.String())
}

// runTestPod runs the commands of the "helm test" Pod locally, with 127.0.0.1 in place of the headless Service's DNS
// name, and returns their output. It expands $(VARIABLE) in the arguments, as the kubelet does.
func runTestPod(t *testing.T, objects []object, program string, environ []string) string {
	t.Helper()
	output := ""
	for _, c := range one[*corev1.Pod](t, objects).Spec.Containers {
		for i := range c.Args {
			c.Args[i] = strings.ReplaceAll(c.Args[i], "release-coordsvc-headless.kafka-tools.svc", "127.0.0.1")
			for _, variable := range environ {
				name, value, _ := strings.Cut(variable, "=")
				c.Args[i] = strings.ReplaceAll(c.Args[i], "$("+name+")", value)
			}
		}
		cmd := exec.Command(program, c.Args...)
		cmd.Env = environ
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, "%s %v: %s", c.Name, c.Args, out)
		output += string(out)
	}
	require.Contains(t, output, "ready")
	return output
}

const kubectl = `#!/bin/sh
[ "$1 $2" = "-n kafka-tools" ] || exit 1
case "$3" in
rollout | port-forward) ;;
get)
	file="$SECRETS/$5/$(echo "$7" | sed 's/^jsonpath={.data.\(.*\)}$/\1/; s/\\//g')"
	if [ "$4" = secret ]; then base64 -w 0 <"$file"; else cat "$file"; fi ;;
exec) while [ "$1" != /coordsvc ]; do shift; done; shift; exec "$PROGRAM" "$@" ;;
*) exit 1 ;;
esac
`

// runNotes runs the shell commands in text, which is the chart's rendered NOTES.txt, and returns their output. It skips
// the helm and sleep commands.
func runNotes(t *testing.T, text, work string, secrets map[string]map[string][]byte, environ ...string) string {
	t.Helper()
	bin, secretsDir := t.TempDir(), t.TempDir()
	require.NoError(t, os.WriteFile(bin+"/kubectl", []byte(kubectl), 0o700))
	for name, files := range secrets {
		require.NoError(t, os.Mkdir(filepath.Join(secretsDir, name), 0o700))
		for key, content := range files {
			require.NoError(t, os.WriteFile(filepath.Join(secretsDir, name, key), content, 0o600))
		}
	}

	script := "set -e\n"
	for line := range strings.Lines(suggestedValues.ReplaceAllString(text, "")) {
		command, _ := strings.CutPrefix(line, "  ")
		switch word, _, _ := strings.Cut(command, " "); {
		case !strings.HasPrefix(line, "  "), word == "", word == "REST", word == "gRPC": // not a command
		case word == "helm": // helm test needs a cluster
		case word == "sleep": // the notes wait for kubectl port-forward, which this test doesn't need
		default:
			script += command
		}
	}
	require.Contains(t, script, "\ncurl ")
	require.Contains(t, script, "\ngrpcurl ")

	tools, err := filepath.Abs("../../../.tools")
	require.NoError(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	cmd := exec.CommandContext(ctx, "sh", "-c", script)
	cmd.Dir = work
	cmd.Env = slices.Concat(environ, []string{"PATH=" + strings.Join([]string{bin, tools, os.Getenv("PATH")}, ":"), "SECRETS=" + secretsDir})
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s\noutput:\n%s", script, out)
	return string(out)
}
