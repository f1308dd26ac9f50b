package catalog

import (
	"context"
	"hash/maphash"
	"log/slog"
	"net/http"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/base/cowmap"
	"weir/internal/storage/pieces"
	"weir/origin/catalog/internal/guide"
	"weir/origin/internal/response"
)

const (
	// largeEPG is from how many bytes on the EPG is renewed in the background, and not by a request.
	largeEPG = 8 << 20
	// hourDelay is how long a large EPG stays in the former hour. Each hour drops its oldest programmes, so that all edges
	// fetch it again and apps get no 304. That should not happen while viewers arrive, which they do at the quarters.
	hourDelay = 22 * time.Minute
	// maxSavedAge is how old a saved EPG may be to stand in after a restart.
	maxSavedAge = 24 * time.Hour
	// maxAwaited is how long the first EPG waits for a source. A download may take far longer, and channels may have
	// programmes of their own.
	maxAwaited = 2 * time.Minute
)

// An epg has /guide.xml. It outlasts a view, since most changes of a view leave its text as it is.
type epg struct {
	disk    guide.Disk                     // without a Dir nothing is saved
	count   func(compressed, reused int64) // gets the bytes of each new text
	last    atomic.Pointer[epgText]
	warning atomic.Pointer[string] // nil: last is the newest

	loaded     sync.Once
	restored   atomic.Bool               // the saved programmes stand in for those that are still being read
	hadSources atomic.Bool               // each source has been read or has failed since the start
	awaited    atomic.Pointer[time.Time] // since when the first EPG has waited for a source; nil: it has not

	mu       sync.Mutex // is held while the text is written, and guards what follows
	of       sources    // with which last was checked
	hour     time.Time  // likewise
	checked  time.Time  // when that was last done for the time alone
	seed     maphash.Seed
	set      *epgSet            // of last, or the saved one
	sections []sectionRun       // as the groups of that set; none if it is the saved one
	basis    basis              // of those
	numbers  cowmap.Map[string] // likewise
	aired    airedFilms         // likewise
}

// ownDisk returns where the pieces are.
func (e *epg) ownDisk() guide.Disk {
	return guide.Disk{Dir: filepath.Join(e.disk.Dir, "epg"), KeepFree: e.disk.KeepFree}
}

// load reads the saved pieces. The channels' lines are never served, since the channels may have changed meanwhile.
func (e *epg) load(log *slog.Logger) {
	if e.disk.Dir == "" {
		return
	}
	set, hour, err := pieces.Load[[]savedChannel, time.Time](e.ownDisk())
	if err != nil {
		log.Warn("the saved EPG is of no use, and is made anew", "error", err)
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.set = set
	e.restored.Store(set != nil && time.Since(hour) < maxSavedAge)
}

// isRestored reports whether the EPG does without the programmes that are still being read.
func (e *epg) isRestored(log *slog.Logger) bool {
	e.loaded.Do(func() { e.load(log) })
	return e.restored.Load()
}

// large returns the last EPG if it takes too long to write for a request to wait, and else nil.
func (e *epg) large() *epgText {
	if last := e.last.Load(); last != nil && last.size > largeEPG {
		return last
	}
	return nil
}

// lacks reports whether a guide is new to the EPG.
func (e *epg) lacks(g *guide.Guide) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.of.guide != g
}

