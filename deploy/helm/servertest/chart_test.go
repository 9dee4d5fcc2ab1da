//go:build linux

package servertest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

// kubernetes lists the Kubernetes versions that the chart is tested on. Each has a directory in tools/kubernetes.
var kubernetes = []string{"1.38", "1.34"}

// helms lists the names of the Helm binaries in .tools.
var helms = []string{"helm4", "helm3"}

const (
	chart       = "../coordsvc"
	plainValues = chart + "/ci/plain-values.yaml"
	nodes       = 3
	// fast shortens rollouts. By default the chart pauses between Pods so that gRPC clients can find each new Pod, but
	// these tests have no clients.
	fast = "--set=minReadySeconds=1"
)

// printing is the lock that keeps parallel subtests from mixing their output.
var printing sync.Mutex

// check runs one step of a test, and prints the outcome at once instead of at the end of the test. If the step fails, the
// test stops.
func check(t *testing.T, name string, run func(context.Context) (detail string, err error)) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	start := time.Now()
	detail, err := run(ctx)
	verdict := "ok  "
	if err != nil {
		verdict, detail = "FAIL", strings.ReplaceAll(err.Error(), "\n", "\n      ")
	}
	printing.Lock()
	fmt.Fprintf(os.Stdout, "%s %5.1fs  %-17s%s: %s\n", verdict, time.Since(start).Seconds(),
		strings.TrimPrefix(t.Name(), "TestChartInstallsUpgradesAndUninstallsOnRealKubernetesControlPlanes/"), name, detail)
	printing.Unlock()
	if err != nil {
		t.FailNow() // the error has been printed above
	}
}

// scratch is the temporary directory in which the Kubernetes control planes keep their keys, data and logs.
var scratch string

func TestMain(m *testing.M) {
	var err error
	if scratch, err = os.MkdirTemp("", "coordsvc-kubernetes-"); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	interrupt := make(chan os.Signal, 1)
	signal.Notify(interrupt, os.Interrupt, syscall.SIGTERM)
	go func() {
		<-interrupt
		os.RemoveAll(scratch)
		os.Exit(1) // the kernel kills the control plane's processes when this process exits
	}()
	code := m.Run()
	if code == 0 {
		os.RemoveAll(scratch)
	}
	os.Exit(code)
}

func TestChartInstallsUpgradesAndUninstallsOnRealKubernetesControlPlanes(t *testing.T) {
	for _, version := range kubernetes {
		t.Run(version, func(t *testing.T) {
			t.Parallel() // these subtests spend most of their time waiting
			c := startedControlPlane(t, version)
			for _, helm := range helms {
				t.Run(helm, func(t *testing.T) { testChart(t, c, helm) })
			}
			t.Run("readme", func(t *testing.T) { testReadme(t, c) })
			if t.Failed() {
				return
			}
			t.Run("helm3-helm4", func(t *testing.T) { testHelm3ToHelm4(t, c) })
		})
	}
}

// startedControlPlane starts a Kubernetes control plane that runs until the test ends. If the test fails, the logs are
// kept.
func startedControlPlane(t *testing.T, version string) *controlPlane {
	dir := filepath.Join(scratch, version)
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}

	var c *controlPlane
	t.Cleanup(func() {
		if c != nil {
			c.stop()
		}
		if t.Failed() {
			fmt.Fprintf(os.Stdout, "the logs of Kubernetes %s: %s/*.log\n", version, dir)
		} else if err := os.RemoveAll(dir); err != nil {
			t.Error(err)
		}
	})

	programs, kwok, crds := built(t, version), built(t, "kwok"), built(t, "crds")
	check(t, "control plane", func(ctx context.Context) (string, error) {
		var err error
		if c, err = startControlPlane(ctx, dir, programs, kwok, nodes); err != nil {
			return "", err
		}
		out, err := c.kubectl(ctx, "version", "-o", "yaml")
		if err != nil {
			return "", err
		}
		return "Kubernetes " + gitVersion(out.stdout), nil
	})

	check(t, "custom resource definitions", func(ctx context.Context) (string, error) {
		// Use server-side apply, because client-side apply copies each CRD into an annotation, and annotations are
		// limited to 256 KiB.
		if _, err := c.kubectl(ctx, "apply", "--server-side", "-f", crds); err != nil {
			return "", err
		}
		out, err := c.kubectl(ctx, "wait", "--for=condition=Established", "--timeout=60s", "-f", crds)
		return fmt.Sprintf("%d established", strings.Count(out.stdout, "condition met")), err
	})
	return c
}

