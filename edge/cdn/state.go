package cdn

import (
	"log/slog"
	"sync"
	"time"

	"weir/internal/base/faultlog"
	"weir/internal/storage/disk"
)

// A savedState is the content of a stateFile. A CDN is approved while its last check has succeeded.
type savedState struct {
	Skews    map[string]time.Duration `json:"passed"`   // has the approved CDNs by their fingerprints, with the skew of their clocks
	Moved    int                      `json:"moved"`    // how many groups of viewers the overflow has moved to CDNs
	Returned [groups]int64            `json:"returned"` // in each group, viewers placed after this Unix millisecond are on a CDN too

	History history `json:"history"`
}

// A stateFile remembers which CDNs are approved and which viewers they have, so that those viewers stay where they are
// while an edge restarts.
type stateFile struct {
	log    *slog.Logger
	faults faultlog.Log

	atStart savedState // what the file had when the edge started; Set.mu guards it

	mu   sync.Mutex // is held while the file is written
	file disk.StateFile[savedState]
}

// openStateFile reads the file. Without one, no CDN is approved.
func openStateFile(file string, log *slog.Logger) *stateFile {
	f := &stateFile{file: disk.StateFile[savedState]{Name: file, DirMode: 0o750, Shared: true}, log: log}
	if _, err := f.file.Load(&f.atStart); err != nil {
		log.Warn("cannot read which CDNs have passed: they get viewers after their next check", "file", file, "error", err)
	}
	return f
}

// takeApproval reports whether a CDN was approved before the edge started. It does so only once, so a CDN that is
// configured again later needs a check.
func (f *stateFile) takeApproval(fingerprint string) (skew time.Duration, approved bool) {
	skew, approved = f.atStart.Skews[fingerprint]
	delete(f.atStart.Skews, fingerprint)
	return skew, approved
}

// shares returns which viewers were on CDNs before the edge started.
func (f *stateFile) shares() shares {
	return shares{moved: min(max(f.atStart.Moved, 0), groups), returned: f.atStart.Returned}
}

// save writes the state if it has changed. It calls read under its lock, so that the last call writes the latest.
func (f *stateFile) save(read func() savedState) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err := f.file.Save(read()); err != nil {
		f.faults.Any("save").Warn(f.log, "cannot save which CDNs have passed: after a restart the edge has their viewers for a moment", "file", f.file.Name, "error", err)
	}
}
