package resources

import (
	"net/http"
	"runtime"
	"runtime/debug"
	gometrics "runtime/metrics"

	"weir/internal/format/units"
	"weir/internal/protocol/api"
	"weir/node/system/machine"
)

// smallNeed is how many bytes any request may take, so that an origin which is short of memory can still be operated.
const smallNeed = 1 << 20

// CheckMemory refuses a large operation unless the heap has room for it. what says what is refused, and what needs
// the bytes.
func CheckMemory(need int64, what, remedy string) error {
	if need <= smallNeed {
		return nil
	}
	free, given := heapRoom(need)
	if need <= free {
		return nil
	}
	return api.Errorf(http.StatusRequestEntityTooLarge, "too_large", "%s about %s of memory, and this origin has %s left of its %s: %s",
		what, units.Size(need), units.Size(max(free, 0)), units.Size(given), remedy)
}

// HasMemory reports whether the heap has room for so many bytes.
func HasMemory(need int64) bool {
	free, _ := heapRoom(need)
	return need <= free
}

// heapRoom returns by how many bytes the heap may still grow, and the memory that the process was given. It collects the
// garbage first if the wanted bytes are not free without that.
func heapRoom(wanted int64) (free, given int64) {
	limit := debug.SetMemoryLimit(-1) // it leaves out the reserve, and the media outside the heap
	given, _ = machine.MemoryGiven()
	if given > 0 {
		limit = min(limit, given)
	}
	limit -= limit / 10 // for garbage, or Go would collect it all the time and still exceed the limit
	if limit-memoryInUse() < wanted {
		runtime.GC()
	}
	return limit - memoryInUse(), given
}

// memoryInUse returns what Go has of the system and cannot use again before it collects garbage.
func memoryInUse() int64 {
	classes := []gometrics.Sample{{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"},
		{Name: "/memory/classes/heap/free:bytes"}, {Name: "/memory/classes/heap/unused:bytes"}}
	gometrics.Read(classes)
	used := classes[0].Value.Uint64()
	for _, spare := range classes[1:] {
		used -= spare.Value.Uint64()
	}
	return int64(used)
}
