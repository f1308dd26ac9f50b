package jobs

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"weir/internal/api"
	"weir/internal/backoff"
	"weir/internal/web"
)

const (
	ledgerFile = "watched.ledger"
	maxWatched = 100_000 // names in the folder
	// A file that fails by no fault of its own is tried so often in one run of the origin, after twice the time each.
	maxTries   = 6
	firstRetry = time.Minute
)

// partial are the endings that programs give a file, or its companion, while they download it.
var partial = []string{".part", ".partial", ".crdownload", ".download", ".opdownload", ".filepart", ".tmp", ".temp", ".!qb", ".!ut", ".aria2", ".ytdl", "~"}

// companions are the endings of what lies beside titles.
var companions = []string{".srt", ".vtt", ".ass", ".ssa", ".sub", ".idx", ".nfo", ".txt", ".md", ".xml", ".json", ".jpg", ".jpeg", ".png", ".webp",
	".pdf", ".db", ".ini", ".url", ".md5", ".sha256", ".sfv", ".torrent", ".log"}

// ofSystems are directories that file systems and file servers make.
var ofSystems = []string{"lost+found", "@eadir", "#recycle", "#snapshot", "$recycle.bin", "system volume information"}

func endsIn(name string, endings []string) bool {
	name = strings.ToLower(name)
	return slices.ContainsFunc(endings, func(e string) bool { return strings.HasSuffix(name, e) })
}

// A watcher makes titles of what lies in a folder. It polls, which also works on network file systems.
type watcher struct {
	q      *Queue
	dir    string
	settle time.Duration
	ledger map[string]taken // by the name in the folder
	dirty  bool             // the ledger differs from its file
	seen   map[string]*sighting
	left   map[string][]string // the ledger's names that are not in the folder, by their title
}

// taken is what the ledger says of a file whose job has ended for good.
type taken struct {
	Fingerprint string `json:"fingerprint"`
	Film        string `json:"film"`
	Version     string `json:"version,omitempty"` // of the last title that was made of the file
}

// A sighting is a file as it has been since some time.
type sighting struct {
	fingerprint string
	since       time.Time
	logged      bool  // why it is not taken
	generation  int64 // of its title at the last try; another one is another reason
	tries       int
	notBefore   time.Time
}

// Watch makes titles of the files and HLS folders in dir that have not changed for settle, until ctx is done.
func (q *Queue) Watch(ctx context.Context, dir string, settle time.Duration) error {
	dir, err := filepath.Abs(dir) // jobs outlive the working directory
	if err != nil {
		return fmt.Errorf("vod.watch: %w", err)
	}
	w := &watcher{q: q, dir: dir, settle: settle, seen: map[string]*sighting{}}
	if err := readJSON(q.dir(ledgerFile), &w.ledger); err != nil && !errors.Is(err, fs.ErrNotExist) {
		q.o.Log.Error("the list of watched files that were taken cannot be read: their VOD titles stay, and are not replaced", "file", q.dir(ledgerFile), "error", err)
	}
	if w.ledger == nil {
		w.ledger = map[string]taken{}
	}
	for ctx.Err() == nil {
		began := time.Now()
		if err := w.scan(ctx); err == nil {
			q.unwatched.Store(nil)
		} else if was := q.unwatched.Swap(new(err.Error())); was == nil || *was != err.Error() {
			q.o.Log.Warn("the folder of vod.watch cannot be watched", "dir", dir, "error", err)
		}
		backoff.Sleep(ctx, max(min(settle/2, 5*time.Second), min(10*time.Since(began), time.Minute))) // a large folder is read less often
	}
	return nil
}

// Warnings returns why the folder cannot be watched, if it cannot.
func (q *Queue) Warnings() []string {
	if why := q.unwatched.Load(); why != nil {
		return []string{"the folder of vod.watch cannot be watched: " + *why}
	}
	return nil
}

