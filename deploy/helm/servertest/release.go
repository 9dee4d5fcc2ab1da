//go:build linux

package servertest

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"
)

// release is a Helm release of the chart, managed with either Helm 3 or Helm 4.
type release struct {
	*controlPlane
	helm      string // the path of the helm binary
	helm3     bool
	chart     string
	namespace string
	name      string
	values    []string // Helm flags that set the chart's values
}

// selector returns the label selector for the release's server Pods.
func (r *release) selector() string {
	return "app.kubernetes.io/component=server,app.kubernetes.io/instance=" + r.name
}

// render returns the chart's manifests, rendered for the capabilities of this API server.
func (r *release) render(ctx context.Context) (string, error) {
	ask := "--dry-run=server"
	if r.helm3 { // in Helm 3, --dry-run=server doesn't ask the server for its capabilities
		ask = "--validate"
	}
	out, err := r.run(ctx, "", r.helm, append([]string{"template", r.name, r.chart, "-n", r.namespace, ask}, r.values...)...)
	return out.stdout, err
}

// acceptStrictly validates the objects with a server-side dry run, and returns how many there are. It treats warnings
// as errors, because Pod Security only warns about a Deployment whose Pods it would refuse.
func (c *controlPlane) acceptStrictly(ctx context.Context, namespace, objects string) (n int, err error) {
	// Create the service accounts for real, because even a dry run rejects a Pod whose service account doesn't exist.
	if accounts := serviceAccounts(objects); accounts != "" {
		if _, err := c.kubectlInput(ctx, accounts, "-n", namespace, "apply", "-f", "-"); err != nil {
			return 0, err
		}
		defer func() {
			_, undo := c.kubectlInput(ctx, accounts, "-n", namespace, "delete", "-f", "-")
			err = errors.Join(err, undo)
		}()
	}
	out, err := c.kubectlInput(ctx, objects, "-n", namespace, "apply", "--dry-run=server", "--validate=strict", "-f", "-")
	if err != nil {
		return 0, err
	}
	return strings.Count(out.stdout, "(server dry run)"), warnings(out)
}

func serviceAccounts(objects string) string {
	var accounts []string
	for document := range strings.SplitSeq(objects, "\n---\n") {
		if strings.Contains("\n"+document, "\nkind: ServiceAccount\n") {
			accounts = append(accounts, document)
		}
	}
	return strings.Join(accounts, "\n---\n")
}

// warnings returns an error that lists the API server's warnings, or nil if there are none. It finds them in the output of
// Helm or kubectl.
func warnings(out output) error {
	var told []error
	for line := range strings.Lines(out.stderr) {
		if warning.MatchString(line) {
			told = append(told, errors.New(strings.TrimSpace(line)))
		}
	}
	return errors.Join(told...)
}

// warning matches a warning from kubectl ("Warning: ..."), Helm 3 ("W1130 12:00:00 ...") or Helm 4 ("level=WARN").
var warning = regexp.MustCompile(`(?i)^warning|^W\d{4} |level=warn|would violate|unknown field`)

// change runs a Helm command that changes the release, such as install or upgrade, and waits until it has taken effect.
func (r *release) change(ctx context.Context, args ...string) error {
	out, err := r.helmCommand(ctx, append(args, "--wait", "--timeout=90s")...)
	if err != nil {
		return err
	}
	return warnings(out)
}

func (r *release) install(ctx context.Context) error {
	return r.change(ctx, append([]string{"install", r.name, r.chart}, r.values...)...)
}

func (r *release) upgrade(ctx context.Context, more ...string) error {
	return r.change(ctx, append(append([]string{"upgrade", r.name, r.chart}, r.values...), more...)...)
}

func (r *release) rollback(ctx context.Context, revision string) error {
	return r.change(ctx, "rollback", r.name, revision)
}

func (r *release) uninstall(ctx context.Context) error {
	return r.change(ctx, "uninstall", r.name)
}

func (r *release) helmCommand(ctx context.Context, args ...string) (output, error) {
	return r.run(ctx, "", r.helm, append(args, "-n", r.namespace)...)
}

// test runs `helm test` and returns how many Pods it ran.
func (r *release) test(ctx context.Context) (int, error) {
	out, err := r.helmCommand(ctx, "test", r.name, "--timeout=60s")
	if err != nil {
		return 0, err
	}
	return len(succeeded.FindAllString(out.stdout, -1)), warnings(out)
}

var succeeded = regexp.MustCompile(`(?m)^Phase: +Succeeded$`)

// wanted returns how many Pods the release should have, which is normally the Deployment's replicas. If the release has
// an autoscaler, it returns minReplicas, because without a metrics server the autoscaler never scales up.
func (r *release) wanted(ctx context.Context) (int, error) {
	objects, err := r.get(ctx, r.namespace, "deployments,horizontalpodautoscalers", "app.kubernetes.io/instance="+r.name)
	if err != nil {
		return 0, err
	}
	wanted := -1
	for _, o := range objects {
		switch o.Kind {
		case "HorizontalPodAutoscaler":
			return *o.Spec.MinReplicas, nil
		case "Deployment":
			wanted = *o.Spec.Replicas
		}
	}
	if wanted < 0 {
		return 0, fmt.Errorf("release %s has no Deployment", r.name)
	}
	return wanted, nil
}

// pods waits until the release has exactly the wanted number of Pods, all scheduled and ready, and returns them.
func (r *release) pods(ctx context.Context, wanted int, within time.Duration) ([]object, error) {
	var pods []object
	err := r.eventually(ctx, within, func() error {
		var err error
		if pods, err = r.get(ctx, r.namespace, "pods", r.selector()); err != nil {
			return err
		}
		ready := 0
		for _, p := range pods {
			if p.ready() && p.Spec.NodeName != "" {
				ready++
			}
		}
		if ready != wanted || len(pods) != wanted {
			return fmt.Errorf("release %s has %d Pods, %d of them ready; %d are wanted", r.name, len(pods), ready, wanted)
		}
		return nil
	})
	return pods, err
}

// revision returns the pod-template-hash that the Pods share, or an error if their hashes differ.
func revision(pods []object) (string, error) {
	const label = "pod-template-hash"
	for _, p := range pods {
		if p.Metadata.Labels[label] != pods[0].Metadata.Labels[label] {
			return "", errors.New("the Pods are of several revisions")
		}
	}
	return pods[0].Metadata.Labels[label], nil
}
