package app

import (
	"runtime/debug"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"
)

func TestContainerMemoryLimitIsReadFromCgroupFiles(t *testing.T) {
	for name, c := range map[string]struct {
		files map[string]string
		want  int64
	}{
		"not Linux":                           {nil, 0},
		"version 2, container":                {map[string]string{"proc/self/cgroup": "0::/\n", "sys/fs/cgroup/memory.max": "536870912\n"}, 512 << 20},
		"version 2, no limit":                 {map[string]string{"proc/self/cgroup": "0::/\n", "sys/fs/cgroup/memory.max": "max\n"}, 0},
		"version 2, limit on a parent cgroup": {map[string]string{"proc/self/cgroup": "0::/a/b\n", "sys/fs/cgroup/a/b/memory.max": "max\n", "sys/fs/cgroup/a/memory.max": "1000\n"}, 1000},
		"version 2, the lowest limit wins":    {map[string]string{"proc/self/cgroup": "0::/a/b\n", "sys/fs/cgroup/a/b/memory.max": "2000\n", "sys/fs/cgroup/a/memory.max": "3000\n"}, 2000},
		"version 2, host's cgroup path":       {map[string]string{"proc/self/cgroup": "0::/kubepods/pod1\n", "sys/fs/cgroup/memory.max": "4096\n"}, 4096},
		"version 1":                           {map[string]string{"proc/self/cgroup": "12:cpu,cpuacct:/x\n5:memory:/x\n", "sys/fs/cgroup/memory/x/memory.limit_in_bytes": "123456\n"}, 123456},
		"version 1, no limit":                 {map[string]string{"proc/self/cgroup": "5:memory:/\n", "sys/fs/cgroup/memory/memory.limit_in_bytes": "9223372036854771712\n"}, 0},
		"malformed files":                     {map[string]string{"proc/self/cgroup": "::\nx\n0::../..\n", "sys/fs/cgroup/memory.max": "-5"}, 0},
		"empty":                               {map[string]string{"proc/self/cgroup": "0::/\n", "sys/fs/cgroup/memory.max": ""}, 0},
	} {
		files := fstest.MapFS{}
		for path, text := range c.files {
			files[path] = &fstest.MapFile{Data: []byte(text)}
		}

		require.Equal(t, c.want, containerLimit(files), name)
	}
}

func TestHeapLimitStaysBelowTheContainerMemoryLimit(t *testing.T) {
	for container, want := range map[int64]int64{1000: 900, 256: 224, 120: 88, 32: 16} {
		require.Equal(t, want<<20, heapLimit(container<<20), "%d MiB", container)
	}
}

// cgroupOf1000MiB holds the files that a process sees in a container with a memory limit of 1000 MiB.
var cgroupOf1000MiB = fstest.MapFS{
	"proc/self/cgroup":         {Data: []byte("0::/\n")},
	"sys/fs/cgroup/memory.max": {Data: []byte("1048576000\n")},
}

func TestContainerMemoryLimitIsIgnoredIfGOMEMLIMITIsSet(t *testing.T) {
	before := debug.SetMemoryLimit(-1)
	t.Setenv("GOMEMLIMIT", "123MiB")

	require.Zero(t, setMemoryLimit(cgroupOf1000MiB))
	require.Equal(t, before, debug.SetMemoryLimit(-1))
}

func TestGoRuntimeMemoryLimitIsSetOnlyIfTheContainerHasALimit(t *testing.T) {
	t.Setenv("GOMEMLIMIT", "")
	before := debug.SetMemoryLimit(-1)
	defer debug.SetMemoryLimit(before)

	require.Zero(t, setMemoryLimit(fstest.MapFS{}))
	require.Equal(t, before, debug.SetMemoryLimit(-1))

	require.EqualValues(t, 900<<20, setMemoryLimit(cgroupOf1000MiB))
	require.EqualValues(t, 900<<20, debug.SetMemoryLimit(-1))
}
