package main

import (
	"bytes"
	"debug/buildinfo"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// checkout is the Git working tree that the release is built from.
type checkout struct {
	dir    string
	commit string
	time   time.Time // the commit time, which is the timestamp of every file in the release

	help helpFiles // set after the build for this machine
}

// program is the coordsvc binary for one target.
type program struct {
	target
	data     []byte
	info     *buildinfo.BuildInfo
	licenses []byte // the content of THIRD_PARTY_LICENSES
}

// version returns the version that `coordsvc version` prints. The go command derives it from the Git tag.
func (p *program) version() string { return p.info.Main.Version }

// plainVersion returns the version without the v, for file names and packages.
func (p *program) plainVersion() string { return strings.TrimPrefix(p.version(), "v") }

// openCheckout returns the checkout that contains the working directory.
func openCheckout() (*checkout, error) {
	dir, err := output("", "git", "rev-parse", "--show-toplevel")
	if err != nil {
		return nil, err
	}
	head, err := output(dir, "git", "log", "-1", "--format=%H %ct")
	if err != nil {
		return nil, err
	}
	commit, seconds, _ := strings.Cut(head, " ")
	unix, err := strconv.ParseInt(seconds, 10, 64)
	if err != nil {
		return nil, fmt.Errorf("git log printed %q: %w", head, err)
	}
	return &checkout{dir: dir, commit: commit, time: time.Unix(unix, 0).UTC()}, nil
}

// buildAll builds the program for each target.
func (c *checkout) buildAll(targets []target) ([]*program, error) {
	programs := make([]*program, 0, len(targets))
	for _, t := range targets {
		p, err := c.build(t)
		if err != nil {
			return nil, err
		}
		programs = append(programs, p)
	}
	return programs, nil
}

func (c *checkout) build(t target) (*program, error) {
	log.Println("building for", t)
	dir, err := os.MkdirTemp("", "release-")
	if err != nil {
		return nil, err
	}
	defer func() { _ = os.RemoveAll(dir) }()

	path := filepath.Join(dir, "coordsvc")
	// Strip the debug symbols, which would make the binary 50% larger. Profiles and stack traces don't need them.
	cmd := exec.Command("go", "build", "-trimpath", "-buildvcs=true", "-ldflags=-s -w", "-o", path, "./cmd/coordsvc")
	cmd.Dir = c.dir
	// Override the environment variables that would make the binary differ between build machines.
	cmd.Env = append(os.Environ(), "GOOS="+t.os, "GOARCH="+t.arch, "CGO_ENABLED=0", "GOAMD64=v1", "GOARM64=v8.0",
		"GOFLAGS=-mod=readonly", "GOEXPERIMENT=", "GODEBUG=", "GOWORK=off", "GOFIPS140=off")
	if out, err := cmd.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("building for %s: %w\n%s", t, err, out)
	}

	p := &program{target: t}
	if p.data, err = os.ReadFile(path); err != nil {
		return nil, err
	}
	if p.info, err = buildinfo.Read(bytes.NewReader(p.data)); err != nil {
		return nil, err
	}
	if !strings.HasPrefix(p.version(), "v") {
		return nil, fmt.Errorf("the program has the version %q; release from a clone with its own .git directory, because Go finds no version in a linked worktree or a copy", p.version())
	}

	if t == thisMachine {
		if err := c.help.read(path); err != nil {
			return nil, err
		}
	}
	p.licenses, err = thirdPartyLicenses(c, p)
	return p, err
}

// helpFiles are the manual page and the shell completion scripts, as `coordsvc man` and `coordsvc completion` print them.
type helpFiles struct{ man, bash, zsh, fish []byte }

func (h *helpFiles) read(program string) error {
	for _, file := range []struct {
		content *[]byte
		args    []string
	}{
		{&h.man, []string{"man"}},
		{&h.bash, []string{"completion", "bash"}},
		{&h.zsh, []string{"completion", "zsh"}},
		{&h.fish, []string{"completion", "fish"}},
	} {
		out, err := exec.Command(program, file.args...).Output()
		if err != nil {
			return fmt.Errorf("coordsvc %s: %w", strings.Join(file.args, " "), err)
		}
		*file.content = out
	}
	return nil
}

// output runs a command in dir and returns its standard output without leading and trailing white space.
func output(dir, name string, args ...string) (string, error) {
	cmd := exec.Command(name, args...)
	cmd.Dir = dir
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s %s: %w: %s", name, strings.Join(args, " "), err, stderr.Bytes())
	}
	return strings.TrimSpace(string(out)), nil
}
