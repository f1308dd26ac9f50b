package packager

import "time"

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
