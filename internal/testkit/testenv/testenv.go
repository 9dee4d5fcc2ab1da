// Package testenv isolates tests from the developer's environment variables and home directory. Importing it replaces
// the environment of the test binary, which the programs that tests start then inherit. Package kafkatest imports it.
package testenv

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// These are made-up AWS keys. This package's init function puts them in the test's environment variables, so that the
// AWS SDK never asks the instance metadata service for credentials.
const (
	AWSAccessKeyID     = "AKIDEXAMPLE"
	AWSSecretAccessKey = "wJalrXUtnFEMI/K7MDENG+bPxRfiCYEXAMPLEKEY"
)

// kept matches the environment variables that tests keep: variables needed to find and run programs, and the tests' own
// options. It is an allowlist, because a denylist would miss the variables that a new dependency reads.
var kept = regexp.MustCompile(`^(PATH|TMPDIR|LD_LIBRARY_PATH|JAVA_HOME|GORACE|GOCOVERDIR|` +
	`FULL_RUN|FULL_SIZE|COORDSVC_TEST_.*|COORDSVC_CHART_RENDERED|KAFKATEST_.*|KAFKA_VERSIONS|DRILL_PROGRAM|CHROMIUM)$`)

var (
	original = os.Environ()
	// CacheDir is where the tests keep files between runs.
	CacheDir = findCacheDir()
)

func findCacheDir() string {
	dir, err := os.UserCacheDir()
	if err != nil {
		dir = os.TempDir()
	}

	return filepath.Join(dir, "coordsvc")
}

func init() {
	if !testing.Testing() { // the benchmark program also imports this package, through kafkatest
		return
	}

	if err := replaceEnvironment(); err != nil {
		panic("testenv: " + err.Error())
	}
}

func replaceEnvironment() (err error) {
	for _, variable := range original {
		if name, _, _ := strings.Cut(variable, "="); !kept.MatchString(name) {
			err = errors.Join(err, os.Unsetenv(name))
		}
	}

	home := filepath.Join(CacheDir, "test-home")
	for name, value := range map[string]string{
		"HOME":                      home,
		"LANG":                      "C.UTF-8",
		"TZ":                        "UTC",
		"KRB5_CONFIG":               filepath.Join(home, "krb5.conf"),
		"KRB5CCNAME":                filepath.Join(home, "no-tickets"),
		"AWS_ACCESS_KEY_ID":         AWSAccessKeyID,
		"AWS_SECRET_ACCESS_KEY":     AWSSecretAccessKey,
		"AWS_EC2_METADATA_DISABLED": "true",
	} {
		err = errors.Join(err, os.Setenv(name, value))
	}

	err = errors.Join(err, os.MkdirAll(home, 0o700))
	for _, name := range []string{"krb5.conf", ".curlrc"} { // without a .curlrc here, curl finds the real home in /etc/passwd
		err = errors.Join(err, os.WriteFile(filepath.Join(home, name), nil, 0o600))
	}

	return err
}

// Tool returns a command with the environment variables that the test binary started with. Use it to run "go" and
// "mvn", which need their proxy, settings and caches.
func Tool(ctx context.Context, name string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Env = append(cmd.Env, original...)

	return cmd
}
