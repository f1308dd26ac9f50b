package placement

import (
	"math"
	"sync/atomic"
	"time"

	"weir/edge/cdn"
)

// deviceSlots is how many devices a table has room for. It takes 512 KiB from its first use on.
const deviceSlots = 1 << 16

// A deviceTable keeps a word for each device, by its hash, without a lock. Devices that share a slot replace each other.
// The zero value is ready for use.
type deviceTable struct {
	slots atomic.Pointer[[deviceSlots]atomic.Uint64]
}

func (t *deviceTable) load(device uint64) uint64 {
	if slots := t.slots.Load(); slots != nil {
		return slots[device%deviceSlots].Load()
	}
	return 0
}

func (t *deviceTable) store(device, word uint64) {
	if t.slots.Load() == nil {
		t.slots.CompareAndSwap(nil, new([deviceSlots]atomic.Uint64))
	}
	t.slots.Load()[device%deviceSlots].Store(word)
}

// A markTable has the mark of each device's last media playlist. The URLs of the segments in that playlist lack it, so that
// all viewers share its text. A player requests them a moment later, so another device has seldom taken its slot by then.
type markTable struct {
	deviceTable
	noted atomic.Int64 // when it last got a mark, in Unix seconds
}

// markBits is how many bits of a word the mark takes. The others are those of the device.
const markBits = 50

func (t *markTable) note(device uint64, mark cdn.ViewerMark, now time.Time) {
	t.store(device, device>>markBits<<markBits|uint64(mark))
	if t.noted.Load() != now.Unix() {
		t.noted.Store(now.Unix())
	}
}

// isInUse reports whether the segments of such a playlist may still be requested.
func (t *markTable) isInUse(now time.Time) bool {
	return now.Unix()-t.noted.Load() < int64(loadingFor/time.Second)
}

// of returns 0 for a device that has no mark.
func (t *markTable) of(device uint64) cdn.ViewerMark {
	word := t.load(device)
	if word>>markBits != device>>markBits {
		return 0
	}
	return cdn.ViewerMark(word % (1 << markBits))
}

// loadingFor is for how long after a segment a device counts as loading. It is longer than any usual segment.
const loadingFor = 15 * time.Second

// A loaderTable has when each device last loaded a signed segment.
type loaderTable struct{ deviceTable }

func (t *loaderTable) note(device uint64, now time.Time) { t.store(device, uint64(now.Unix())) }

// count returns how many devices are loading. It corrects for those that share a slot, by linear counting.
func (t *loaderTable) count(now time.Time) int {
	slots := t.slots.Load()
	if slots == nil {
		return 0
	}
	since, taken := uint64(now.Add(-loadingFor).Unix()), 0.0
	for i := range slots {
		if slots[i].Load() > since {
			taken++
		}
	}
	return int(math.Round(-deviceSlots * math.Log1p(-min(taken, deviceSlots-1)/deviceSlots)))
}
