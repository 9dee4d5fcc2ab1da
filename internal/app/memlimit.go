package app

import (
	"io/fs"
	"math"
	"os"
	"path"
	"runtime/debug"
	"strconv"
	"strings"
)

// heapShare is the largest fraction of the container's memory that Go may use. The rest is for memory that Go doesn't
// count, such as kernel stacks, socket buffers and the program's code.
const heapShare = 0.9

// outsideHeap is the minimum number of bytes that we try to leave in a container for memory that Go doesn't count. The 10%
// that heapShare leaves is too little in a small container, because the program's code takes the same space in a container
// of any size.
const outsideHeap = 32 << 20

// heapLimit returns the GOMEMLIMIT for a container with the given memory limit. Both are in bytes. Go gets at least half
// of the container's memory, even if that leaves less than outsideHeap.
func heapLimit(container int64) int64 {
	return max(container/2, min(int64(float64(container)*heapShare), container-outsideHeap))
}

// setMemoryLimit sets Go's memory limit below the container's, so that Go collects garbage before the kernel would kill
// the process. It returns the new limit, or 0 if GOMEMLIMIT is set or the container has no limit. The argument is the
// root of the file system.
func setMemoryLimit(root fs.FS) int64 {
	if os.Getenv("GOMEMLIMIT") != "" {
		return 0
	}
	limit := containerLimit(root)
	if limit == 0 {
		return 0
	}
	limit = heapLimit(limit)
	debug.SetMemoryLimit(limit)
	return limit
}

// containerLimit returns the lowest memory limit of the process's cgroup and its ancestors, in bytes, or 0 if there is
// none. It supports cgroup v1 and v2.
func containerLimit(root fs.FS) int64 {
	groups, err := fs.ReadFile(root, "proc/self/cgroup")
	if err != nil {
		return 0
	}

	least := int64(math.MaxInt64)
	for line := range strings.Lines(string(groups)) { // each line is "id:controllers:/path"; see cgroups(7)
		parts := strings.SplitN(strings.TrimSpace(line), ":", 3)
		if len(parts) != 3 {
			continue
		}
		switch {
		case parts[0] == "0" && parts[1] == "":
			least = min(least, lowestLimit(root, "sys/fs/cgroup", parts[2], "memory.max"))
		case parts[1] == "memory":
			least = min(least, lowestLimit(root, "sys/fs/cgroup/memory", parts[2], "memory.limit_in_bytes"))
		}
	}

	// cgroup v1 reports "no limit" as the largest int64, rounded down to a whole page.
	if least >= math.MaxInt64>>1 {
		return 0
	}
	return least
}

// lowestLimit returns the lowest memory limit of a cgroup and its ancestors. The arguments give the cgroup file system's
// mount point, the cgroup's path below it, and the name of the limit file, such as memory.max.
func lowestLimit(root fs.FS, mount, group, name string) int64 {
	least := int64(math.MaxInt64)
	for group = path.Clean("/" + group); ; group = path.Dir(group) {
		// Skip missing files, because a container may not see its cgroup's directory. The container's limit is then directly
		// under the mount point, which this loop reaches last.
		text, err := fs.ReadFile(root, path.Join(mount, group, name))
		if n, parseErr := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64); err == nil && parseErr == nil && n > 0 {
			least = min(least, n)
		}
		if group == "/" {
			return least
		}
	}
}