func built(t *testing.T, name string) (folder string) {
	folder, err := build(t.Context(), name)
	if err != nil {
		t.Fatal(err)
	}
	return folder
}

func gitVersion(yaml string) string {
	var version string
	for line := range strings.Lines(yaml) {
		if v, is := strings.CutPrefix(strings.TrimSpace(line), "gitVersion: "); is {
			version = v // keep the last match, because kubectl prints the server's version after the client's
		}
	}
	return version
}

// testChart validates, installs, upgrades and uninstalls the chart with one Helm version. It uses a new namespace that
// enforces the "restricted" Pod Security Standard.
func testChart(t *testing.T, c *controlPlane, helm string) {
	files, err := filepath.Glob(filepath.Join(chart, "ci", "*.yaml"))
	if err != nil || len(files) == 0 {
		t.Fatalf("the chart has no values files in ci/: %v", err)
	}
	plain := newRelease(t, c, helm, "coordsvc", plainValues)

	var kinds resources
	var before []string
	check(t, "namespace that enforces restricted", func(ctx context.Context) (_ string, err error) {
		if kinds, err = c.resources(ctx); err != nil {
			return "", err
		}
		before, err = c.restrictedNamespace(ctx, kinds, plain.namespace)
		return fmt.Sprintf("%d objects before anything is installed, of %d kinds", len(before), len(strings.Split(kinds.namespaced+","+kinds.cluster, ","))), err
	})
	nothingLeft := func(ctx context.Context) (string, error) {
		return "the same objects as before", c.eventually(ctx, 30*time.Second, func() error {
			now, err := c.inventory(ctx, kinds, plain.namespace)
			return errors.Join(err, difference(before, now))
		})
	}

	for _, file := range files {
		check(t, "strict validation of "+filepath.Base(file), func(ctx context.Context) (string, error) {
			objects, err := newRelease(t, c, helm, "coordsvc", file).render(ctx)
			if err != nil {
				return "", err
			}
			n, err := c.acceptStrictly(ctx, plain.namespace, objects)
			return fmt.Sprintf("%d objects accepted", n), err
		})
	}
	check(t, "strict validation of releases called 1 and y", func(ctx context.Context) (string, error) {
		for _, name := range []string{"1", "y"} { // YAML reads these names as a number and a boolean unless they are quoted
			objects, err := newRelease(t, c, helm, name, plainValues).render(ctx)
			if err != nil {
				return "", err
			}
			if _, err := c.acceptStrictly(ctx, plain.namespace, objects); err != nil {
				return "", err
			}
		}
		return "accepted", nil
	})
	testChecksDetectFaults(t, plain, kinds, before)
	testLifecycle(t, plain)
	check(t, "uninstall leaves no objects behind", nothingLeft)

	var all []*release
	for _, file := range files {
		all = append(all, newRelease(t, c, helm, strings.TrimSuffix(filepath.Base(file), "-values.yaml"), file))
	}
	testSideBySide(t, all)
	check(t, "uninstall leaves no objects behind", nothingLeft)
}

