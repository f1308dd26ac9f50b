package backup

import (
	"sync"
	"time"

	"weir/internal/base/problem"
	"weir/internal/storage/disk"
)

// holdWarnAfter is how long a backup may keep videos from being erased before operators are warned.
const holdWarnAfter = time.Hour

// A Hold is the lock on store.dir by which weir backup keeps the origin from erasing videos.
type Hold struct {
	Dir string

	mu    sync.Mutex // guards since, and keeps two probes from finding each other's lock
	since time.Time  // when it first kept a video from being erased; zero: it has not
}

// IsOn reports whether a video that is due to be erased has to stay.
func (h *Hold) IsOn() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !disk.Held(h.Dir) {
		h.since = time.Time{}
	} else if h.since.IsZero() {
		h.since = time.Now()
	}
	return !h.since.IsZero()
}

// Warnings says if a backup has kept videos from being erased for long.
func (h *Hold) Warnings() problem.List {
	h.mu.Lock()
	since := h.since
	h.mu.Unlock()
	if since.IsZero() || !h.IsOn() || time.Since(since) < holdWarnAfter {
		return nil
	}
	return problem.List{problem.Newf(problem.BackupHangs, "",
		"weir backup has locked store.dir, so no removed or replaced video has been erased for %v: stop the backup if it hangs",
		time.Since(since).Round(time.Minute))}
}
