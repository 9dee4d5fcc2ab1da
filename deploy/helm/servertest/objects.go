//go:build linux

package servertest

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"
)

// object holds the fields of a Kubernetes object that the tests read.
type object struct {
	Kind     string
	Metadata struct {
		Name, UID, DeletionTimestamp string
		Labels                       map[string]string
	}
	Spec struct {
		Replicas, MinReplicas *int
		NodeName              string
	}
	Status struct {
		Phase      string
		Conditions []struct{ Type, Status string }
	}
}

// ready reports whether a Pod is Ready and is not being deleted.
func (o *object) ready() bool {
	return o.Metadata.DeletionTimestamp == "" && slices.ContainsFunc(o.Status.Conditions, func(c struct{ Type, Status string }) bool {
		return c.Type == "Ready" && c.Status == "True"
	})
}

// get lists a namespace's objects that are of the given kinds and match the label selector.
func (c *controlPlane) get(ctx context.Context, namespace, kinds, labels string) ([]object, error) {
	out, err := c.kubectl(ctx, "-n", namespace, "get", kinds, "-l", labels, "-o", "json")
	if err != nil {
		return nil, err
	}
	var list struct{ Items []object }
	if err := json.Unmarshal([]byte(out.stdout), &list); err != nil {
		return nil, fmt.Errorf("answer of kubectl get %s: %w", kinds, err)
	}
	return list.Items, nil
}

// A watch follows the Pods that match a label selector. It records the fewest that were ready at once, and the most
// that existed at once.
type watch struct {
	plane  *controlPlane
	cmd    *exec.Cmd
	stderr bytes.Buffer
	done   chan struct{}

	mu     sync.Mutex
	pods   map[string]bool // whether each Pod is ready, by name
	fewest int             // the lowest number of ready Pods since all of them were first ready; -1 before that
	most   int             // the highest number of Pods that existed at once, ready or not
}

// watchPods starts a watch, and waits until it has seen every Pod ready. The argument all is the number of Pods to expect.
func (c *controlPlane) watchPods(ctx context.Context, namespace, labels string, all int) (*watch, error) {
	w := &watch{plane: c, pods: map[string]bool{}, done: make(chan struct{}), fewest: -1}
	w.cmd = exec.CommandContext(ctx, filepath.Join(c.programs, "kubectl"), "--kubeconfig", c.kubeconfig(), "-n", namespace,
		"get", "pods", "-l", labels, "--watch", "--output-watch-events", "-o", "json")
	w.cmd.Stderr = &w.stderr
	out, err := w.cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := w.cmd.Start(); err != nil {
		return nil, fmt.Errorf("watch Pods: %w", err)
	}
	go w.follow(out, all)
	if err := w.awaitReadyAtMost(ctx, all); err != nil {
		w.stop()
		return nil, err
	}
	return w, nil
}

func (w *watch) follow(events io.Reader, all int) {
	defer close(w.done)
	for decoder := json.NewDecoder(events); ; {
		var event struct {
			Type   string
			Object object
		}
		if decoder.Decode(&event) != nil { // kubectl has exited; [watch.stop] reports an error if that was unexpected
			return
		}

		w.mu.Lock()
		if event.Type == "DELETED" {
			delete(w.pods, event.Object.Metadata.Name)
		} else {
			w.pods[event.Object.Metadata.Name] = event.Object.ready()
		}

		ready := 0
		for _, is := range w.pods {
			if is {
				ready++
			}
		}
		if w.fewest < 0 && ready == all {
			w.fewest = ready
		}
		w.fewest, w.most = min(w.fewest, ready), max(w.most, len(w.pods))
		w.mu.Unlock()
	}
}

// awaitReadyAtMost waits until the watch has seen the number of ready Pods drop to maxReady or less, and fails after 30
// seconds. A test needs this after it deletes a Pod, because the watch learns of the deletion with a delay.
func (w *watch) awaitReadyAtMost(ctx context.Context, maxReady int) error {
	return w.plane.eventually(ctx, 30*time.Second, func() error {
		w.mu.Lock()
		defer w.mu.Unlock()
		if w.fewest < 0 || w.fewest > maxReady {
			return fmt.Errorf("the watch has not seen %d ready Pods, but %v", maxReady, w.pods)
		}
		return nil
	})
}

// stop ends the watch. fewest is the lowest number of ready Pods since they were first all ready, or -1 if they never
// were. most is the highest number of Pods that existed at the same time.
func (w *watch) stop() (fewest, most int, err error) {
	select {
	case <-w.done:
		err = fmt.Errorf("the watch of Pods ended before its time: %s", w.stderr.String())
	default:
	}
	w.cmd.Process.Kill()
	<-w.done
	w.cmd.Wait()
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.fewest, w.most, err
}

// resources names the kinds of objects that the API server can list, split into namespaced and cluster-scoped kinds.
type resources struct{ namespaced, cluster string } // comma-separated lists

func (c *controlPlane) resources(ctx context.Context) (resources, error) {
	var r resources
	for _, kind := range []struct {
		flag string
		list *string
	}{{"--namespaced=true", &r.namespaced}, {"--namespaced=false", &r.cluster}} {
		out, err := c.kubectl(ctx, "api-resources", "--verbs=list", "--output=name", kind.flag)
		if err != nil {
			return r, err
		}
		names := slices.DeleteFunc(strings.Fields(out.stdout), func(name string) bool {
			// Skip events, because they outlive the objects that they describe. Skip componentstatuses, because listing
			// them probes ports that no program here listens on.
			return name == "events" || name == "events.events.k8s.io" || name == "componentstatuses"
		})
		*kind.list = strings.Join(names, ",")
	}
	return r, nil
}

// inventory returns the sorted names of the objects in a namespace, and of the cluster-scoped objects. It
// lists only the kinds in r.
func (c *controlPlane) inventory(ctx context.Context, r resources, namespace string) ([]string, error) {
	own, err := c.kubectl(ctx, "-n", namespace, "get", r.namespaced, "-o", "name")
	if err != nil {
		return nil, err
	}
	cluster, err := c.kubectl(ctx, "get", r.cluster, "-o", "name")
	if err != nil {
		return nil, err
	}
	all := strings.Fields(own.stdout + "\n" + cluster.stdout)
	slices.Sort(all)
	return all, nil
}

// difference returns an error that lists the names that are in only one of a and b, or nil if there are none.
func difference(a, b []string) error {
	var more, fewer []string
	for _, name := range b {
		if !slices.Contains(a, name) {
			more = append(more, name)
		}
	}
	for _, name := range a {
		if !slices.Contains(b, name) {
			fewer = append(fewer, name)
		}
	}
	if len(more)+len(fewer) == 0 {
		return nil
	}
	return fmt.Errorf("left behind: %v; gone missing: %v", more, fewer)
}
