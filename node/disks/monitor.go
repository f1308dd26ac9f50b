package disks

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"sync"
	"time"

	"weir/internal/base/loop"
	"weir/internal/storage/disk"
	"weir/node/config"
)

const (
	// Patience is how long a disk may take to sync one block before it counts as hanging.
	Patience = 5 * time.Second
	interval = 4 * time.Second // between the probes of a node that runs
)

// A Result is what a probe has found.
type Result struct {
	Condition disk.Condition `json:"condition"`
	Cause     string         `json:"cause,omitempty"` // the system's error
}

// A Monitor probes directories. It is safe for concurrent use.
type Monitor struct {
	fs      disk.FS
	listing disk.Turn

	mu     sync.Mutex // guards probes, and their results
	probes map[string]*probe
}

// A probe is that of one path.
type probe struct {
	turn disk.Turn
	last Result
}

// NewMonitor returns a Monitor that has probed nothing yet.
func NewMonitor(fsys disk.FS) *Monitor {
	return &Monitor{fs: fsys, listing: disk.NewTurn(), probes: map[string]*probe{}}
}

// Check probes some directories now.
func (m *Monitor) Check(dirs []config.Dir) Faults { return Judge(dirs, m.Probe(Paths(dirs))) }

// Last returns what the latest probes of some directories have found. It does not wait.
func (m *Monitor) Last(dirs []config.Dir) Faults {
	results := make([]Result, len(dirs))
	for i, dir := range dirs {
		_, results[i] = m.of(dir.Path)
	}
	return Judge(dirs, results)
}

// Watch checks some directories every few seconds until ctx is done, and passes each outcome to found. When it returns,
// no probe is under way that is not known to hang.
func (m *Monitor) Watch(ctx context.Context, dirs []config.Dir, found func(Faults)) {
	for range loop.OnBeat(ctx, interval) {
		found(m.Check(dirs))
	}
}

// Probe probes all paths at once, and returns a result for each.
func (m *Monitor) Probe(paths []string) []Result {
	results := make([]Result, len(paths))
	var probing sync.WaitGroup
	for i, path := range paths {
		probing.Go(func() { results[i] = m.probe(path) })
	}
	probing.Wait()
	return results
}

func (m *Monitor) probe(path string) Result {
	p, last := m.of(path)
	if last.Condition == disk.Hanging && p.turn.Taken() {
		return last
	}
	_, err := disk.Within(context.Background(), p.turn, Patience, func() (any, error) { return nil, disk.Probe(m.fs, path) })
	now := Result{Condition: disk.ConditionOf(err)}
	if now.Condition != disk.Sound { // the parts that use the directory report other errors, such as a wrong owner
		now.Cause = err.Error()
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	p.last = now
	return now
}

// of returns the probe of a path, and its last result.
func (m *Monitor) of(path string) (*probe, Result) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.probes[path] == nil {
		m.probes[path] = &probe{turn: disk.NewTurn()}
	}
	return m.probes[path], m.probes[path].last
}

// AreEmpty reports whether all directories of some faults are known to be missing or empty.
func (m *Monitor) AreEmpty(faults Faults) bool {
	empty, _ := disk.Within(context.Background(), m.listing, Patience, func() (bool, error) { // one that hangs is not known to be
		return !slices.ContainsFunc(faults, m.mayHaveFiles), nil
	})
	return empty
}

func (m *Monitor) mayHaveFiles(f Fault) bool {
	names, err := m.fs.ReadDir(f.Path)
	if err != nil {
		return !errors.Is(err, fs.ErrNotExist)
	}
	return slices.ContainsFunc(names, func(i disk.Info) bool { return i.Name != "lost+found" })
}

// StillMissing returns those of some directories for which a node has waited, if they are all empty now. An operator
// unmounts a disk to repair it, and the node must not begin a new service in its mount point meanwhile.
func (m *Monitor) StillMissing(awaited Faults, dirs []config.Dir) Faults {
	missing := awaited.where(func(f Fault) bool { return slices.Contains(Paths(dirs), f.Path) })
	if !m.AreEmpty(missing) {
		return nil
	}
	for i := range missing {
		missing[i].Result = Result{disk.Broken, "its files are gone: mount it again, or stop and start weir to begin without them"}
	}
	return missing
}

// Paths returns the path of each directory.
func Paths(dirs []config.Dir) (paths []string) {
	for _, dir := range dirs {
		paths = append(paths, dir.Path)
	}
	return paths
}