// scan looks at everything in the folder once.
func (w *watcher) scan(ctx context.Context) error {
	entries, err := os.ReadDir(w.dir)
	if err != nil {
		return err
	}
	if len(entries) > maxWatched {
		return fmt.Errorf("it has more than %d names", maxWatched)
	}
	there := map[string]bool{}
	for _, e := range entries {
		there[e.Name()] = true
	}
	w.review(ctx, there)
	for _, e := range entries {
		name := e.Name()
		downloading := endsIn(name, partial) || slices.ContainsFunc(partial, func(end string) bool { return end != "~" && there[name+end] })
		if downloading || name[0] == '.' || slices.Contains(ofSystems, strings.ToLower(name)) || !e.IsDir() && endsIn(name, companions) {
			delete(w.seen, name)
		} else if ctx.Err() == nil {
			w.look(ctx, name)
		}
	}
	maps.DeleteFunc(w.seen, func(name string, _ *sighting) bool { return !there[name] })
	if !w.dirty {
		return nil
	}
	if err := errors.Join(w.q.o.Room.FS.MkdirAll(w.q.o.Dir), writeJSON(w.q.o.Room.FS, w.q.dir(ledgerFile), w.ledger)); err != nil {
		return fmt.Errorf("note which files were taken: %w", err)
	}
	w.dirty = false
	return nil
}

// review goes through the files that have left the folder. Such a file may return, as when the folder is mounted again,
// so it is remembered while its title is there.
func (w *watcher) review(ctx context.Context, there map[string]bool) {
	w.left = map[string][]string{}
	for key, t := range w.ledger {
		switch name := unescape(key); {
		case there[name] || !w.q.o.Library.Loaded():
		case w.owns(t):
			w.left[t.Film] = append(w.left[t.Film], name)
		default:
			delete(w.ledger, key)
			w.dirty = true
			_, _ = w.q.change(ctx, t.Film, func(j *job, r record) error { // it fails only if the job is gone
				if r.Fingerprint == t.Fingerprint && r.Watched != "" && r.State.Ended() {
					w.q.forget(j) // or the file would count as taken when it returns
				}
				return nil
			})
		}
	}
}

// owns reports whether a title is still the one that was made of a file.
func (w *watcher) owns(t taken) bool {
	stored, ok := w.q.o.Library.Newest(t.Film)
	return ok && stored.Version == t.Version
}

// look does what is due for one name in the folder.
func (w *watcher) look(ctx context.Context, name string) {
	path, now := filepath.Join(w.dir, name), time.Now()
	src, err := NewSource(path)
	if err != nil {
		src = &Source{}
	}
	s := w.seen[name]
	if s == nil || s.fingerprint != src.Fingerprint {
		s = &sighting{fingerprint: src.Fingerprint, since: now}
		w.seen[name] = s
	}
	if err == nil && w.ledger[escape(name)].Fingerprint == src.Fingerprint {
		return
	}
	film := NameOf(name, src.Folder)
	r, found, foreign := w.q.latest(film)
	own := found && r.Watched == escape(path)
	if foreign || r.Taken { // the origins may share the folder, or each have one at that path
		own = r.Fingerprint == src.Fingerprint && r.File == printable(name, 255)
	}
	if found && !own && (!r.State.Ended() || r.Kept && r.Watched == "") || !w.q.o.Library.Loaded() || w.q.fleet.isCutOff() { // another job has the name, or a title may
		return
	}
	if own && err == nil && w.follow(ctx, name, s, &r) || now.Sub(s.since) < w.settle || now.Before(s.notBefore) || s.tries >= maxTries {
		return
	}
	if err == nil {
		if slices.ContainsFunc(src.files, func(f sourceFile) bool { return endsIn(f.name, partial) }) {
			return
		}
		err = src.Check()
	}
	if err == nil {
		req := api.JobRequest{Film: film, File: name, Size: src.Size, Fingerprint: src.Fingerprint}
		generation := w.q.o.Library.Generation(film)
		s.logged, s.generation = s.logged && s.generation == generation, generation
		if req.Replace, err = w.mayReplace(src, film, generation); err == nil {
			err = w.submit(ctx, s, req, record{State: api.JobQueued, Watched: escape(path), Folder: src.Folder, Received: src.Size, Replaces: &generation})
		}
	}
	if err != nil && !s.logged && ctx.Err() == nil {
		s.logged = true
		w.q.metrics.ended.WithLabelValues(notTaken).Inc()
		w.q.o.Log.Warn("a file in the folder of vod.watch is not taken", "file", printable(name, 255), "error", err)
	}
}

