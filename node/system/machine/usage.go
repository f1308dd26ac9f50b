package machine

import (
	"io/fs"
	"path"
	"strconv"
	"strings"
)

// CPULimit returns how many cores the quota of a process's cgroup allows; 0: there is no quota.
func CPULimit(root fs.FS, pid string) float64 {
	cores, _ := cpuQuota(root, pid)
	return cores
}

// cpuQuota returns the lowest quota of the cgroups above a process, and the group that has it.
func cpuQuota(root fs.FS, pid string) (cores float64, group string) {
	for _, g := range cgroupsOf(root, pid, "cpu") {
		quota, period, _ := strings.Cut(textOf(root, "sys/fs/cgroup"+g.path+"/cpu.max"), " ")
		if g.v1 {
			quota = textOf(root, "sys/fs/cgroup/cpu"+g.path+"/cpu.cfs_quota_us")
			period = textOf(root, "sys/fs/cgroup/cpu"+g.path+"/cpu.cfs_period_us")
		}
		n := float64(numberOf(quota)) / float64(max(1, numberOf(period)))
		if n > 0 && (cores == 0 || n < cores) {
			cores, group = n, g.path
		}
	}
	return cores, group
}

// groupSeconds returns the processor time of a cgroup, of version 2 or 1.
func groupSeconds(root fs.FS, group string) float64 {
	if micros := statOf(textOf(root, "sys/fs/cgroup"+group+"/cpu.stat"), "usage_usec"); micros > 0 {
		return float64(micros) / 1e6
	}
	return float64(numberOf(textOf(root, "sys/fs/cgroup/cpuacct"+group+"/cpuacct.usage"))) / 1e9
}

// groupMemory returns the memory of a cgroup, of version 2 or 1, without the page cache, which the kernel evicts.
func groupMemory(root fs.FS, group string) int64 {
	dir, prefix := "sys/fs/cgroup"+group, ""
	used := numberOf(textOf(root, dir+"/memory.current"))
	if used == 0 {
		dir, prefix = "sys/fs/cgroup/memory"+group, "total_"
		used = numberOf(textOf(root, dir+"/memory.usage_in_bytes"))
	}
	stat := textOf(root, dir+"/memory.stat")
	cached := statOf(stat, prefix+"inactive_file") + statOf(stat, prefix+"active_file")
	return max(0, used-cached-statOf(stat, "slab_reclaimable"))
}

// textOf returns a file of the kernel; "": this system lacks it.
func textOf(root fs.FS, name string) string {
	text, _ := fs.ReadFile(root, path.Clean(name))
	return string(text)
}

// numberOf returns the number that text is; 0: it is none, such as "max".
func numberOf(text string) int64 {
	n, _ := strconv.ParseInt(strings.TrimSpace(text), 10, 64)
	return n
}

// statOf returns the number in the line of text that starts with key.
func statOf(text, key string) int64 {
	for line := range strings.Lines(text) {
		if value, found := strings.CutPrefix(line, key+" "); found {
			return numberOf(value)
		}
	}
	return 0
}
