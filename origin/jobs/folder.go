package jobs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/base/problem"
	"weir/internal/protocol/api"
	"weir/internal/storage/disk"
	"weir/origin/film"
	"weir/origin/jobs/internal/tree"
)

// The folders, by their keys below vod.
const (
	libraryFolder = "library"
	watchFolder   = "watch"
)

var ledgerFiles = map[string]string{libraryFolder: "library.ledger", watchFolder: "watched.ledger"}

// A watcher makes titles of what lies in a folder. It polls, which also works on network file systems.
type watcher struct {
	q      *Queue
	kind   string // libraryFolder or watchFolder
	dir    string
	settle time.Duration
	report *atomic.Pointer[folderReport]

	ledger map[string]taken // by the escaped path in the folder
	dirty  bool             // the ledger differs from its file
	seen   map[string]*sighting
	said   map[tree.Ignored]bool // the problems that are logged; nil: no scan has ended
	walks  walks

	// What tree.Read has made of the files. It is kept while they are the same.
	files   []tree.File
	videos  []video
	ignored []tree.Ignored
}

// A video is a file that is to be a title.
type video struct {
	tree.Video
	provenance
	name string // the one that its title should have
}

// A turn is a video in one scan.
type turn struct {
	*video
	film    string // the name of its title
	moved   bool   // that was made of the same file in another place
	arrived time.Time
}

// A folderReport is the result of a watcher's last scan.
type folderReport struct {
	api.Folder
	ignored []api.IgnoredFile
	doubts  []api.Doubt
}

// Watch makes titles of the files and HLS folders in dir that have not changed for settle, until ctx is done.
func (q *Queue) Watch(ctx context.Context, dir string, settle time.Duration) error {
	return (&watcher{q: q, kind: watchFolder, settle: settle, report: &q.watched}).run(ctx, dir)
}

// WatchLibrary is [Queue.Watch] for a tree of movies and series.
func (q *Queue) WatchLibrary(ctx context.Context, dir string, settle time.Duration) error {
	return (&watcher{q: q, kind: libraryFolder, settle: settle, report: &q.library}).run(ctx, dir)
}

func (w *watcher) run(ctx context.Context, dir string) (err error) {
	if w.dir, err = filepath.Abs(dir); err != nil { // jobs outlive the working directory
		return fmt.Errorf("vod.%s: %w", w.kind, err)
	}
	w.load()
	for ctx.Err() == nil {
		began := time.Now()
		read, err := w.scan(ctx)
		if was := *w.report.Load(); err != nil && ctx.Err() == nil && was.Error != err.Error() {
			was.Error = err.Error()
			w.report.Store(&was)
			w.q.o.Log.Warn("the folder of vod."+w.kind+" cannot be watched", "dir", w.dir, "error", err)
		}
		backoff.Sleep(ctx, w.pause(cmp.Or(read, time.Since(began))))
	}
	return nil
}

// usualPause lies between two scans, unless vod.settle is short or the folder is large.
const usualPause = 5 * time.Second

// pause returns how long to wait after a scan that has read for so long. A large folder is read less often, and a short
// vod.settle hastens its scans only while a file waits.
func (w *watcher) pause(read time.Duration) time.Duration {
	least := w.settle / 2
	if w.report.Load().Waiting == 0 {
		least = max(least, 100*read)
	}
	return max(min(least, usualPause), min(10*read, 10*time.Minute))
}

func (w *watcher) ledgerFile() *disk.StateFile[map[string]taken] {
	return stateFile[map[string]taken](w.q, ledgerFiles[w.kind])
}

// load reads the ledger.
func (w *watcher) load() {
	file := w.ledgerFile()
	if _, err := file.Load(&w.ledger); err != nil {
		w.q.o.Log.Error("the list of watched files that were taken cannot be read: their videos stay", "file", file.Name, "error", err)
	}
	w.seen = map[string]*sighting{}
	if w.ledger == nil {
		w.ledger = map[string]taken{}
	}
	w.report.Store(&folderReport{Folder: api.Folder{Folder: w.kind, Dir: w.dir}})
}

