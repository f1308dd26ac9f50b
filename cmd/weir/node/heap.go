package node

import (
	"context"
	"log/slog"
	"math"
	"os"
	"runtime"
	"runtime/debug"
	gometrics "runtime/metrics"
	"time"

	"weir/internal/spool"
)

// limitHeap keeps Go's heap, while the node runs, below what the bodies outside of it leave of the
// process's memory limit, and collects garbage only when there is enough of it.
func limitHeap(life *lifecycle, log *slog.Logger, slab *spool.Slab) {
	if runtime.GOOS == "linux" && !slab.Sends() {
		log.Warn("memory: segments are copied when they are sent, which costs more processor time: the system refused to map so much memory (memfd, RLIMIT_AS, vm.overcommit_memory)")
	}
	if there, on := spool.LargePages(); there && !on && slab.Sends() {
		log.Info("memory: segments over plain HTTP would cost less processor time with large pages, which root can switch on: echo advise > " + spool.LargePagesKnob)
	}
	limit := debug.SetMemoryLimit(-1)
	if limit == math.MaxInt64 {
		return
	}
	const step = 16 << 20
	last, rate := int64(0), 100
	life.background("memory", func(ctx context.Context) error {
		defer debug.SetMemoryLimit(limit)
		heap := []gometrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/memory/classes/heap/objects:bytes"}, {Name: "/gc/heap/allocs:bytes"}}
		var idle idleHeap
		return every(ctx, time.Second/4, func() {
			gometrics.Read(heap)
			live, objects, allocated := heap[0].Value.Uint64(), heap[1].Value.Uint64(), heap[2].Value.Uint64()
			if os.Getenv("GOGC") == "" {
				if r := garbageRate(int64(live)); r != rate {
					rate = r
					debug.SetGCPercent(rate)
				}
			}
			if idle.collectable(allocated, int64(objects)-int64(live)) {
				debug.FreeOSMemory()
			}
			if now := slab.Outside() / step * step; now != last {
				last = now
				debug.SetMemoryLimit(max(limit-now, limit/8))
			}
		})
	})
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
	allocated uint64 // bytes, in total
	quiet     int    // for how many calls in a row
}

// collectable reports whether there has been a long pause and there is garbage worth collecting.
func (h *idleHeap) collectable(allocated uint64, garbage int64) bool {
	const little, long, worth = 64 << 10, 60, 4 << 20 // bytes between two calls, calls, bytes
	h.quiet++
	if allocated-h.allocated > little {
		h.quiet = 0
	}
	h.allocated = allocated
	return h.quiet >= long && garbage >= worth
}
