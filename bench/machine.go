package main

import (
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"runtime/debug"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// A machine describes where and when a part of the benchmark was measured.
type machine struct {
	Date, Commit, Hardware, System, Java, Modules string
	Rounds                                        int
	Round, Took                                   string
	// Stolen is the percentage of the CPU time that the host gave to other machines.
	Stolen float64
	// MemoryLimit is the container's memory limit in MiB that coordsvc was configured for, or 0 if it had no limit.
	MemoryLimit int `json:",omitempty"`
}

// describe returns the conditions under which a part of the benchmark has just run. Its arguments are the time and the
// CPU counters at the start of that part.
func (b *bench) describe(began time.Time, before processors) (machine, error) {
	now, err := processorTime()
	return machine{
		Date: began.Format("2 January 2006"), Commit: b.commit,
		Hardware: fmt.Sprintf("%s, %d cores, %s of memory", cpuModel(), runtime.NumCPU(), totalMemory()),
		System:   kernel() + ", " + runtime.Version(), Java: java(), Modules: strings.Join(modules(), ", "),
		Rounds: b.rounds, Round: b.duration.String(), Took: time.Since(began).Round(time.Second).String(),
		Stolen: now.stolenSince(before),
	}, err
}

func cpuModel() string {
	info, err := os.ReadFile("/proc/cpuinfo")
	if err != nil {
		return "unknown CPU"
	}
	for line := range strings.Lines(string(info)) {
		if name, ok := strings.CutPrefix(line, "model name"); ok {
			return strings.TrimSpace(strings.TrimLeft(name, "\t :"))
		}
	}
	return runtime.GOARCH
}

func totalMemory() string {
	var info unix.Sysinfo_t
	if unix.Sysinfo(&info) != nil {
		return "unknown size"
	}
	return fmt.Sprintf("%.0f GiB", float64(info.Totalram)*float64(info.Unit)/(1<<30))
}

func kernel() string {
	var name unix.Utsname
	if unix.Uname(&name) != nil {
		return runtime.GOOS
	}
	return unix.ByteSliceToString(name.Sysname[:]) + " " + unix.ByteSliceToString(name.Release[:]) + " " + runtime.GOARCH
}

// commit returns the current Git commit, followed by "(modified)" if there are uncommitted changes.
func commit() string {
	out, err := exec.Command("git", "describe", "--always", "--dirty= (modified)", "--exclude=*", "--abbrev=12").Output()
	if err != nil {
		return "unknown"
	}
	return strings.TrimSpace(string(out))
}

func java() string {
	out, err := exec.Command("java", "-version").CombinedOutput()
	if err != nil {
		return "no Java"
	}
	first, _, _ := strings.Cut(string(out), "\n")
	return strings.ReplaceAll(first, `"`, "")
}

// modules returns the versions of franz-go, kadm and gRPC that bench was built with.
func modules() []string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return nil
	}
	var list []string
	for _, m := range info.Deps {
		switch m.Path {
		case "github.com/twmb/franz-go", "github.com/twmb/franz-go/pkg/kadm", "google.golang.org/grpc":
			list = append(list, strings.TrimPrefix(m.Path, "github.com/")+" "+m.Version)
		}
	}
	return list
}