// newRelease describes a release that is not installed yet. Each Helm version uses its own namespace.
func newRelease(t *testing.T, c *controlPlane, helm, name, values string) *release {
	if _, err := os.Stat(filepath.Join(repository, ".tools", helm)); err != nil {
		t.Fatalf("%v: run make chart-test-server", err)
	}
	return &release{
		controlPlane: c, helm: filepath.Join(repository, ".tools", helm), helm3: helm == "helm3",
		chart: chart, namespace: "coordsvc-" + helm, name: name, values: []string{"--values=" + values, fast},
	}
}

// restrictedNamespace creates a namespace that enforces the "restricted" Pod Security Standard, and returns the objects
// that exist before the chart is installed.
func (c *controlPlane) restrictedNamespace(ctx context.Context, kinds resources, name string) ([]string, error) {
	const level = "pod-security.kubernetes.io/"
	for _, args := range [][]string{
		{"create", "namespace", name},
		{"label", "namespace", name, level + "enforce=restricted", level + "warn=restricted", level + "audit=restricted"},
		{"wait", "-n", name, "--for=create", "serviceaccount/default", "configmap/kube-root-ca.crt", "--timeout=30s"},
	} {
		if _, err := c.kubectl(ctx, args...); err != nil {
			return nil, err
		}
	}
	return c.inventory(ctx, kinds, name)
}

// testChecksDetectFaults breaks the chart on purpose, to prove that the other checks can fail.
func testChecksDetectFaults(t *testing.T, r *release, kinds resources, before []string) {
	var objects string
	altered := func(right, wrong string) (string, error) {
		if !strings.Contains(objects, right) {
			return "", fmt.Errorf("the chart has no %q to alter", right)
		}
		return strings.ReplaceAll(objects, right, wrong), nil
	}

	check(t, "a misspelled field is detected", func(ctx context.Context) (_ string, err error) {
		if objects, err = r.render(ctx); err != nil {
			return "", err
		}
		wrong, err := altered("replicas:", "replica:")
		if err != nil {
			return "", err
		}
		_, err = r.acceptStrictly(ctx, r.namespace, wrong)
		return expectError(err, `unknown field "spec.replica"`)
	})

	check(t, "a Pod Security violation is detected", func(ctx context.Context) (string, error) {
		wrong, err := altered("runAsNonRoot: true", "runAsNonRoot: false")
		if err != nil {
			return "", err
		}
		_, err = r.acceptStrictly(ctx, r.namespace, wrong)
		return expectError(err, "violate")
	})

	check(t, "Pods that are never created are detected", func(ctx context.Context) (string, error) {
		wrong, err := altered("runAsNonRoot: true", "runAsNonRoot: false")
		if err != nil {
			return "", err
		}
		bad := *r
		bad.chart, bad.values = t.TempDir(), nil
		if err := writeChart(bad.chart, wrong); err != nil {
			return "", err
		}
		// The install succeeds, because Kubernetes accepts the Deployment and rejects only its Pods.
		out, err := bad.helmCommand(ctx, "install", bad.name, bad.chart)
		if err != nil {
			return "", err
		}
		if warnings(out) == nil {
			return "", fmt.Errorf("found no warning in Helm's output: %q", out.stderr)
		}
		wanted, err := bad.wanted(ctx)
		if err != nil {
			return "", err
		}
		_, err = bad.pods(ctx, wanted, 3*time.Second)
		detail, err := expectError(err, fmt.Sprintf("0 Pods, 0 of them ready; %d are wanted", wanted))
		_, undo := bad.helmCommand(ctx, "uninstall", bad.name, "--wait")
		return detail, errors.Join(err, undo)
	})

	check(t, "a leftover object is detected", func(ctx context.Context) (string, error) {
		if _, err := r.kubectl(ctx, "-n", r.namespace, "create", "configmap", "forgotten"); err != nil {
			return "", err
		}
		now, err := r.inventory(ctx, kinds, r.namespace)
		if err != nil {
			return "", err
		}
		detail, err := expectError(difference(before, now), "configmap/forgotten")
		_, undo := r.kubectl(ctx, "-n", r.namespace, "delete", "configmap", "forgotten")
		return detail, errors.Join(err, undo)
	})
}

