package disks

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/base/loop"
	"weir/internal/storage/disk"
	"weir/node/config"
)

const (
	// Patience is how long a file system may take to accept one block before its disk counts as hanging.
	Patience = 5 * time.Second
	// SyncPatience is the same for the sync of that block, which waits behind all that a busy disk has to write.
	SyncPatience = 15 * time.Second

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

	mu     sync.Mutex        // guards what follows
	probes map[string]*probe // the latest of each path
	last   map[string]Result
}

// A probe is one call of [disk.Probe].
type probe struct {
	began   time.Time
	written atomic.Bool // it has come to its sync
	ended   chan struct{}
	err     error // read after ended
}

// NewMonitor returns a Monitor that has probed nothing yet.
func NewMonitor(fsys disk.FS) *Monitor {
	return &Monitor{fs: fsys, listing: disk.NewTurn(), probes: map[string]*probe{}, last: map[string]Result{}}
}

// Check probes some directories now.
func (m *Monitor) Check(dirs []config.Dir) Faults { return Judge(dirs, m.Probe(Paths(dirs))) }

// Glance is Check for a start, for which viewers wait. It does not sync a disk that has shown no fault.
func (m *Monitor) Glance(dirs []config.Dir) Faults {
	return Judge(dirs, m.probeAll(Paths(dirs), false))
}

// Last returns what the latest probes of some directories have found. It does not wait.
func (m *Monitor) Last(dirs []config.Dir) Faults {
	results := make([]Result, len(dirs))
	m.mu.Lock()
	for i, dir := range dirs {
		results[i] = m.last[dir.Path]
	}
	m.mu.Unlock()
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
func (m *Monitor) Probe(paths []string) []Result { return m.probeAll(paths, true) }

func (m *Monitor) probeAll(paths []string, syncs bool) []Result {
	results := make([]Result, len(paths))
	var probing sync.WaitGroup
	for i, path := range paths {
		probing.Go(func() { results[i] = m.probe(path, syncs) })
	}
	probing.Wait()
	return results
}

func (m *Monitor) probe(path string, syncs bool) Result {
	err := m.join(path, syncs).wait()
	now := Result{Condition: disk.ConditionOf(err)}
	if now.Condition != disk.Sound { // the parts that use the directory report other errors, such as a wrong owner
		now.Cause = err.Error()
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.last[path] = now
	return now
}

// join returns the probe of a path that is under way, or begins one. So a disk that hangs blocks one thread.
func (m *Monitor) join(path string, syncs bool) *probe {
	m.mu.Lock()
	defer m.mu.Unlock()
	if p := m.probes[path]; p != nil && !p.hasEnded() {
		return p
	}
	p := &probe{began: time.Now(), ended: make(chan struct{})}
	m.probes[path] = p
	syncs = syncs || m.last[path].Condition != disk.Sound // only a sync shows that a disk works again
	go func() {
		defer close(p.ended)
		p.err = disk.Probe(m.fs, path, func(f disk.File) error {
			if !syncs {
				return nil
			}
			p.written.Store(true)
			return f.Sync()
		})
	}()
	return p
}

func (p *probe) hasEnded() bool {
	select {
	case <-p.ended:
		return true
	default:
		return false
	}
}

// wait returns the error of the probe, or [disk.ErrHangs] once it has had its time.
func (p *probe) wait() error {
	for _, patience := range []time.Duration{Patience, SyncPatience} {
		select {
		case <-p.ended:
			return p.err
		case <-time.After(time.Until(p.began.Add(patience))):
		}
		if !p.written.Load() {
			break
		}
	}
	return disk.ErrHangs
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
