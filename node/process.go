package node

import (
	"context"
	"fmt"
	"log/slog"
	"math"
	"os"
	"runtime"
	"runtime/debug"
	gometrics "runtime/metrics"
	"time"

	"golang.org/x/sys/unix"

	"weir/internal/base/loop"
	"weir/internal/transport/spool"
	"weir/node/config"
	"weir/node/system/machine"
)

// TuneProcess adapts the process to its machine and logs what it found: it is
// for commands that run one node and nothing else. Key and size are the setting
// that takes most of the memory; it is an error if that does not fit, unless it
// is the default.
//
// The limit of open files is raised as far as allowed, and Go's memory limit is
// set to goMemory of what there is (the least of the cgroups' limits and the
// machine's), unless GOMEMLIMIT is set.
func TuneProcess(log *slog.Logger, key string, size config.Size) error {
	total, from := memoryLimit("/")
	limit := goMemory(total)
	switch {
	case os.Getenv("GOMEMLIMIT") != "":
		limit = debug.SetMemoryLimit(-1)
		log.Info("memory: the limit is that of GOMEMLIMIT", "bytes", limit, key, size)
	case total > 0:
		debug.SetMemoryLimit(limit)
		log.Info("memory: limit set to the available memory less a reserve", "limit", mebibytes(limit), "memory", mebibytes(total), "reason", from, key, size)
	}
	if files, err := raiseOpenFiles(); err != nil {
		log.Warn("open files: the limit could not be raised", "limit", files, "error", err)
	} else {
		log.Info("open files: limit raised as far as allowed", "limit", files)
	}
	return fits(log, key, size, total, limit)
}

// goMemory returns how much of the total Go may use. The rest is for what a cgroup counts and Go does
// not see: socket buffers, and pages on their way to the disk.
func goMemory(total int64) int64 { return total - max(total/10, min(64<<20, total/4)) }

// fits reports whether the memory for media leaves enough. Near the limit Go collects garbage all the
// time and still exceeds it, and the system kills the process.
func fits(log *slog.Logger, key string, size config.Size, total, limit int64) error {
	switch {
	case total <= 0 || int64(size) <= total/10*7:
		return nil
	case int64(size) > limit && size != config.DefaultMemory:
		return fmt.Errorf("%s: %s does not fit: weir may use %s of %s of memory, connections included; set it to %s or less, or add memory",
			key, size, mebibytes(limit), mebibytes(total), mebibytes(total/10*7))
	}
	log.Warn("memory: "+key+" leaves too little for connections and garbage: lower it to seven tenths of the memory, or add memory",
		key, size, "memory", mebibytes(total))
	return nil
}

func mebibytes(n int64) config.Size { return config.Size(n/int64(config.MiB)) * config.MiB }

// raiseOpenFiles raises the soft limit to the hard one and returns the limit now.
func raiseOpenFiles() (uint64, error) {
	var r unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &r); err != nil {
		return 0, err
	}
	was := r.Cur
	if r.Cur >= r.Max {
		return uint64(r.Cur), nil
	}
	r.Cur = r.Max
	if err := unix.Setrlimit(unix.RLIMIT_NOFILE, &r); err != nil {
		return uint64(was), err
	}
	return uint64(r.Cur), nil
}

// MemoryLimit returns how many bytes this process may use; 0: not known.
func MemoryLimit() int64 {
	limit, _ := memoryLimit("/")
	return limit
}

// memoryLimit returns how many bytes this process may use, and where that is
// said; 0: not known. Root is "/" but in tests.
func memoryLimit(root string) (limit int64, from string) {
	return machine.MemoryLimit(os.DirFS(root), "self")
}

// limitHeap keeps Go's heap below what the bodies of slab leave of the memory limit, while the node runs.
func (n *coreNode) limitHeap(slab *spool.Slab) {
	if run := heapLimiter(slab, n.log); run != nil {
		n.life.background("memory", run)
	}
}

// heapLimiter returns a loop that keeps Go's heap below what the bodies outside of it leave of the process's memory
// limit, and collects garbage only when there is enough of it. It returns nil if there is no limit.
func heapLimiter(slab *spool.Slab, log *slog.Logger) func(context.Context) error {
	if !slab.Sends() {
		log.Warn("memory: segments are copied when they are sent, which costs more processor time: the system refused to map so much memory (memfd, RLIMIT_AS, vm.overcommit_memory)")
	}
	if there, on := spool.LargePages(); there && !on && slab.Sends() {
		log.Info("memory: segments over plain HTTP would cost less processor time with large pages, which root can switch on: echo advise > " + spool.LargePagesKnob)
	}
	limit := debug.SetMemoryLimit(-1)
	if limit == math.MaxInt64 {
		return nil
	}
	const step = 16 << 20
	last, rate := int64(0), 100
	return func(ctx context.Context) error {
		defer debug.SetMemoryLimit(limit)
		heap := []gometrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/memory/classes/heap/objects:bytes"}, {Name: "/gc/heap/allocs:bytes"}}
		var idle idleHeap
		for range loop.OnBeat(ctx, time.Second/4) {
			gometrics.Read(heap)
			live, objects, allocated := heap[0].Value.Uint64(), heap[1].Value.Uint64(), heap[2].Value.Uint64()
			if os.Getenv("GOGC") == "" {
				if r := garbageRate(int64(live)); r != rate {
					rate = r
					debug.SetGCPercent(rate)
				}
			}
			if idle.collectable(allocated, int64(live), int64(objects)-int64(live)) {
				idle.collect()
			}
			if now := slab.Outside() / step * step; now != last {
				last = now
				debug.SetMemoryLimit(max(limit-now, limit/8))
			}
		}
		return nil
	}
}

// minGarbage is how much there may be at least before it is collected: an edge whose bodies are
// outside of the heap would otherwise collect some megabytes many times a second.
const minGarbage = 64 << 20

// garbageRate returns GOGC for a heap with so many live bytes, in steps of a quarter.
func garbageRate(live int64) int { return int(min(max(4*minGarbage/max(live, 1), 4), 40)) * 25 }

// An idleHeap notices that hardly anything is allocated because there are no requests. Then garbage
// that would stay until there is more of it can be collected at no cost, and its memory returned to
// the system. After a short pause that would cost more than it is worth.
type idleHeap struct {
	allocated [60]uint64 // bytes in total, at each of the last calls
	calls     int
	returned  bool // in this pause, memory was returned to the system
}

// collectable reports whether there has been a long pause and there is garbage worth collecting.
// It judges the pause as a whole, since an idle node still checks its health every few seconds.
func (h *idleHeap) collectable(allocated uint64, live, garbage int64) bool {
	const little, worth = 8 << 20, 4 << 20 // bytes
	oldest := &h.allocated[h.calls%len(h.allocated)]
	quiet := h.calls >= len(h.allocated) && allocated-*oldest < little
	*oldest = allocated
	h.calls++
	h.returned = h.returned && quiet
	if h.returned {
		garbage /= 4 // it is the node's own, and keeps coming
	}
	return quiet && garbage >= max(worth, live/16) // a collection costs in proportion to what is live
}

// collect returns memory to the system once in a pause. After that the node keeps the pages that it would soon need again.
func (h *idleHeap) collect() {
	if h.returned {
		runtime.GC()
		return
	}
	h.returned = true
	debug.FreeOSMemory()
}