// expectError succeeds only if err is an error whose message contains want.
func expectError(err error, want string) (string, error) {
	switch {
	case err == nil:
		return "", fmt.Errorf("got no error; expected: %s", want)
	case !strings.Contains(err.Error(), want):
		return "", fmt.Errorf("expected: %s; got: %w", want, err)
	}
	return want, nil
}

// writeChart writes a chart whose only template is the given YAML, which is already rendered.
func writeChart(dir, objects string) error {
	if strings.Contains(objects, "{{") {
		return errors.New("the objects contain template expressions")
	}
	return errors.Join(
		os.WriteFile(filepath.Join(dir, "Chart.yaml"), []byte("apiVersion: v2\nname: wrong\nversion: 1.0.0\n"), 0o644),
		os.Mkdir(filepath.Join(dir, "templates"), 0o755),
		os.WriteFile(filepath.Join(dir, "templates", "objects.yaml"), []byte(objects), 0o644),
	)
}

// testLifecycle installs the chart, upgrades it, rolls it back, runs "helm test", drains nodes, and uninstalls the chart.
func testLifecycle(t *testing.T, r *release) {
	var installed []object
	var first string

	check(t, "install", func(ctx context.Context) (string, error) {
		if err := r.install(ctx); err != nil {
			return "", err
		}
		wanted, err := r.wanted(ctx)
		if err != nil {
			return "", err
		}
		if wanted < 2 {
			return "", fmt.Errorf("the chart asks for %d Pods, but a rollout without downtime needs at least 2", wanted)
		}
		if installed, err = r.pods(ctx, wanted, 30*time.Second); err != nil {
			return "", err
		}
		first, err = revision(installed)
		return fmt.Sprintf("%d Pods of %d ready", len(installed), wanted), err
	})

	check(t, "a deleted Pod is detected", func(ctx context.Context) (string, error) {
		watch, err := r.watchPods(ctx, r.namespace, r.selector(), len(installed))
		if err != nil {
			return "", err
		}
		_, err = r.kubectl(ctx, "-n", r.namespace, "delete", "pod", installed[0].Metadata.Name)
		watch.awaitReadyAtMost(ctx, len(installed)-1)
		fewest, _, watchErr := watch.stop()
		if fewest != len(installed)-1 {
			err = errors.Join(err, fmt.Errorf("one of %d Pods was deleted, but the lowest number of ready Pods was %d", len(installed), fewest))
		}
		if err := errors.Join(err, watchErr); err != nil {
			return "", err
		}
		installed, err = r.pods(ctx, len(installed), 30*time.Second)
		return fmt.Sprintf("%d ready of %d", fewest, len(installed)), err
	})

	check(t, "an upgrade that changes nothing", func(ctx context.Context) (string, error) {
		if err := r.upgrade(ctx); err != nil {
			return "", err
		}
		pods, err := r.pods(ctx, len(installed), 30*time.Second)
		return "the same Pods run", errors.Join(err, difference(uids(installed), uids(pods)))
	})

	check(t, "an upgrade that changes a setting", func(ctx context.Context) (string, error) {
		return r.rollout(ctx, installed, func() error { return r.upgrade(ctx, "--set=config.log.level=debug") })
	})

	check(t, "rollback", func(ctx context.Context) (string, error) {
		changed, err := r.pods(ctx, len(installed), 30*time.Second)
		if err != nil {
			return "", err
		}
		detail, err := r.rollout(ctx, changed, func() error { return r.rollback(ctx, "1") })
		if err != nil {
			return "", err
		}
		pods, err := r.pods(ctx, len(installed), 30*time.Second)
		if err != nil {
			return "", err
		}
		now, err := revision(pods)
		if now != first {
			err = errors.Join(err, fmt.Errorf("the Pods have revision %s, not the first revision %s", now, first))
		}
		return detail + ", back at the first revision", err
	})

	check(t, "helm test", func(ctx context.Context) (string, error) {
		n, err := r.test(ctx)
		if err == nil && n != 1 {
			err = fmt.Errorf("%d Pods ran, not 1", n)
		}
		return "1 Pod ran and succeeded", err
	})

	testMistakeInSettings(t, r, len(installed))
	testAccessChanges(t, r)
	testDrains(t, r)
	check(t, "uninstall", func(ctx context.Context) (string, error) { return "done", r.uninstall(ctx) })
}

