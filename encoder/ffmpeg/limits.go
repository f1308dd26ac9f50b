package ffmpeg

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"sync/atomic"
	"syscall"
)

// Limits bounds what each process may use, by a control group of its own (cgroups, version 2). A nil
// *Limits bounds nothing.
type Limits struct {
	cpu    float64 // processors; 0: all
	memory int64   // bytes; 0: all
	groups *delegation
	made   atomic.Uint64 // number of control groups created
}

// NewLimits returns limits of so many processors and bytes of memory for each process; 0 is no limit. It
// moves weir into a child of its own control group, because a group with processes cannot have limited
// children. Where weir may not do that, the error says why, and what to change; processes run all the
// same, with the nil *Limits that comes with it.
func NewLimits(cpu float64, memory int64) (*Limits, error) { return newLimits("/", cpu, memory) }

// newLimits finds /proc and /sys below root.
func newLimits(root string, cpu float64, memory int64) (*Limits, error) {
	var controllers []string
	if cpu > 0 {
		controllers = append(controllers, "cpu")
	}
	if memory > 0 {
		controllers = append(controllers, "memory")
	}
	if len(controllers) == 0 {
		return nil, nil
	}
	groups, err := findDelegation(root, os.Getpid())
	if err == nil {
		err = groups.enable(controllers)
	}
	if err != nil {
		return nil, fmt.Errorf("FFmpeg runs without the limits encoder.cpu and encoder.memory: %w", err)
	}
	return &Limits{cpu: cpu, memory: memory, groups: groups}, nil
}

// apply makes cmd start in a control group of its own. release removes the group when the process has exited, and
// returns an error if the OOM killer stopped it.
func (l *Limits) apply(cmd *exec.Cmd, nice int) (release func() error, err error) {
	if l == nil {
		return func() error { return nil }, nil
	}
	g, err := l.group()
	if err != nil {
		return nil, fmt.Errorf("create its control group (encoder.cpu, encoder.memory): %w", err)
	}
	if nice > 0 && l.cpu > 0 { // with the cpu controller, a process's niceness counts only within its group
		if err := set(g.dir.Name(), "cpu.weight.nice", fmt.Sprint(min(nice, 19))); err != nil {
			return nil, fmt.Errorf("lower the priority of its control group (encoder.cpu): %w", errors.Join(err, g.release()))
		}
	}
	cmd.SysProcAttr = &syscall.SysProcAttr{UseCgroupFD: true, CgroupFD: int(g.dir.Fd())}
	return g.release, nil
}

// group makes the control group of the next process.
func (l *Limits) group() (*group, error) {
	for {
		name := fmt.Sprintf("%s%d-%d", processPrefix, l.groups.pid, l.made.Add(1))
		g, err := newGroup(filepath.Join(l.groups.dir, name), l.cpu, l.memory)
		if !errors.Is(err, fs.ErrExist) { // an earlier Limits may have used the name
			return g, err
		}
	}
}
