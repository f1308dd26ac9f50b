package cdn

import (
	"bytes"
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"time"

	"weir/internal/base/faultlog"
	"weir/internal/storage/disk"
)

// passes are the content of a passFile.
type passes struct {
	Skews    map[string]time.Duration `json:"passed"` // of the clocks of the CDNs that have, by their fingerprints
	Moved    int                      `json:"moved"`  // as in shares
	Returned [groups]int64            `json:"returned"`
}

// A passFile remembers which CDNs have passed and which viewers they have, so that those stay where they are while an
// edge restarts.
type passFile struct {
	file   string // "": there is none
	log    *slog.Logger
	faults faultlog.Log

	atStart passes // Set.mu guards it

	mu    sync.Mutex // is held while the file is written
	saved []byte
}

func openPassFile(file string, log *slog.Logger) *passFile {
	f := &passFile{file: file, log: log}
	if file == "" {
		return f
	}
	text, err := os.ReadFile(file)
	if err == nil {
		f.saved, err = text, json.Unmarshal(text, &f.atStart)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		log.Warn("cannot read which CDNs have passed: they get viewers after their next check", "file", file, "error", err)
	}
	return f
}

// take reports once whether a CDN had passed before the edge started.
func (f *passFile) take(fingerprint string) (skew time.Duration, passed bool) {
	skew, passed = f.atStart.Skews[fingerprint]
	delete(f.atStart.Skews, fingerprint)
	return skew, passed
}

func (f *passFile) shares() shares {
	return shares{moved: min(max(f.atStart.Moved, 0), groups), returned: f.atStart.Returned}
}

// save calls read under its lock, so that the last call writes the latest.
func (f *passFile) save(read func() passes) {
	f.mu.Lock()
	defer f.mu.Unlock()
	text, _ := json.Marshal(read()) // strings and numbers cannot fail
	if f.file == "" || bytes.Equal(text, f.saved) {
		return
	}
	err := disk.OS().MkdirAll(filepath.Dir(f.file))
	if err == nil {
		err = disk.ReplaceShared(disk.Private(), f.file, text)
	}
	if err != nil {
		f.faults.Any("save").Warn(f.log, "cannot save which CDNs have passed: after a restart the edge has their viewers for a moment", "file", f.file, "error", err)
		return
	}
	f.saved = text
}