// testMistakeInSettings checks that the old Pods outlast an upgrade whose Pods never get ready, and that a rollback restores
// the ConfigMap that they would read after a restart. kwok runs no container, so a node selector keeps the new Pods unready.
func testMistakeInSettings(t *testing.T, r *release, wanted int) {
	const mistake = "max-timeout: 2s"
	var old []object
	hasMistake := func(ctx context.Context) (bool, error) {
		out, err := r.kubectl(ctx, "-n", r.namespace, "get", "configmap", r.name, "-o", "jsonpath={.data}")
		return strings.Contains(out.stdout, mistake), err
	}

	check(t, "an upgrade with a mistake that only the service finds", func(ctx context.Context) (_ string, err error) {
		if old, err = r.pods(ctx, wanted, 30*time.Second); err != nil {
			return "", err
		}
		flags := []string{"--set=config.lookup.max-timeout=2s", "--set=nodeSelector.nowhere=a", "--wait", "--timeout=5s"}
		if _, err := r.helmCommand(ctx, slices.Concat([]string{"upgrade", r.name, r.chart}, r.values, flags)...); err == nil {
			return "", errors.New("the upgrade succeeded")
		}
		if isShared, err := hasMistake(ctx); err != nil || !isShared {
			return "", errors.Join(err, errors.New("the upgrade didn't reach the ConfigMap"))
		}
		pods, err := r.get(ctx, r.namespace, "pods", r.selector())
		ready := slices.DeleteFunc(pods, func(p object) bool { return !p.ready() })
		return "the old Pods stay ready", errors.Join(err, difference(uids(old), uids(ready)))
	})

	check(t, "rollback of that upgrade", func(ctx context.Context) (string, error) {
		if err := r.change(ctx, "rollback", r.name); err != nil {
			return "", err
		}
		if remains, err := hasMistake(ctx); err != nil || remains {
			return "", errors.Join(err, errors.New("the ConfigMap still has the mistake"))
		}
		pods, err := r.pods(ctx, wanted, 30*time.Second)
		return "the same Pods run, with their own settings", errors.Join(err, difference(uids(old), uids(pods)))
	})
}

// testAccessChanges checks that an upgrade both adds and removes the fields and objects that depend on who may call the API.
func testAccessChanges(t *testing.T, r *release) {
	const (
		nodePort = "--set=service.type=NodePort"
		peers    = `[{"ipBlock": {"cidr": "192.0.2.0/24"}}]`
		fields   = `jsonpath={range .items[*]}{.kind}:{.spec.externalTrafficPolicy}:{.spec.selector.coordsvc/checks-callers} {end}`
	)
	for _, step := range []struct {
		name, want string
		flags      []string
	}{
		{"a NodePort for some addresses", "Service:Local: NetworkPolicy::",
			[]string{nodePort, "--set-json=networkPolicy.httpFrom=" + peers, "--set-json=networkPolicy.grpcFrom=" + peers}},
		{"a NodePort with tokens", "Service:Cluster:true" + strings.Repeat(" NetworkPolicy::", 2), []string{nodePort, "--set=secrets.tokens.name=callers"}},
		{"the defaults", "Service:: NetworkPolicy::", nil},
	} {
		check(t, "an upgrade to "+step.name, func(ctx context.Context) (string, error) {
			if err := r.upgrade(ctx, step.flags...); err != nil {
				return "", err
			}
			out, err := r.kubectl(ctx, "-n", r.namespace, "get", "services,networkpolicies", "-l", "app.kubernetes.io/component!=headless", "-o", fields)
			if got := strings.TrimSpace(out.stdout); err == nil && got != step.want {
				err = fmt.Errorf("got %q; expected %q", got, step.want)
			}
			return step.want, err
		})
	}
}

