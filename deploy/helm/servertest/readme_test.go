//go:build linux

package servertest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

var helmBlock = regexp.MustCompile("(?s)```sh\n(helm .*?)```")

// testReadme runs the helm command exactly as it appears in the project's README, with each Helm version.
func testReadme(t *testing.T, c *controlPlane) {
	text, err := os.ReadFile(filepath.Join(repository, "README.md"))
	if err != nil {
		t.Fatal(err)
	}
	block := helmBlock.FindSubmatch(text)
	if block == nil {
		t.Fatal("README.md has no helm command")
	}

	// In this script, $1 is the repository's root, $2 is the path of the Helm binary relative to $1, and $3 is an empty
	// directory for the packaged chart.
	const prepare = `
program=$(cd "$1" && pwd)/$2
helm() { "$program" "$@"; }
helm package "$1/deploy/helm/coordsvc" --app-version VERSION --destination "$3"
cd "$3"
`
	script := prepare + string(block[1])

	for _, helm := range helms {
		r := newRelease(t, c, helm, "coordsvc", plainValues)
		r.namespace = "kafka-tools"
		check(t, "the command of the README with "+helm, func(ctx context.Context) (string, error) {
			out, err := c.run(ctx, "", "sh", "-ec", script, "sh", repository, filepath.Join(".tools", helm), t.TempDir())
			if err := errors.Join(err, warnings(out)); err != nil {
				return "", err
			}

			if _, err := r.pods(ctx, 2, 30*time.Second); err != nil {
				return "", err
			}
			out, err = c.kubectl(ctx, "-n", r.namespace, "get", "deployment", r.name, "-o", "jsonpath={..image}")
			if err != nil {
				return "", err
			}
			if image := strings.TrimSpace(out.stdout); image != "registry.example/coordsvc:VERSION" {
				return "", fmt.Errorf("the Pods run the image %q, not the one that belongs to the chart", image)
			}

			if err := r.uninstall(ctx); err != nil {
				return "", err
			}
			_, err = r.pods(ctx, 0, 30*time.Second) // wait until the Pods are gone, so that the next run doesn't count them
			return "2 Pods ready", err
		})
	}
}
