package machine

import (
	"context"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/prometheus/procfs"

	"weir/internal/base/loop"
)

// Use is how much is in use of the machine, or of the cgroup where that sets the limit. What the system does not
// report is 0.
type Use struct {
	Cores     float64 // that the process may use, by its affinity and its cgroup's quota
	Processor float64 // the share of them that any process uses, from 0 to 1
	Urgent    float64 // Processor without the work of a low priority, which yields to this process
	Own       float64 // the share that this process uses

	Memory, MemoryLimit int64 // bytes, without the page cache
	Resident            int64 // bytes of this process

	Received, Sent int64 // bits a second, without loopback
	Link           int64 // bits a second that the network interfaces can carry each way

	Storage
}

// Storage is the part of [Use] that [Sampler.Run] measures, because a disk may hang and counting files may be slow.
type Storage struct {
	DiskSize, DiskFree int64 // bytes
	Files, MaxFiles    int64 // open in this process
}

const (
	sampleInterval  = time.Second
	storageInterval = 5 * time.Second
	limitsInterval  = 30 * time.Second
)

// A Sampler measures what a machine has in use. Any goroutine may call it.
type Sampler struct {
	root fs.FS
	proc *procfs.FS // nil: the system has none
	dir  string

	latest  atomic.Pointer[sample]
	own     atomic.Pointer[sample] // of this process alone
	storage atomic.Pointer[Storage]
	reading sync.Mutex // held by the one caller who takes the next sample
}

// A sample is the use since the sample before it, and the kernel's counters for the next one.
type sample struct {
	at     time.Time
	use    Use
	limits limits

	all, busy, nice, group, own float64 // seconds of processor time
	network                     procfs.NetDev
}

// NewSampler returns a sampler of the system whose /proc and /sys are below root, and of the disk that has dir.
func NewSampler(root, dir string) *Sampler {
	s := &Sampler{root: os.DirFS(root), dir: dir}
	if proc, err := procfs.NewFS(filepath.Join(root, "proc")); err == nil {
		s.proc = &proc
	}
	s.storage.Store(&Storage{})
	s.latest.Store(s.read(&sample{}))
	s.own.Store(&sample{})
	return s
}

// Use returns the latest sample, and takes a new one first if that is a second old.
func (s *Sampler) Use() Use {
	if s.reading.TryLock() {
		if last := s.latest.Load(); time.Since(last.at) >= sampleInterval {
			s.latest.Store(s.read(last))
		}
		s.reading.Unlock()
	}
	use := s.latest.Load().use
	use.Storage = *s.storage.Load()
	return use
}

// Own returns the share of its cores that this process has used in the last second. It reads much less than Use does.
func (s *Sampler) Own() float64 {
	last := s.own.Load()
	if time.Since(last.at) < sampleInterval || s.proc == nil {
		return last.use.Own
	}
	var used syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &used) // it fails only for wrong arguments
	next := &sample{at: time.Now(), own: time.Duration(used.Utime.Nano() + used.Stime.Nano()).Seconds()}
	if last.own > 0 {
		next.use.Own = shareOf(next.own-last.own, s.latest.Load().use.Cores*next.at.Sub(last.at).Seconds())
	}
	s.own.CompareAndSwap(last, next)
	return next.use.Own
}

// Run measures the disk and the open files until ctx is done.
func (s *Sampler) Run(ctx context.Context) error {
	s.storage.Store(s.readStorage())
	for range loop.OnBeat(ctx, storageInterval) {
		s.storage.Store(s.readStorage())
	}
	return nil
}

func (s *Sampler) read(last *sample) *sample {
	next := &sample{at: time.Now(), use: Use{Cores: float64(runtime.NumCPU())}}
	if s.proc != nil {
		s.readLimits(last, next)
		s.readProcess(next)
		s.readProcessor(last, next)
		s.readMemory(next)
		s.readNetwork(last, next)
	}
	return next
}

// limits are what the system allows this process.
type limits struct {
	read       time.Time
	allowed    []uint64 // the processors that it may run on; nil: not known
	quota      float64  // in cores; 0: there is none
	quotaGroup string
	memory     int64
	memoryFrom string // as [MemoryLimit] says
}

