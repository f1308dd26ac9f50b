package guide

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"weir/internal/disk"
)

// Wants says what is to be read.
type Wants struct {
	File string // "": none
	Zone *time.Location
	// Channels has the [Key] of each wanted channel, and for how long its past programmes are kept after the file has
	// dropped them.
	Channels map[string]time.Duration
}

// A File follows an XMLTV file, and has its last good EPG.
type File struct {
	saved    string // where a copy of the EPG outlasts a restart; "": nowhere
	keepFree int64  // bytes of its disk
	log      *slog.Logger
	count    func(ok bool)

	guide   atomic.Pointer[Guide]
	warning atomic.Pointer[string]

	// Only Refresh uses what follows.
	tried Wants
	info  fs.FileInfo // of the file that was tried
	retry time.Time   // of a file that failed; zero: it did not
}

// retryAfter is when a file that failed is read again although it looks the same: the disk may have failed.
const retryAfter = 5 * time.Minute

// NewFile returns a File that begins with the EPG that an earlier one has saved. It calls count at each reading.
func NewFile(saved string, keepFree int64, log *slog.Logger, count func(ok bool)) *File {
	f := &File{saved: saved, keepFree: keepFree, log: log, count: count}
	f.guide.Store(&Guide{})
	if saved == "" {
		return f
	}
	var g Guide
	text, err := os.ReadFile(saved)
	if err == nil {
		err = json.Unmarshal(text, &g)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		log.Warn("the copy of the last good EPG cannot be read: programmes that catalog.guide no longer has are lost", "file", saved, "error", err)
	} else if err == nil {
		f.guide.Store(&g)
	}
	return f
}

// Guide returns the last good EPG: the same pointer until it changes.
func (f *File) Guide() *Guide { return f.guide.Load() }

// Warning returns what is wrong with the file, or "".
func (f *File) Warning() string {
	if w := f.warning.Load(); w != nil {
		return *w
	}
	return ""
}

// Refresh reads the file if it has changed, or has channels that are newly wanted. Calls must not overlap.
func (f *File) Refresh(ctx context.Context, w Wants) {
	if w.File == "" {
		f.warning.Store(nil)
		f.tried = w
		return
	}
	info, err := os.Stat(w.File)
	if err == nil && !info.Mode().IsRegular() {
		err = errors.New("it is not a regular file")
	}
	if err != nil {
		f.tried, f.info = w, nil
		f.fail(w.File, err)
		return
	}
	if !f.isDue(w, info) {
		return
	}
	began := time.Now()
	g, err := read(ctx, w)
	if after, e := os.Stat(w.File); ctx.Err() != nil || e == nil && !same(info, after) {
		return // it is being written
	}
	f.tried, f.info, f.retry = w, info, time.Time{}
	if err != nil {
		f.retry = time.Now().Add(retryAfter)
		f.fail(w.File, err)
		return
	}
	f.count(true)
	g.keepPast(f.Guide(), w.Channels, time.Now())
	f.guide.Store(g)
	f.log.Info("EPG read", "file", w.File, "channels", len(g.Channels), "took", time.Since(began).Round(time.Millisecond))
	if err := f.save(g); err != nil {
		f.log.Warn("the EPG cannot be copied to store.dir, so a restart needs a good catalog.guide", "error", err)
	}
	if g.skipped > 0 {
		f.warn(fmt.Sprintf("catalog.guide %s: programmes are left out (%d), the first on %v", w.File, g.skipped, g.why))
	} else {
		f.warning.Store(nil)
	}
}

func (f *File) isDue(w Wants, info fs.FileInfo) bool {
	if w.File != f.tried.File || f.info == nil || !same(info, f.info) || w.Zone.String() != f.tried.Zone.String() {
		return true
	}
	if !f.retry.IsZero() {
		return time.Now().After(f.retry)
	}
	ids := f.Guide().ids
	for key := range w.Channels {
		if _, had := f.tried.Channels[key]; !had && (ids[key] || len(ids) == maxIDs) {
			return true
		}
	}
	return false
}

func same(a, b fs.FileInfo) bool {
	return os.SameFile(a, b) && a.Size() == b.Size() && a.ModTime().Equal(b.ModTime())
}

func read(ctx context.Context, w Wants) (*Guide, error) {
	r, err := os.Open(w.File)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return Read(ctx, r, func(key string) bool { _, ok := w.Channels[key]; return ok }, w.Zone)
}

func (f *File) fail(name string, err error) {
	if f.warn(fmt.Sprintf("catalog.guide %s cannot be used, so the last good EPG stays: %v", name, err)) {
		f.count(false)
	}
}

// warn sets the warning, and logs it if it is new.
func (f *File) warn(text string) (isNew bool) {
	if isNew = f.Warning() != text; isNew {
		f.warning.Store(&text)
		f.log.Warn("the EPG needs attention", "error", text)
	}
	return isNew
}

// keepPast adds the programmes of old that began before now and before a channel's first in g. Most files begin
// today, and viewers find catch-up by the programmes of the days before.
//
// A clock that is wrong must not erase them, so what is kept counts back from the file's beginning if that is earlier.
func (g *Guide) keepPast(old *Guide, keep map[string]time.Duration, now time.Time) {
	since := now
	if begins := g.begins(); begins.Before(now) && !begins.IsZero() {
		since = begins
	} else if now.Before(old.begins()) { // the clock is behind, or there is no past yet
		now = begins
	}
	for key, was := range old.Channels {
		if was == nil {
			continue
		}
		c, from := g.Channels[key], since.Add(-keep[key])
		if c == nil { // a grabber leaves out a channel that it could not fetch
			if past := Between(was.Programmes, from, now); keep[key] > 0 && len(past) > 0 {
				g.Channels[key] = &Channel{Title: was.Title, Logo: was.Logo, Programmes: slices.Clone(past)}
			}
			continue
		}
		until := now
		if len(c.Programmes) > 0 && c.Programmes[0].Start.Before(now) {
			until = c.Programmes[0].Start
		}
		c.Programmes = Settle(slices.Concat(Between(was.Programmes, from, until), c.Programmes))
	}
}

// begins returns when the middle one of the channels' first programmes starts, or zero. A single channel may be stale.
func (g *Guide) begins() time.Time {
	var starts []time.Time
	for _, c := range g.Channels {
		if c != nil && len(c.Programmes) > 0 {
			starts = append(starts, c.Programmes[0].Start)
		}
	}
	if slices.SortFunc(starts, time.Time.Compare); len(starts) == 0 {
		return time.Time{}
	}
	return starts[len(starts)/2]
}

func (f *File) save(g *Guide) error {
	if f.saved == "" {
		return nil
	}
	if err := os.MkdirAll(filepath.Dir(f.saved), 0o750); err != nil {
		return err
	}
	text, err := json.Marshal(g)
	if err != nil {
		return err
	}
	if free, err := disk.OS().Free(filepath.Dir(f.saved)); err == nil && free >= 0 && free-int64(len(text)) < f.keepFree {
		return fmt.Errorf("its %d bytes would leave less than store.keep_free", len(text))
	}
	w, err := os.OpenFile(f.saved+".new", os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o640)
	if err != nil {
		return err
	}
	defer os.Remove(w.Name()) // a no-op after the rename
	_, err = w.Write(text)
	if err := errors.Join(err, w.Sync(), w.Close()); err != nil {
		return err
	}
	return os.Rename(w.Name(), f.saved)
}
