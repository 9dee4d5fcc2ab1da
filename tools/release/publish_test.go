package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// The test clones this repository and adds a version tag. In the clone, it runs the two commands of
// .github/workflows/release.yml: make release (for one platform only) and the publish script.
func TestTaggedCommitIsBuiltAndPublished(t *testing.T) {
	const version = "1.999.0-rc.1"
	src, err := openCheckout()
	require.NoError(t, err)
	src = cloneCheckout(t, src)
	shell(t, "git", "tag", "v"+version)
	shell(t, "make", "release", "PLATFORMS=linux/amd64")

	files := []string{
		"dist/SHA256SUMS",
		"dist/coordsvc-" + version + "-image-amd64.docker.tar",
		"dist/coordsvc-" + version + "-image.oci.tar",
		"dist/coordsvc-" + version + "-linux-amd64.tar.gz",
		"dist/coordsvc-" + version + ".cdx.json",
		"dist/coordsvc-" + version + ".tgz",
		"dist/coordsvc-1.999.0.rc.1-1.x86_64.rpm",
		"dist/coordsvc_1.999.0.rc.1_amd64.deb",
	}
	made, err := filepath.Glob("dist/*")
	require.NoError(t, err)
	require.Equal(t, files, made)

	t.Run("the image, the chart and all files are published", func(t *testing.T) {
		calls, err := publish(t, "v"+version, "registry.example")
		require.NoError(t, err, calls)
		require.Contains(t, calls, " oci-archive:"+files[2]+" docker://registry.example/owner/coordsvc:"+version+"\n")
		require.Contains(t, calls, "helm push "+files[5]+" oci://registry.example/owner/charts\n")
		require.Contains(t, calls, "gh release create v"+version+" --repo Owner/coordsvc --verify-tag --prerelease=true ")
		require.True(t, strings.HasSuffix(calls, " "+strings.Join(files, " ")+"\n"), calls)
		require.NotContains(t, calls, "secret-token")
	})

	t.Run("nothing is published for another version or without a registry", func(t *testing.T) {
		out, err := publish(t, "v2.0.0", "registry.example")
		require.Error(t, err)
		require.Regexp(t, `^publish: dist has no image or no chart of version 2\.0\.0; .*\n$`, out)
		out, err = publish(t, "v"+version, "")
		require.Error(t, err)
		require.Regexp(t, `^.*REGISTRY: set this variable .*\n$`, out)
	})

	t.Run("the archive and the packages contain the linked pages", func(t *testing.T) {
		root := t.TempDir()
		shell(t, "tar", "-xzf", files[3], "-C", root, "--strip-components=1")
		requirePages(t, root, src)

		root = t.TempDir()
		shell(t, tool(t, "dpkg-deb", "dpkg"), "-x", files[7], root)
		requirePages(t, filepath.Join(root, docDir), src)

		root = t.TempDir()
		rpm := tool(t, "rpm", "rpm")
		shell(t, rpm, "--root", root, "-i", "--noscripts", "--includedocs", "--ignorearch", "--ignoreos", files[6])
		requirePages(t, filepath.Join(root, docDir), src)
		shell(t, rpm, "--root", root, "-e", "--noscripts", "coordsvc")
		require.NoDirExists(t, filepath.Join(root, docDir))
	})
}

// publish runs tools/release/publish with the variables of GitHub Actions, and returns its output. PATH contains only
// fakes of skopeo, helm and gh, which print their arguments.
func publish(t *testing.T, tag, registry string) (string, error) {
	t.Helper()
	commands := t.TempDir()
	for _, name := range []string{"skopeo", "helm", "gh"} {
		require.NoError(t, os.WriteFile(filepath.Join(commands, name), []byte("#!/bin/sh\necho \"${0##*/} $*\"\n"), 0o755))
	}
	cmd := exec.Command("bash", "tools/release/publish")
	cmd.Env = []string{
		"PATH=" + commands, "REGISTRY=" + registry, "GH_TOKEN=secret-token", "GITHUB_REF_NAME=" + tag, "GITHUB_ACTOR=actor",
		"GITHUB_REPOSITORY=Owner/coordsvc", "GITHUB_REPOSITORY_OWNER=Owner", "GITHUB_SERVER_URL=https://git.example",
	}
	out, err := cmd.CombinedOutput()
	return string(out), err
}