func (q *Queue) reports() []*folderReport {
	return slices.DeleteFunc([]*folderReport{q.library.Load(), q.watched.Load()}, func(r *folderReport) bool { return r == nil })
}

// Folders returns what has become of the files in the library and the drop folder.
func (q *Queue) Folders() api.Folders {
	all := api.Folders{Folders: []api.Folder{}}
	var others []api.IgnoredFile
	for _, r := range q.reports() {
		all.Folders = append(all.Folders, r.Folder)
		all.Doubts = append(all.Doubts, r.doubts...)
		all.Ignored, others = append(all.Ignored, r.ignored[:r.Problems]...), append(others, r.ignored[r.Problems:]...)
	}
	all.Ignored = append(all.Ignored, others...)
	return all
}

// Warnings returns why a folder cannot be watched, if it cannot.
func (q *Queue) Warnings() (all problem.List) {
	for _, r := range q.reports() {
		if r.Error != "" {
			all = append(all, problem.New(problem.FolderUnwatched, r.Folder.Folder,
				"the folder of vod."+r.Folder.Folder+" cannot be watched: "+r.Error))
		}
	}
	return all
}

// A scan is one look at everything in a folder.
type scan struct {
	*watcher
	folderReport
	problems map[tree.Ignored]bool
	unsure   []string            // folders whose videos may have sidecars that could not be listed
	left     map[string][]string // the ledger's paths that are not in the folder, by their title
	busy     map[string]bool     // titles that have a job
	full     bool                // the queue takes no more files
	failing  bool                // so many jobs fail by no fault of their files that no further file is tried
	partner  func() partnerJobs
	names    names
	arrival  time.Time // of a library's files that are new in this scan; zero: it is the first
}

// scan does what is due for each file, and returns how long it took to read the folder.
func (w *watcher) scan(ctx context.Context) (read time.Duration, _ error) {
	began := time.Now()
	found, err := tree.Walk{Dir: w.dir, Flat: w.kind == watchFolder, Confined: w.isConfined()}.List(ctx)
	if err == nil && len(found.Files) == 0 && w.kind == libraryFolder && len(found.Unread) == 0 {
		err = errors.New("it has no files: mount it, or put videos there")
		if len(found.Ignored) > 0 {
			i := found.Ignored[max(0, slices.IndexFunc(found.Ignored, func(i tree.Ignored) bool { return i.Problem }))]
			err = fmt.Errorf("%w; %s is ignored, since %s", err, printable(i.Path, 1024), printable(i.Reason, 2000))
		}
	}
	if err != nil || !w.q.o.Library.Loaded() { // a title may have been made of any file
		return 0, err
	}
	s := &scan{watcher: w, problems: map[tree.Ignored]bool{}, unsure: found.Unread, busy: map[string]bool{}, full: w.q.isHalfFull()}
	s.partner = sync.OnceValue(func() partnerJobs {
		theirs, err := w.q.o.Partner.jobs(ctx)
		if err != nil { // the pair reports an origin that is down
			w.q.o.Log.Debug("the other origin's jobs are not known: this one takes all files", "error", err)
		}
		return theirs
	})
	w.read(found.Files)
	read = time.Since(began)
	if len(w.videos) == 0 && len(w.ledger) > 0 && w.kind == libraryFolder { // a mount point may have a note in it
		return read, errors.New("it no longer has any video: mount it, or put videos there")
	}
	s.review(ctx)
	w.walks.plan(w.dir, w.videos)
	s.index()
	for _, i := range slices.Concat(found.Ignored, w.ignored) {
		s.ignore(i, true)
	}
	if w.said != nil && w.kind == libraryFolder {
		s.arrival = began
	}
	for _, t := range s.turns() {
		if ctx.Err() != nil {
			return read, nil
		}
		s.look(ctx, *t.video, t.film, t.moved)
		if t.Doubt != "" && len(s.doubts) < api.MaxDoubts {
			s.doubts = append(s.doubts, api.Doubt{Path: printable(t.Path, 4096), Film: t.film, Reason: printable(t.Doubt, 4096)})
		}
	}
	read += w.walks.again
	w.said = s.problems
	s.publish(began)
	if w.dirty {
		if err := errors.Join(w.q.o.Room.FS.MkdirAll(w.q.o.Dir), w.ledgerFile().Save(w.ledger)); err != nil {
			return read, fmt.Errorf("note which files were taken: %w", err)
		}
		w.dirty = false
	}
	w.report.Store(new(s.folderReport))
	return read, nil
}