// follow notes how the job of a file has ended, and reports whether there is nothing more to do for the file now.
func (w *watcher) follow(ctx context.Context, name string, s *sighting, r *record) bool {
	current, t := r.Fingerprint == s.fingerprint, w.ledger[escape(name)]
	switch {
	case !r.State.Ended() && current:
		return true
	case !r.State.Ended():
		_, _ = w.q.change(ctx, r.Film, func(j *job, now record) error { // it fails only if the job is gone
			if now.ID == r.ID {
				w.q.cancel(j)
			}
			return nil
		})
		return true
	case r.State == api.JobFailed && r.Overtaken: // the operator decides
		return current
	case r.State == api.JobFailed && !r.BadFile, r.State == api.JobCancelled && !current:
		return false
	case r.State == api.JobDone:
		t.Version = r.Version
	}
	if t.Fingerprint, t.Film = r.Fingerprint, r.Film; t != w.ledger[escape(name)] {
		w.ledger[escape(name)], w.dirty = t, true
	}
	return current
}

// mayReplace reports whether a file replaces a title. It may if the title was made of this file, or of one that has left
// the folder and differs only in its extension. The error says why the file cannot have the name at all.
func (w *watcher) mayReplace(src *Source, film string, generation int64) (bool, error) {
	name := filepath.Base(src.path)
	own := func(source string) bool {
		t := w.ledger[escape(source)]
		return t.Film == film && w.owns(t) && titleOf(source, film) == titleOf(name, film)
	}
	switch _, stored := w.q.o.Library.Newest(film); {
	case own(name) || slices.ContainsFunc(w.left[film], own):
		return true, nil
	case stored:
		return false, fmt.Errorf("there is a VOD title %s already, which was not made of this file: rename the file, or add it by weir vod add --replace", film)
	case generation != 0 && generation > arrival(src).UnixMilli():
		// This does not depend on the ledger, which may be old or lost, or has forgotten the files of a folder that was away.
		return false, fmt.Errorf("VOD title %s was removed after this file came: touch the file to add it again", film)
	}
	return false, nil
}

// arrival returns when a source last changed or was moved to its place. Copying and moving may keep a file's time of
// modification, but not that of its inode.
func arrival(src *Source) (latest time.Time) {
	note := func(stat func(string, *unix.Stat_t) error, path string) {
		var s unix.Stat_t
		if stat(path, &s) == nil && time.Unix(s.Ctim.Unix()).After(latest) {
			latest = time.Unix(s.Ctim.Unix())
		}
	}
	note(unix.Lstat, src.path)
	note(unix.Stat, src.path)
	for _, f := range src.files {
		note(unix.Lstat, filepath.Join(src.path, f.name))
	}
	return latest
}

// submit starts a file's job, unless half the queue is taken: the rest is for uploads.
func (w *watcher) submit(ctx context.Context, s *sighting, req api.JobRequest, r record) error {
	half := (w.q.o.Settings().MaxJobs + 1) / 2
	w.q.mu.Lock()
	full := w.q.checkBound(req.File, nil, half) != nil
	w.q.mu.Unlock()
	if full {
		return nil
	}
	_, _, err := w.q.submit(ctx, req, r)
	switch {
	case err == nil:
		s.notBefore = time.Now().Add(backoff.Doubled(s.tries, firstRetry, time.Hour))
		s.tries++
	case web.StatusOf(err) == http.StatusTooManyRequests, w.q.fleet != nil && web.ReasonOf(err) == "job_exists":
		return nil
	case web.StatusOf(err) >= http.StatusInternalServerError:
		s.notBefore = time.Now().Add(firstRetry)
	}
	return err
}
