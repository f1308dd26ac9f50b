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

	"weir/internal/storage/disk"
)

// A passFile remembers which CDNs have passed, so that their viewers stay with them while an edge restarts.
type passFile struct {
	file string // "": there is none
	log  *slog.Logger

	atStart map[string]time.Duration // the skews of their clocks, by their fingerprints. Set.mu guards it

	mu    sync.Mutex // is held while the file is written
	saved []byte
}

func openPassFile(file string, log *slog.Logger) *passFile {
	f := &passFile{file: file, log: log, saved: []byte("{}")}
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
	skew, passed = f.atStart[fingerprint]
	delete(f.atStart, fingerprint)
	return skew, passed
}

// save reads the skews under its lock, so that the last call writes the latest.
func (f *passFile) save(skews func() map[string]time.Duration) {
	f.mu.Lock()
	defer f.mu.Unlock()
	text, _ := json.Marshal(skews()) // strings and numbers cannot fail
	if f.file == "" || bytes.Equal(text, f.saved) {
		return
	}
	err := disk.OS().MkdirAll(filepath.Dir(f.file))
	if err == nil {
		err = disk.ReplaceShared(disk.Private(), f.file, text)
	}
	if err != nil {
		f.log.Warn("cannot save which CDNs have passed: after a restart the edge has their viewers for a moment", "file", f.file, "error", err)
		return
	}
	f.saved = text
}
