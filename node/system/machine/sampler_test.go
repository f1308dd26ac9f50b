package machine

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// kernelAt returns the files of a machine after some seconds. The process may use two of its three processors. Those
// are half busy, and half of that has a low priority.
func kernelAt(s int) map[string]string {
	cpu := fmt.Sprint(25*s, 25*s, 0, 50*s, 0, 0, 0, 0, 0, 0)
	traffic := fmt.Sprint(1000*s, 0, 0, 0, 0, 0, 0, 0, 5000*s, 0, 0, 0, 0, 0, 0, 0)
	return map[string]string{
		"proc/stat":     fmt.Sprintf("cpu0 %s\ncpu1 %s\ncpu2 0 0 0 %d 0 0 0 0 0 0\n", cpu, cpu, 100*s),
		"proc/meminfo":  "MemTotal: 8 kB\nMemAvailable: 6 kB\n",
		"proc/net/dev":  fmt.Sprintf("\n\nlo: %s\neth0: %[1]s\nbr0: %[1]s\n", traffic),
		"proc/7/status": "Cpus_allowed_list:\t0-1\n",
		"proc/7/stat":   fmt.Sprint("7 (weir) S", strings.Repeat(" 0", 10), " ", 25*s, strings.Repeat(" 0", 40)),

		"sys/class/net/eth0/device": "",
		"sys/class/net/eth0/speed":  "1000\n",

		"sys/fs/cgroup/two/cpu.max":        "100000 100000\n",
		"sys/fs/cgroup/two/weir/cpu.max":   "max 100000\n",
		"sys/fs/cgroup/two/cpu.stat":       fmt.Sprintln("usage_usec", 750_000*s),
		"sys/fs/cgroup/two/memory.max":     "4000\n",
		"sys/fs/cgroup/two/memory.current": "3900\n",
		"sys/fs/cgroup/two/memory.stat":    "inactive_file 2000\nactive_file 900\n",

		"sys/fs/cgroup/cpu/one/cpu.cfs_quota_us":         "100000\n",
		"sys/fs/cgroup/cpu/one/cpu.cfs_period_us":        "100000\n",
		"sys/fs/cgroup/cpuacct/one/cpuacct.usage":        fmt.Sprintln(750_000_000 * int64(s)),
		"sys/fs/cgroup/memory/one/memory.limit_in_bytes": "4000\n",
		"sys/fs/cgroup/memory/one/memory.usage_in_bytes": "3900\n",
		"sys/fs/cgroup/memory/one/memory.stat":           "total_inactive_file 2000\ntotal_active_file 900\n",
	}
}

// A container that has used up its quota must not look idle because its machine is.
func TestSamplerMeasuresTheMachineOrTheCgroupThatLimitsIt(t *testing.T) {
	f := func(cgroup string, want Use) {
		t.Helper()
		root := t.TempDir()
		write := func(files map[string]string) {
			files["proc/7/cgroup"] = cgroup
			for name, text := range files {
				name = filepath.Join(root, name)
				err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o700), os.WriteFile(name, []byte(text), 0o600))
				if err != nil {
					t.Error(err)
				}
			}
		}
		write(kernelAt(10))
		if err := os.Symlink("7", filepath.Join(root, "proc/self")); err != nil {
			t.Fatal(err)
		}
		want.Received, want.Sent = 8000, 40000
		want.Link = 1e9
		synctest.Test(t, func(t *testing.T) {
			s := NewSampler(root, root)
			write(kernelAt(12))
			time.Sleep(2 * time.Second)
			if got := s.Use(); got != want {
				t.Errorf("%q:\n got %+v\nwant %+v", cgroup, got, want)
			}
		})
	}
	f("0::/\n", Use{Cores: 2, Processor: 0.5, Urgent: 0.25, Own: 0.125, Memory: 2048, MemoryLimit: 8192})
	limited := Use{Cores: 1, Processor: 0.75, Urgent: 0.25, Own: 0.25, Memory: 1000, MemoryLimit: 4000}
	f("0::/two/weir\n", limited)
	f("2:memory:/one\n1:cpu,cpuacct:/one\n0::/\n", limited)
}

func TestSamplerWithoutProcKnowsCoresAndDisk(t *testing.T) {
	s := NewSampler(t.TempDir(), t.TempDir())
	if use, disk := s.Use(), s.readStorage(); use.Cores == 0 || use.MemoryLimit != 0 || disk.DiskSize == 0 {
		t.Errorf("%+v, %+v", use, disk)
	}
}