// readLimits takes the limits over from the last sample, unless those are limitsInterval old.
func (s *Sampler) readLimits(last, next *sample) {
	next.limits = last.limits
	l := &next.limits
	if next.at.Sub(l.read) < limitsInterval {
		return
	}
	l.read = next.at
	l.quota, l.quotaGroup = cpuQuota(s.root, "self")
	l.memory, l.memoryFrom = MemoryLimit(s.root, "self")
	self, err := s.proc.Self()
	if err != nil {
		return
	}
	if status, err := self.NewStatus(); err == nil {
		l.allowed = status.CpusAllowedList
	}
}

// readProcess adds this process to next.
func (s *Sampler) readProcess(next *sample) {
	self, err := s.proc.Self()
	if err != nil {
		return
	}
	if stat, err := self.Stat(); err == nil {
		next.own = stat.CPUTime()
		next.use.Resident = int64(stat.ResidentMemory())
	}
}

func (s *Sampler) readProcessor(last, next *sample) {
	allowed := next.limits.allowed
	stat, err := s.proc.Stat()
	if err != nil {
		return
	}
	u, cores := &next.use, 0
	for id, c := range stat.CPU {
		if len(allowed) == 0 || slices.Contains(allowed, uint64(id)) {
			busy := c.User + c.Nice + c.System + c.IRQ + c.SoftIRQ + c.Steal
			next.all += busy + c.Idle + c.Iowait
			next.busy += busy
			next.nice += c.Nice
			cores++
		}
	}
	if cores > 0 {
		u.Cores = float64(cores)
	}
	if l := &next.limits; l.quota > 0 && l.quota < u.Cores {
		u.Cores = l.quota
		next.group = groupSeconds(s.root, l.quotaGroup)
	}
	if last.all == 0 {
		return
	}
	given := u.Cores * next.at.Sub(last.at).Seconds()
	all, nice := next.all-last.all, next.nice-last.nice
	busy, group := next.busy-last.busy, next.group-last.group
	if last.own > 0 {
		u.Own = shareOf(next.own-last.own, given)
	}
	u.Processor = max(u.Own, shareOf(busy, all), shareOf(group, given))
	u.Urgent = max(u.Own, shareOf(busy-nice, all), shareOf(group-nice, given))
}

func shareOf(part, whole float64) float64 {
	if whole <= 0 {
		return 0
	}
	return min(1, max(0, part/whole))
}

func (s *Sampler) readMemory(next *sample) {
	u := &next.use
	limit, from := next.limits.memory, next.limits.memoryFrom
	u.MemoryLimit = limit
	if group, found := strings.CutPrefix(from, "cgroup "); found {
		u.Memory = groupMemory(s.root, group)
	} else if m, err := s.proc.Meminfo(); err == nil && m.MemAvailableBytes != nil {
		u.Memory = max(0, limit-int64(*m.MemAvailableBytes))
	}
}

// readNetwork adds up the interfaces that are hardware, since bridges, bonds and tunnels carry the same bytes again. A
// container has none of those, and there all count but loopback.
func (s *Sampler) readNetwork(last, next *sample) {
	all, err := s.proc.NetDev()
	if err != nil {
		return
	}
	delete(all, "lo")
	next.network = procfs.NetDev{}
	for name, line := range all {
		if _, err := fs.Stat(s.root, "sys/class/net/"+name+"/device"); err == nil {
			next.network[name] = line
			next.use.Link += max(0, numberOf(textOf(s.root, "sys/class/net/"+name+"/speed"))) * 1e6
		}
	}
	if len(next.network) == 0 {
		next.network = all
	}
	rate := func(from, to uint64) int64 { // the counters of an interface start anew with it
		return int64(8 * float64(to-min(from, to)) / next.at.Sub(last.at).Seconds())
	}
	for name, line := range next.network {
		if before, known := last.network[name]; known {
			next.use.Received += rate(before.RxBytes, line.RxBytes)
			next.use.Sent += rate(before.TxBytes, line.TxBytes)
		}
	}
}

func (s *Sampler) readStorage() *Storage {
	var out Storage
	var disk syscall.Statfs_t
	if err := syscall.Statfs(s.dir, &disk); err == nil {
		out.DiskSize = int64(disk.Blocks) * int64(disk.Bsize)
		out.DiskFree = int64(disk.Bavail) * int64(disk.Bsize)
	}
	var files syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files); err != nil || s.proc == nil {
		return &out
	}
	out.MaxFiles = int64(min(files.Cur, math.MaxInt64))
	if self, err := s.proc.Self(); err == nil {
		open, _ := self.FileDescriptorsLen() // 0 is not known
		out.Files = int64(open)
	}
	return &out
}