// rollout calls the change function, and checks that all Pods get replaced while the number of ready Pods never drops.
func (r *release) rollout(ctx context.Context, old []object, change func() error) (string, error) {
	watch, err := r.watchPods(ctx, r.namespace, r.selector(), len(old))
	if err != nil {
		return "", err
	}
	err = change()
	fewest, most, watchErr := watch.stop()
	if err := errors.Join(err, watchErr); err != nil {
		return "", err
	}

	pods, err := r.pods(ctx, len(old), 30*time.Second)
	if err != nil {
		return "", err
	}
	for _, uid := range uids(pods) {
		if slices.Contains(uids(old), uid) {
			return "", fmt.Errorf("Pod %s was not replaced", uid)
		}
	}
	if fewest < len(old) {
		return "", fmt.Errorf("only %d Pods of %d were ready at a time", fewest, len(old))
	}
	return fmt.Sprintf("all %d Pods replaced, never fewer than %d ready, %d at the most", len(old), fewest, most), nil
}

// testDrains checks that draining a node evicts only one Pod at a time, and that the drain blocks if the disruption
// budget is 0.
func testDrains(t *testing.T, r *release) {
	const many = 2 * nodes
	t.Cleanup(func() { // uncordon the nodes for the next test, which uses the same control plane
		for i := range nodes {
			r.kubectl(context.WithoutCancel(t.Context()), "uncordon", fmt.Sprintf("node-%d", i+1))
		}
	})
	drain := func(ctx context.Context, node, timeout string) (output, error) {
		return r.kubectl(ctx, "drain", node, "--ignore-daemonsets", "--timeout="+timeout)
	}

	check(t, "drain under the disruption budget", func(ctx context.Context) (string, error) {
		if err := r.upgrade(ctx, fmt.Sprintf("--set=replicaCount=%d", many)); err != nil {
			return "", err
		}
		pods, err := r.pods(ctx, many, 30*time.Second)
		if err != nil {
			return "", err
		}
		node := busiest(pods) // this node has at least two Pods, which kubectl tries to evict at once
		there := len(onNode(pods, node))

		watch, err := r.watchPods(ctx, r.namespace, r.selector(), many)
		if err != nil {
			return "", err
		}
		out, err := drain(ctx, node, "60s")
		if err == nil {
			pods, err = r.pods(ctx, many, 30*time.Second)
		}
		fewest, _, watchErr := watch.stop()
		if err := errors.Join(err, watchErr); err != nil {
			return "", err
		}

		// The test only logs the number of refusals, because zero is a valid count. When kubectl evicts two Pods at once, the
		// API server evicts one, and retries the other internally half a second later. If the first Pod's replacement is ready
		// by then, the disruption budget allows the second eviction, so kubectl sees no refusal.
		refusals := strings.Count(out.stderr, "would violate the pod's disruption budget")
		switch {
		case len(onNode(pods, node)) > 0:
			return "", fmt.Errorf("%d Pods are still on %s", len(onNode(pods, node)), node)
		case fewest < many-1:
			return "", fmt.Errorf("%d of %d Pods were unavailable at the same time; the budget is 1", many-fewest, many)
		case there < 2:
			return "", fmt.Errorf("%s had %d Pods; testing the disruption budget needs at least 2", node, there)
		}
		return fmt.Sprintf("%d Pods moved, %d unavailable at a time, %d evictions refused for a while", there, many-fewest, refusals), nil
	})

	check(t, "drain blocks if the disruption budget is 0", func(ctx context.Context) (string, error) {
		// The chart rejects a maxUnavailable of 0, so set that value on the PodDisruptionBudget with kubectl.
		if _, err := r.kubectl(ctx, "-n", r.namespace, "patch", "poddisruptionbudget", "coordsvc", "--type=merge",
			`--patch={"spec": {"maxUnavailable": 0}}`); err != nil {
			return "", err
		}
		before, err := r.pods(ctx, many, 30*time.Second)
		if err != nil {
			return "", err
		}
		node := busiest(before)
		_, err = drain(ctx, node, "3s")
		if _, err := expectError(err, "would violate the pod's disruption budget"); err != nil {
			return "", err
		}
		after, err := r.pods(ctx, many, 30*time.Second)
		return fmt.Sprintf("after 3 s all %d Pods are still on the node", len(onNode(before, node))),
			errors.Join(err, difference(uids(before), uids(after)))
	})
}

