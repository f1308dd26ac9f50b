package ffmpeg

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// A group is the control group of one process.
type group struct {
	dir    *os.File
	memory int64
}

// newGroup makes a control group with limits; 0 is none.
func newGroup(dir string, cpu float64, memory int64) (*group, error) {
	if err := os.Mkdir(dir, 0o755); err != nil {
		return nil, err
	}
	err := limit(dir, cpu, memory)
	if err == nil {
		var f *os.File
		if f, err = os.Open(dir); err == nil {
			return &group{f, memory}, nil
		}
	}
	removeGroup(dir)
	return nil, err
}

func limit(dir string, cpu float64, memory int64) error {
	if cpu > 0 {
		const period = 100_000 // µs, the kernel's own
		quota := max(int64(cpu*period), 1000)
		if err := set(dir, "cpu.max", fmt.Sprintf("%d %d", quota, period)); err != nil {
			return err
		}
	}
	if memory == 0 {
		return nil
	}
	// An encoder that swaps never catches up, so a restart is better. Kernels without swap lack the file.
	_ = set(dir, "memory.swap.max", "0")
	return errors.Join(
		set(dir, "memory.max", strconv.FormatInt(memory, 10)),
		set(dir, "memory.oom.group", "1"))
}

// release removes the group when its process has ended. The error says that the kernel killed the process
// because memory was short.
func (g *group) release() error {
	dir := g.dir.Name()
	events, _ := os.ReadFile(filepath.Join(dir, "memory.events"))
	_ = g.dir.Close()
	removeGroup(dir)
	n := counters(string(events))
	switch {
	case n["oom_kill"] == 0:
		return nil
	case n["oom"] == 0: // a parent group or the machine ran out of memory
		return errors.New("was killed by the kernel because the machine, or the container or unit of weir, had no memory left")
	}
	return fmt.Errorf("was killed by the kernel because it had more than %d bytes of memory: raise encoder.memory, or have it encode fewer or smaller renditions", g.memory)
}

// counters reads lines of a name and a number.
func counters(s string) map[string]int {
	out := map[string]int{}
	for line := range strings.Lines(s) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		out[name], _ = strconv.Atoi(value)
	}
	return out
}

// removeGroup kills any processes left in a control group, and removes it.
func removeGroup(dir string) {
	_ = set(dir, "cgroup.kill", "1")
	for range 50 {
		if os.RemoveAll(dir) == nil { // the kernel's files go with their directory
			return
		}
		time.Sleep(10 * time.Millisecond) // killed processes take a moment to end
	}
}

// set writes to a file of a control group.
func set(dir, file, value string) error {
	return os.WriteFile(filepath.Join(dir, file), []byte(value), 0o644)
}