// turns returns the videos, with those that have arrived last in front. They get their names in the order of their
// paths, which is the same at all origins.
func (s *scan) turns() []turn {
	all := make([]turn, len(s.videos))
	for i := range all {
		t := &all[i]
		t.video = &s.videos[i]
		t.film, t.moved = s.nameOf(*t.video)
		if seen := s.seen[t.Path]; seen != nil {
			t.arrived = seen.arrived
		}
	}
	slices.SortStableFunc(all, func(a, b turn) int { return b.arrived.Compare(a.arrived) })
	return all
}

// read finds the videos among the files.
func (w *watcher) read(files []tree.File) {
	if slices.Equal(files, w.files) {
		return
	}
	published := sync.OnceValue(func() map[string]bool {
		all := map[string]bool{}
		for _, i := range w.q.o.Library.List() {
			all[provenanceOf(i).fingerprint] = true
		}
		return all
	})
	videos, ignored := tree.Read(files, tree.Layout{Root: tree.RootOf(w.dir), Loose: w.kind == watchFolder,
		Published: func(f tree.File) bool { return published()[fingerprintOf(f.Size, f.Modified)] }})
	w.logDoubts(videos)
	w.files, w.videos, w.ignored = files, make([]video, len(videos)), ignored
	for i, v := range videos {
		p := provenance{w.kind[:1] + digest(v.Key), stampOf(v), fingerprintOf(v.Size, v.Modified)}
		w.videos[i] = video{v, p, nameInTree(v)}
		if w.kind == watchFolder {
			w.videos[i].name = NameOf(v.Path, v.Folder)
		}
	}
}

// logDoubts logs the doubts that the last reading did not have.
func (w *watcher) logDoubts(videos []tree.Video) {
	logged := map[string]bool{}
	for _, v := range w.videos {
		if v.Doubt != "" {
			logged[v.Path] = true
		}
	}
	for _, v := range videos {
		if v.Doubt != "" && !logged[v.Path] {
			w.q.o.Log.Warn("a video in the folder of vod."+w.kind+" may be there twice", "file", printable(v.Path, 1024), "error", printable(v.Doubt, 2000))
		}
	}
}

// review goes through the files that have left the folder. Such a file may return, as when the folder is mounted again,
// so it is remembered while its title is there.
func (s *scan) review(ctx context.Context) {
	there := make(map[string]bool, len(s.files))
	for _, f := range s.files {
		there[f.Path] = true
	}
	maps.DeleteFunc(s.seen, func(name string, _ *sighting) bool { return !there[name] })
	s.left = map[string][]string{}
	for key, t := range s.ledger {
		switch name := unescape(key); {
		case there[name]:
		case s.owns(t):
			s.left[t.Film] = append(s.left[t.Film], name)
		default:
			delete(s.ledger, key)
			s.dirty = true
			_, _ = s.q.change(ctx, t.Film, func(j *job, r record) error { // it fails only if the job is gone
				if r.Fingerprint == t.Fingerprint && r.Watched != "" && r.State.Ended() {
					s.q.forget(j) // or the file would count as taken when it returns
				}
				return nil
			})
		}
	}
}