func onNode(pods []object, node string) []object {
	return slices.DeleteFunc(slices.Clone(pods), func(p object) bool { return p.Spec.NodeName != node })
}

// busiest returns the name of the node with the most Pods.
func busiest(pods []object) string {
	return slices.MaxFunc(pods, func(a, b object) int {
		return len(onNode(pods, a.Spec.NodeName)) - len(onNode(pods, b.Spec.NodeName))
	}).Spec.NodeName
}

func uids(pods []object) []string {
	var list []string
	for _, p := range pods {
		list = append(list, p.Metadata.UID)
	}
	return list
}

// testSideBySide installs, tests and uninstalls all releases concurrently in one namespace. There is one release per
// values file.
func testSideBySide(t *testing.T, all []*release) {
	each := func(name string, do func(context.Context, *release) (string, error)) {
		check(t, fmt.Sprintf("%s of all %d values files side by side", name, len(all)), func(ctx context.Context) (string, error) {
			details, errs := make([]string, len(all)), make([]error, len(all))
			var wg sync.WaitGroup
			for i, r := range all {
				wg.Go(func() {
					details[i], errs[i] = do(ctx, r)
					details[i] = strings.TrimSpace(r.name + " " + details[i])
				})
			}
			wg.Wait()
			return strings.Join(details, ", "), errors.Join(errs...)
		})
	}

	each("install", func(ctx context.Context, r *release) (string, error) { return "", r.install(ctx) })
	each("Pods", func(ctx context.Context, r *release) (string, error) {
		wanted, err := r.wanted(ctx)
		if err != nil {
			return "", err
		}
		_, err = r.pods(ctx, wanted, 30*time.Second)
		return fmt.Sprint(wanted), err
	})
	each("helm test", func(ctx context.Context, r *release) (string, error) {
		n, err := r.test(ctx)
		return fmt.Sprint(n), err
	})
	each("uninstall", func(ctx context.Context, r *release) (string, error) { return "", r.uninstall(ctx) })
}

// testHelm3ToHelm4 checks that Helm 4 can upgrade and uninstall a release that Helm 3 installed, although the two
// versions merge fields differently.
func testHelm3ToHelm4(t *testing.T, c *controlPlane) {
	made, next := newRelease(t, c, "helm3", "coordsvc", plainValues), newRelease(t, c, "helm4", "coordsvc", plainValues)
	next.namespace = made.namespace
	check(t, "install by Helm 3, upgrade and uninstall by Helm 4", func(ctx context.Context) (string, error) {
		if err := made.install(ctx); err != nil {
			return "", err
		}
		wanted, err := made.wanted(ctx)
		if err != nil {
			return "", err
		}
		pods, err := made.pods(ctx, wanted, 30*time.Second)
		if err != nil {
			return "", err
		}
		detail, err := next.rollout(ctx, pods, func() error { return next.upgrade(ctx, "--set=config.log.level=debug") })
		return detail, errors.Join(err, next.uninstall(ctx))
	})
}