// current returns the EPG of a view, or the last one if that cannot be written. It also looks once in a while at a view
// that is the same, since schedules and numbers may change unnoticed.
func (e *epg) current(ctx context.Context, v *view, now time.Time) (*epgText, error) {
	e.loaded.Do(func() { e.load(v.entries.log) })
	if !v.loading {
		e.hadSources.Store(true)
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	hour, isDue := e.hourAt(now), now.Sub(e.checked) >= renderEvery
	if isDue || e.of != v.sources || e.isDamaged() || !e.hour.Equal(hour) {
		var warning *string
		if err := e.renew(ctx, v, hour, isDue); ctx.Err() != nil {
			return nil, ctx.Err()
		} else if err != nil {
			warning = new("apps do not receive the new EPG: " + err.Error())
		}
		e.warning.Store(warning)
		e.of, e.hour = v.sources, hour
	}
	if isDue {
		e.checked = now
	}
	if last := e.last.Load(); last != nil {
		return last, nil
	}
	return nil, response.Errorf(http.StatusServiceUnavailable, "disk", "the EPG cannot be written: weir status says why")
}

// isDamaged reports whether the disk has lost a part of the last text, unless a new one has failed. The caller holds e.mu.
func (e *epg) isDamaged() bool { return e.set != nil && e.set.HasFailed() && e.warning.Load() == nil }

// hourAt returns the hour from which the EPG counts its past and its future. The caller holds e.mu.
func (e *epg) hourAt(now time.Time) time.Time {
	if e.large() != nil && e.hour.Equal(now.Add(-hourDelay).Truncate(time.Hour)) {
		return e.hour
	}
	return now.Truncate(time.Hour)
}

// renew makes a new text if the EPG has changed.
func (e *epg) renew(ctx context.Context, v *view, hour time.Time, isDue bool) error {
	w := &epgWriter{view: v.inHour(hour), numbers: v.tunerNumbers(), seed: e.seed, restored: e.restored.Load()}
	last, from, holding := e.last.Load(), basis{v.guide, hour.Unix(), v.contents.URL, v.hasPlaceholders()}, e.sections
	if from != e.basis || last == nil || last.set.HasFailed() {
		holding = nil
	}
	w.mayMove = isDue || holding == nil || e.warning.Load() != nil || e.of.schedules != v.schedules || !e.aired.areAsIn(v)
	w.view.aired = e.aired
	if w.mayMove {
		w.view.aired = airedFilms{}
	}
	sections := w.cut(holding, w.numbers.Differences(e.numbers))
	isSame := holding != nil && slices.EqualFunc(sections, holding, func(a, b sectionRun) bool { return a.Value == b.Value })
	if !isSame {
		if holding != nil && !last.set.IsSound() { // what the disk has lost is made anew
			sections = w.cut(nil, nil)
		}
		if err := e.write(ctx, w, sections); err != nil {
			return err
		}
	}
	e.sections, e.basis, e.numbers, e.aired = sections, from, w.numbers, w.view.aired
	return nil
}

// write completes some sections. It publishes and saves their text, unless that is the last one and the disk has it.
func (e *epg) write(ctx context.Context, w *epgWriter, sections []sectionRun) error {
	if e.disk.Dir == "" {
		w.builder = pieces.NewBuilder(e.disk, e.set)
	} else {
		w.builder = pieces.NewSavingBuilder(e.ownDisk(), e.set)
	}
	groups, err := w.write(ctx, sections, e.sections, e.set)
	if err != nil {
		return err
	}
	text := e.last.Load()
	if text == nil || !text.set.IsSound() || text.hash != hashOfSections(sections) {
		set, err := w.builder.Finish(groups)
		if err != nil {
			return err
		}
		e.set, text = set, newEPGText(set, sections, text)
		e.count(w.builder.Compressed, w.builder.Reused)
		if err := e.save(text, w.view.hour); err != nil {
			w.view.entries.log.Warn("the EPG is not saved in store.dir: after a restart apps wait until it is made anew", "error", err)
		}
	}
	e.restored.Store(slices.ContainsFunc(sections, func(r sectionRun) bool { return r.Value.stoodIn }))
	e.last.Store(text)
	return nil
}

// save saves a large EPG. A small one is made anew in a moment.
func (e *epg) save(text *epgText, hour time.Time) error {
	switch {
	case e.disk.Dir == "":
		return nil
	case text.size <= largeEPG:
		return pieces.Forget(text.set)
	}
	return pieces.Save(text.set, hour)
}