// ignore lists a file, and logs a new problem if log is true.
func (s *scan) ignore(i tree.Ignored, log bool) {
	if i.Problem && s.problems[i] { // a sidecar of many videos
		return
	}
	s.folderReport.ignored = append(s.folderReport.ignored, ignoredFile(s.kind, i))
	if !i.Problem {
		return
	}
	s.problems[i] = true
	if log && !s.said[i] {
		s.refuse(i)
	}
}

// refuse counts and logs a file that is not taken.
func (w *watcher) refuse(i tree.Ignored) {
	w.q.metrics.ended.WithLabelValues(notTaken).Inc()
	w.q.o.Log.Warn("a file in the folder of vod."+w.kind+" is not taken", "file", printable(i.Path, 1024), "error", printable(i.Reason, 2000))
}

// imageNames has what the library's notes call the images beside a video.
var imageNames = map[api.SidecarKind]string{api.SidecarPoster: film.PosterName, api.SidecarSeriesPoster: film.SeriesPosterName,
	api.SidecarBackdrop: film.BackdropName, api.SidecarSeriesBackdrop: film.SeriesBackdropName}

// ignoreSidecars lists what notes say was left out of a video, and the remarks on what it has taken.
func (s *scan) ignoreSidecars(v video, notes []string) {
	for _, note := range notes {
		if remark, ok := film.ParseRemark(note); ok {
			s.ignore(tree.Ignored{Path: remark.File, Reason: "it is taken, but " + remark.Text}, false)
			continue
		}
		i := tree.Ignored{Path: v.Path, Reason: note, Problem: true}
		omitted, ok := film.ParseOmission(note)
		for _, x := range v.Sidecars {
			if ok && (omitted.File == printable(x.Path, 1024) || omitted.File == imageNames[x.Kind]) {
				i.Path, i.Reason = x.Path, omitted.Why
			}
		}
		s.ignore(i, true)
	}
}

// isUnsure reports whether a video may have sidecars that could not be listed.
func (s *scan) isUnsure(v video) bool {
	return slices.ContainsFunc(s.unsure, func(unread string) bool { return tree.MayHaveSidecars(unread, path.Dir(v.Path)) })
}

// publish completes the scan's report, and sets the metrics.
func (s *scan) publish(began time.Time) {
	r := &s.folderReport
	slices.SortStableFunc(r.ignored, func(a, b api.IgnoredFile) int {
		switch {
		case a.Problem == b.Problem:
			return strings.Compare(a.Path, b.Path)
		case a.Problem:
			return -1
		}
		return 1
	})
	r.Folder.Folder, r.Dir, r.Ignored, r.Problems = s.kind, s.dir, len(r.ignored), len(s.problems)
	r.Scanned, r.Took = time.Now(), api.Seconds(time.Since(began).Round(time.Millisecond))
	for state, n := range map[string]int{"published": r.Published, "waiting": r.Waiting, "ignored": r.Ignored - r.Problems, "problem": r.Problems} {
		s.q.metrics.files.WithLabelValues(s.kind, state).Set(float64(n))
	}
}

// index finds out which titles and jobs the files have.
func (s *scan) index() {
	jobs := s.q.folderJobs()
	if s.q.fleet != nil {
		for _, l := range s.q.fleet.where(s.q.fleet.isForeign) {
			jobs = append(jobs, l.Job)
		}
	}
	for _, r := range jobs {
		s.busy[r.Film] = true
	}
	if s.kind != libraryFolder {
		return
	}
	there := make(map[string]bool, len(s.videos))
	for i := range s.videos {
		there[s.videos[i].key] = true
	}
	jobs = slices.DeleteFunc(jobs, func(r record) bool { return !there[r.Key] })
	failed := 0
	for _, r := range jobs {
		if r.State == api.JobFailed && !r.BadFile && !r.Overtaken && time.Since(r.Ended) < time.Hour {
			failed++
		}
	}
	s.failing = failed >= s.q.half()
	s.names = s.matchTitles(jobs)
}
