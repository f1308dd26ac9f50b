package machine

import (
	"testing"
	"testing/fstest"
)

// system returns a machine of 8 GiB with the given names and texts of files.
func system(files ...string) fstest.MapFS {
	root := fstest.MapFS{"proc/meminfo": {Data: []byte("MemTotal: 8388608 kB\n")}}
	for i := 0; i < len(files); i += 2 {
		root[files[i]] = &fstest.MapFile{Data: []byte(files[i+1] + "\n")}
	}
	return root
}

const noLimitV1 = "9223372036854771712"

// With defaults for the whole machine, the kernel would kill the node in the course of an evening.
func TestLimitsOfNestedCgroupsAreFound(t *testing.T) {
	f := func(memory int64, cores float64, files ...string) {
		t.Helper()
		root := system(files...)
		got, from := MemoryLimit(root, "self")
		if got != memory || CPULimit(root, "self") != cores {
			t.Errorf("%d bytes (%s) and %v cores, want %d and %v", got, from, CPULimit(root, "self"), memory, cores)
		}
	}
	// A container of version 1 sees its own group alone, and the limit is that of its pod or task.
	f(1<<30, 0, "proc/self/cgroup", "4:memory:/task/app",
		"sys/fs/cgroup/memory/memory.limit_in_bytes", noLimitV1,
		"sys/fs/cgroup/memory/memory.stat", "cache 0\nhierarchical_memory_limit 1073741824")
	// A unit in a container, which has the host's names for its groups.
	f(1<<30, 0.5, "proc/self/cgroup", "4:memory:/docker/1/weir.service\n2:cpu,cpuacct:/docker/1/weir.service",
		"proc/self/mountinfo", "30 25 0:27 /other /sys/fs/cgroup/cpuset rw - cgroup cgroup rw,cpuset\n"+
			"31 25 0:28 /docker/1 /sys/fs/cgroup/memory rw master:9 - cgroup cgroup rw,memory\n"+
			"32 25 0:29 /docker/1 /sys/fs/cgroup/cpu,cpuacct rw - cgroup cgroup rw,cpu,cpuacct",
		"sys/fs/cgroup/memory/memory.limit_in_bytes", "4294967296",
		"sys/fs/cgroup/memory/weir.service/memory.limit_in_bytes", "1073741824",
		"sys/fs/cgroup/cpu/weir.service/cpu.cfs_quota_us", "50000",
		"sys/fs/cgroup/cpu/weir.service/cpu.cfs_period_us", "100000")
	f(1<<30, 2, "proc/self/cgroup", "0::/docker/1/weir.service",
		"proc/self/mountinfo", "31 25 0:28 /docker/1 /sys/fs/cgroup rw - cgroup2 cgroup2 rw",
		"sys/fs/cgroup/weir.service/memory.max", "1073741824",
		"sys/fs/cgroup/cpu.max", "200000 100000")
}

// The usage that is compared with a limit must be of the group that sets it, with the other processes in there.
func TestAnInheritedLimitIsThatOfItsGroup(t *testing.T) {
	root := system("proc/self/cgroup", "4:memory:/a/b",
		"sys/fs/cgroup/memory/a/memory.limit_in_bytes", "4096",
		"sys/fs/cgroup/memory/a/b/memory.limit_in_bytes", noLimitV1,
		"sys/fs/cgroup/memory/a/b/memory.stat", "hierarchical_memory_limit 4096")
	if got, from := MemoryLimit(root, "self"); got != 4096 || from != "cgroup /a" {
		t.Errorf("%d bytes (%s)", got, from)
	}
}

// Above systemd's MemoryHigh the kernel throttles a node until its viewers stall.
func TestDefaultsFollowTheMemoryAboveWhichACgroupIsThrottled(t *testing.T) {
	root := system("proc/self/cgroup", "0::/a/b",
		"sys/fs/cgroup/a/memory.high", "1073741824",
		"sys/fs/cgroup/a/b/memory.high", "max",
		"sys/fs/cgroup/a/b/memory.max", "2147483648")
	f := func(goLimit string, want int64, wantFrom string) {
		t.Helper()
		if got, from := memoryGiven(root, goLimit); got != want || from != wantFrom {
			t.Errorf("GOMEMLIMIT=%s: %d bytes (%s), want %d (%s)", goLimit, got, from, want, wantFrom)
		}
	}
	f("", 1<<30, "memory.high of cgroup /a")
	f("512MiB", 512<<20, "GOMEMLIMIT")
	if got, _ := MemoryLimit(root, "self"); got != 2<<30 {
		t.Errorf("a configured size is checked against %d bytes", got)
	}
}
