package images

import (
	"hash/maphash"
	"net/url"
	"path/filepath"
	"sync/atomic"
	"time"

	"weir/encoder/input"
	"weir/internal/base/loadcache"
	"weir/internal/storage/disk"
)

// These are the limits of one pool.
const (
	memoryBytes = 32 << 20
	maxLoads    = 256 // fetches that run or wait
)

// A pool has the disk, the memory and the fetches that some images share.
type pool struct {
	folder  folder
	results *loadcache.Cache

	// A host has one of the lanes, so that it gets few requests at once, and holds up few other hosts if it is silent.
	lanes [16]lane
	seed  maphash.Seed
}

// newPool returns a pool that keeps its images in a subfolder of o.Dir, or with "" in that itself.
func newPool(o Options, subfolder string) *pool {
	p := &pool{folder: folder{fs: disk.OS(), limit: diskBytes, keepFree: o.KeepFree}, seed: maphash.MakeSeed(),
		results: loadcache.New(loadcache.Options{Bytes: memoryBytes, MaxLoads: maxLoads})}
	if o.Dir != "" {
		p.folder.dir = filepath.Join(o.Dir, subfolder)
	}
	for i := range p.lanes {
		p.lanes[i].admitted = make(chan struct{}, maxLoads/4)
		p.lanes[i].running = make(chan struct{}, fetchesOfHost)
	}
	return p
}

// laneOf returns the lane of a URL's host.
func (p *pool) laneOf(address string) *lane {
	address, _ = input.Cut(address)
	host := ""
	if u, err := url.Parse(address); err == nil {
		host = u.Host
	}
	return &p.lanes[maphash.String(p.seed, host)%uint64(len(p.lanes))]
}

// A lane has a slot for each fetch that waits or runs, and one for each that runs.
type lane struct {
	admitted, running chan struct{}
	awaited           atomic.Pointer[time.Time] // since when no fetch has ended within patience; nil: the last one has
}

// begin notes that a fetch starts, and returns what notes its end.
func (l *lane) begin() (ended func()) {
	start := time.Now()
	l.awaited.CompareAndSwap(nil, &start)
	return func() {
		if time.Since(start) < patience {
			l.awaited.Store(nil)
		}
	}
}

// isSilent reports whether a request would probably wait in vain.
func (l *lane) isSilent() bool {
	since := l.awaited.Load()
	return since != nil && time.Since(*since) >= patience
}
