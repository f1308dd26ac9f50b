package resources

import (
	"context"
	"log/slog"
	"math"
	"os"
	"runtime"
	"runtime/debug"
	gometrics "runtime/metrics"
	"time"

	"weir/internal/base/loop"
	"weir/internal/transport/spool"
)

// HeapLimiter returns a loop that keeps Go's heap below what the bodies outside of it leave of the process's memory
// limit, and collects garbage only when there is enough of it. It returns nil if there is no limit.
func HeapLimiter(slab *spool.Slab, log *slog.Logger) func(context.Context) error {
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
