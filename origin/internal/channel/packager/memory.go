package packager

import (
	"time"

	"weir/origin/internal/input/sequence"
)

// hotFor is how long a segment stays in memory although the disk has it. Edges, the other origin and viewers at the
// live edge request it within that time.
const hotFor = 6 * time.Second

// unload frees the memory of segments that the disk has. They stay listed, and are read from there. short: memory is
// scarce, so the newest go too.
func (r Writer) unload(now time.Time, short bool) {
	for _, s := range r.log {
		u := s.Upload
		if !u.InMemory() {
			continue
		}
		switch at := s.Disk.Load(); {
		case at != nil && (short || now.Sub(s.Listed) >= hotFor):
			r.pub.Store.Unload(u, at.Sum)
		case u.Shared != nil && u.Shared.Unloaded != nil:
			r.pub.Store.Unload(u, u.Shared.Unloaded.Whole)
		}
	}
}

// segmentsWithDisk is how many segments a rendition needs memory for while the disk keeps up. All channels may publish
// at the same moment, and only a quarter of the memory may wait for the disk. The rest is for the segments that arrive
// meanwhile, and for those that are read back.
const segmentsWithDisk = 4

// A Need is how many bytes of memory renditions take once their windows are full, if memory is short.
type Need struct{ WithDisk, WithoutDisk int64 }

// Need forecasts the memory of those that are on air, by their segments so far.
func (all Renditions) Need() Need {
	return all.NeedWith(func(*Rendition) []sequence.Step { return nil }, 0)
}

// NeedWith is Need once each has published the steps that wait for it, in a window of at least that length.
func (all Renditions) NeedWith(waiting func(*Rendition) []sequence.Step, window time.Duration) (n Need) {
	for _, r := range all {
		var bytes, count int64
		var total time.Duration
		parts := r.open != nil
		for _, s := range r.log[r.from:] {
			if s.Upload != nil && !r.gone && !r.ended {
				bytes += s.Upload.Cost
				total += s.Duration
				count++
				parts = parts || len(s.Parts) > 0
			}
		}
		for _, s := range waiting(r) {
			if s.Upload != nil {
				bytes += s.Upload.Cost
				total += s.Duration
				count++
				parts = parts || len(s.Upload.Chunks) > 1
			}
		}
		if count == 0 {
			continue
		}
		each := total / time.Duration(count)
		rule := *r.rule
		rule.window = max(rule.window, window)
		// Beside the window, one segment arrives, and those that have left it stay as long as delist says.
		kept := max(rule.least(), MinWindow*each) + 3*each + time.Second
		if parts {
			kept += 4*r.TargetDuration() - 2*each
		}
		n.WithDisk += segmentsWithDisk * bytes / count
		// A short first segment is mostly its key frame, and would overstate the bit rate.
		n.WithoutDisk += int64(float64(bytes) * kept.Seconds() / max(total, time.Second).Seconds())
	}
	return n
}

// Pinned returns how many bytes of their media have to stay in memory even if that is short.
func (all Renditions) Pinned(now time.Time) (n int64) {
	for _, r := range all {
		for i, s := range r.log {
			expired := i < len(r.delisted) && !now.Before(r.delisted[i].availableUntil)
			if s.Upload.InMemory() && s.Upload.Shared == nil && s.Disk.Load() == nil && !expired {
				n += s.Upload.Cost
			}
		}
	}
	return n
}
