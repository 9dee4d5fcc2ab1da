package kafkatest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
)

// Available returns nil if real Kafka can be started, or a one-line error that lists the missing programs.
func Available() error {
	var missing []string
	if _, err := javaPath(); err != nil {
		missing = append(missing, "java (25 or later)")
	}
	if _, err := exec.LookPath("mvn"); err != nil {
		missing = append(missing, "mvn (Apache Maven)")
	}
	if len(missing) > 0 {
		return errors.New("real Kafka cannot be started here, missing: " + strings.Join(missing, ", "))
	}
	return nil
}

func javaPath() (string, error) {
	if home := os.Getenv("JAVA_HOME"); home != "" {
		return exec.LookPath(filepath.Join(home, "bin", "java"))
	}
	return exec.LookPath("java")
}

// cacheDir returns the directory that keeps the jars of all Kafka versions between test runs.
func cacheDir() (string, error) {
	if dir := os.Getenv("KAFKATEST_CACHE"); dir != "" {
		return filepath.Abs(dir)
	}
	return filepath.Join(testenv.CacheDir, "kafka"), nil
}

// jars returns the directory with the jars of a Kafka version. On first use, Maven downloads them (about 45 MB, in a
// few seconds). The directory is created atomically, so an interrupted run can't leave it incomplete.
func jars(ctx context.Context, r release) (string, error) {
	cache, err := cacheDir()
	if err != nil {
		return "", err
	}
	project := projectFile(r.artifacts())
	// The name includes a checksum of the artifact list, so that a changed list doesn't reuse old jars.
	dir := filepath.Join(cache, fmt.Sprintf("%s-%08x", r.name, crc32.ChecksumIEEE(project)))
	if isDir(dir) {
		return dir, nil
	}
	if err := os.MkdirAll(cache, 0o755); err != nil {
		return "", fmt.Errorf("folder for Kafka's jars: %w", err)
	}
	// Run one Maven process at a time, because its local repository is not safe for concurrent use.
	unlock, err := lockFile(filepath.Join(cache, ".lock"))
	if err != nil {
		return "", fmt.Errorf("lock the folder of Kafka's jars: %w", err)
	}
	defer unlock()
	if isDir(dir) { // another test fetched the jars while we waited for the lock
		return dir, nil
	}
	if err := fetchJars(ctx, project, dir); err != nil {
		return "", fmt.Errorf("fetch the jars of Kafka %s with Maven: %w", r.name, err)
	}
	return dir, nil
}

func isDir(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

func fetchJars(ctx context.Context, project []byte, dir string) error {
	work, err := os.MkdirTemp(filepath.Dir(dir), ".fetch-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	pom := filepath.Join(work, "pom.xml")
	if err := os.WriteFile(pom, project, 0o644); err != nil {
		return err
	}
	out := filepath.Join(work, "jars")
	cmd := testenv.Tool(ctx, "mvn", "-q", "-B", "-C", "-f", pom,
		"dependency:copy-dependencies", "-DincludeScope=runtime", "-DoutputDirectory="+out)
	if output, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%w: %s", err, lastLines(output, 5))
	}
	found, err := filepath.Glob(filepath.Join(out, "kafka_*.jar"))
	if err != nil || len(found) == 0 {
		return errors.Join(err, errors.New("it left no kafka_*.jar"))
	}
	if err := os.Rename(out, dir); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return nil
}

func projectFile(list []artifact) []byte {
	var b bytes.Buffer
	b.WriteString(`<project xmlns="http://maven.apache.org/POM/4.0.0"><modelVersion>4.0.0</modelVersion>` +
		"<groupId>coordsvc</groupId><artifactId>kafka-jars</artifactId><version>1</version><dependencies>\n")
	for _, a := range list {
		part := strings.SplitN(string(a), ":", 3)
		fmt.Fprintf(&b, "<dependency><groupId>%s</groupId><artifactId>%s</artifactId><version>%s</version></dependency>\n",
			part[0], part[1], part[2])
	}
	b.WriteString("</dependencies></project>\n")
	return b.Bytes()
}

// lastLines returns the last n lines of a program's output, for an error message.
func lastLines(output []byte, n int) string {
	lines := strings.Split(strings.TrimSpace(string(output)), "\n")
	return strings.Join(lines[max(0, len(lines)-n):], "\n")
}
