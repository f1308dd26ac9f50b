// Package jobs makes videos of files: it takes them in by upload, from a drop folder or from a library, has their
// pieces encoded here and on other machines, and hands the result to the [Library].
//
// It promises that a job survives a crash and goes on where it was, that a title is published whole or not at all, and
// that a job's work never takes the room that the disk is to keep free. It never changes a file of the operator's.
// A job replaces only the title that had its name when it was added, however long it takes.
//
// A job is a record, ID.json, and while it has work a directory, ID:
//
//	source          the upload: a video file, or a tar archive of an HLS folder
//	sidecars.json   the subtitles, posters and details that lay beside it
//	plan.json       the pieces
//	piece-N         the result of each
//	film            the HLS folder that they make
//
// In a [Fleet] the database also lists each job and the bucket has its source, so that another origin can take it over.
package jobs

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"io/fs"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/encoder/transcode"
	"weir/internal/format/duration"
	"weir/internal/protocol/api"
	"weir/origin/film"
)

const (
	maxRunning  = 16               // jobs that are past the queue
	maxTitle    = 500              // bytes, as in film.json
	maxEnded    = 1000             // records of jobs that have ended
	keepWork    = 24 * time.Hour   // of an upload that stalls, and of a job that may be retried
	libraryWait = 10 * time.Second // for the first list of titles
	refreshWait = 2 * time.Second  // for changes to it
)

// A Library stores titles.
type Library interface {
	CheckName(name string) error
	Loaded() bool
	Refresh(ctx context.Context) error
	Newest(name string) (film.Info, bool)
	Generation(name string) int64
	List() []film.Info
	AddWith(ctx context.Context, name string, generation int64, folder fs.FS, s film.Sidecars, progress func(done, total int64)) (_ film.Info, notes []string, _ error)
	SetSidecars(ctx context.Context, name string, s film.Sidecars) (notes []string, _ error)
}

// Settings are what may change while a queue runs. A job keeps the Film that it started with.
type Settings struct {
	Film     transcode.Settings
	Defaults api.JobDefaults
	Replace  bool  // a file in a folder replaces a title that came from elsewhere
	MaxSize  int64 // of a source, in bytes
	MaxJobs  int   // that have not ended

	WatchLinks bool // a symbolic link in the drop folder may lead out of it
}

// Options configures a [Queue].
type Options struct {
	Dir        string // "": there is no disk, and all jobs are refused
	Room       Room
	Library    Library
	Transcoder Transcoder
	Settings   func() Settings
	Workers    int      // pieces that this machine encodes at once; 0: only other machines do
	Fleet      *Fleet   // nil: the origin is in none
	Partner    *Partner // nil: the origin is in no pair
	// Protect sets the encryption that an upload names, or "", before its title can be published. It may be nil.
	Protect    func(ctx context.Context, film, encryption string) error
	Log        *slog.Logger
	Registerer prometheus.Registerer
}

// A Queue has the jobs of an origin, at most one for each name. It has many methods because each step of a job, from
// its upload to its end, changes the same table under one lock.
type Queue struct {
	o       Options
	metrics *metrics
	fleet   *member // nil: the origin is in none

	watched, library atomic.Pointer[folderReport] // nil: there is no such folder

	mu      sync.Mutex // guards what follows, and the jobs
	jobs    map[string]*job
	held    map[string]chan struct{} // names that a request is changing; closed when it has finished
	workers workers
	changed chan struct{} // closed and replaced when there may be something to start
}

// Open returns a queue with the jobs that are in o.Dir. The caller has the lock of that directory.
func Open(o Options) (*Queue, error) {
	q := &Queue{o: o, jobs: map[string]*job{}, held: map[string]chan struct{}{}, changed: make(chan struct{})}
	q.workers = workers{q: q, leases: map[string]*lease{}, machines: map[string]time.Time{}, slots: make(chan struct{}, o.Workers)}
	q.metrics = newMetrics(o.Registerer, q.count)
	if o.Fleet != nil {
		q.fleet = &member{Fleet: *o.Fleet, roster: newRoster(o.Fleet.Database), q: q}
	}
	if o.Partner != nil {
		defer o.Partner.queue.Store(q)
	}
	if o.Dir == "" {
		return q, nil
	}
	return q, q.load()
}

// Run works on the jobs until ctx is done. Those that are under way then go on in the next Run.
func (q *Queue) Run(ctx context.Context) error {
	var running sync.WaitGroup
	defer running.Wait()
	for range q.o.Workers {
		running.Go(func() { q.workers.encodeHere(ctx) })
	}
	if m := q.fleet; m != nil {
		running.Go(func() { m.run(ctx) })
		if m.Bucket != nil {
			running.Go(func() { m.keepSources(ctx) })
		}
	}
	for tick := time.Tick(time.Second); ; {
		q.mu.Lock()
		changed := q.changed
		for j := q.next(); j != nil; j = q.next() {
			jobCtx := j.begin(ctx)
			running.Go(func() { q.run(jobCtx, j) })
		}
		q.mu.Unlock()
		select {
		case <-changed:
		case now := <-tick:
			q.workers.expireLeases(now)
			q.tidy(ctx, now)
		case <-ctx.Done():
			return nil
		}
	}
}

// next returns the first job that may start. A file starts when all pieces of those before it are taken, so that no
// processor is idle and the first title is done first. Folders need no encoder, and do not wait for one.
// The caller holds q.mu.
func (q *Queue) next() (next *job) {
	files, folders, running := !slices.ContainsFunc(q.workers.encoding, (*encoding).hasWaiting), true, 0
	for _, j := range q.jobs {
		if j.stop != nil {
			running++
			files = files && j.step != api.JobProbing
			folders = folders && !j.Folder
		}
	}
	for _, j := range q.jobs {
		may := j.Folder && folders || !j.Folder && files && running < maxRunning
		if may && j.State == api.JobQueued && j.stop == nil && !j.ending && (next == nil || j.precedes(&next.record)) {
			next = j
		}
	}
	return next
}

// wake has Run and the workers look for work. The caller holds q.mu.
func (q *Queue) wake() {
	close(q.changed)
	q.changed = make(chan struct{})
}

// hold waits until no other request changes the job of a name, and keeps it so until release.
func (q *Queue) hold(ctx context.Context, name string) (release func(), err error) {
	for {
		q.mu.Lock()
		other, held := q.held[name]
		if !held {
			own := make(chan struct{})
			q.held[name] = own
			q.mu.Unlock()
			return func() {
				q.mu.Lock()
				defer q.mu.Unlock()
				delete(q.held, name)
				close(own)
			}, nil
		}
		q.mu.Unlock()
		select {
		case <-other:
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

// Reserve keeps titles from taking a name until release, so that an asset can have it. It fails if a title has it or is
// about to.
func (q *Queue) Reserve(ctx context.Context, name string) (release func(), err error) {
	if release, err = q.hold(ctx, name); err != nil {
		return nil, err
	}
	r, found, _ := q.latest(name) // before the library is asked: a job ends after its title is there
	if _, stored := q.o.Library.Newest(name); stored || found && !r.State.Ended() {
		release()
		return nil, api.Errorf(http.StatusConflict, "film_exists", "asset %s: a video has this name, or is being made: choose another", name)
	}
	return release, nil
}

// find returns the job of a name and a copy of its record; nil: there is none.
func (q *Queue) find(name string) (*job, record) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if j := q.jobs[name]; j != nil {
		return j, j.record
	}
	return nil, record{}
}

// latest returns the record of a name's job, and whether another origin has that.
func (q *Queue) latest(name string) (r record, found, foreign bool) {
	if l, ok := q.fleet.foreign(name); ok {
		return l.Job, true, true
	}
	j, r := q.find(name)
	return r, j != nil, false
}

// List returns all jobs, oldest first.
func (q *Queue) List() (all []api.Job) {
	q.mu.Lock()
	for _, j := range q.jobs {
		all = append(all, q.withOrigin(j.status()))
	}
	q.mu.Unlock()
	all = q.fleet.withOthers(all)
	slices.SortFunc(all, func(a, b api.Job) int { return cmp.Or(a.Added.Compare(b.Added), cmp.Compare(a.Film, b.Film)) })
	return all
}

// Get returns the job of a title.
func (q *Queue) Get(name string) (api.Job, error) {
	if l, ok := q.fleet.foreign(name); ok {
		return q.fleet.status(&l), nil
	}
	if j, _ := q.find(name); j != nil {
		return q.status(j), nil
	}
	return api.Job{}, noJob(name)
}

func (q *Queue) status(j *job) api.Job {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.withOrigin(j.status())
}

func (q *Queue) withOrigin(s api.Job) api.Job {
	if q.fleet != nil {
		s.Origin = q.fleet.Name
	}
	return s
}

// count returns how many jobs are in a state.
func (q *Queue) count(state api.JobState) (n int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, j := range q.jobs {
		if j.state() == state {
			n++
		}
	}
	return n
}

func noJob(name string) error {
	return api.Errorf(http.StatusNotFound, "no_such_job", "there is no job for a video %.80q", name)
}

// Submit starts a job that waits for its upload. If the name has a job for the same source and settings, it returns
// that one, and retries it if its work was kept.
func (q *Queue) Submit(ctx context.Context, req api.JobRequest) (_ api.Job, created bool, err error) {
	if req.Size <= 0 {
		return api.Job{}, false, api.BadRequest("size: must be the bytes of the file, which cannot be empty")
	}
	j, created, err := q.submit(ctx, req, record{State: api.JobUploading})
	if err != nil {
		return api.Job{}, false, err
	}
	return q.status(j), created, nil
}

// submit is Submit for all kinds of jobs. r says where the source comes from, and may say what it replaces.
func (q *Queue) submit(ctx context.Context, req api.JobRequest, r record) (_ *job, created bool, err error) {
	if err := q.describe(&r, req); err != nil {
		return nil, false, err
	}
	if err := q.fleet.claim(ctx, r.Film, func(listed *record) bool {
		_, exists := q.o.Library.Newest(r.Film)
		return !exists || req.Replace || listed.sameAs(&r)
	}); err != nil {
		return nil, false, err
	}
	release, err := q.hold(ctx, r.Film)
	if err != nil {
		return nil, false, err
	}
	defer release()
	if err := q.claimName(ctx, &r); err != nil {
		return nil, false, err
	}
	old, was := q.find(r.Film)
	stored, exists := q.o.Library.Newest(r.Film)
	protect := func() error {
		if q.o.Protect == nil || r.State != api.JobUploading {
			return nil
		}
		return q.o.Protect(ctx, r.Film, req.Encryption)
	}
	switch same := old != nil && was.sameAs(&r); {
	case same && !was.State.Ended(), same && !req.Replace && exists && was.Version == stored.Version:
		return old, false, protect()
	case exists && !req.Replace:
		return nil, false, api.Errorf(http.StatusConflict, "film_exists",
			"%s: there is a video %s already, which lasts %s: choose another name, or replace it (--replace, or replace in the API)",
			r.File, r.Film, duration.Format(stored.Duration.Round(time.Second)))
	case same && was.Kept:
		if err := protect(); err != nil {
			return nil, false, err
		}
		return old, false, q.requeue(old, r.Replaces)
	case old != nil && !was.State.Ended() && !req.Replace && (was.File != r.File || !q.abandoned(old)): // another file may wait for its turn
		return nil, false, api.Errorf(http.StatusConflict, "job_exists", "%s: video %s is being made of another file or with other settings: replace it, or choose another name", r.File, r.Film)
	}
	if err := protect(); err != nil {
		return nil, false, err
	}
	j, err := q.create(ctx, r, old)
	return j, err == nil, err
}

// describe checks a request, and fills in r by it.
func (q *Queue) describe(r *record, req api.JobRequest) (err error) {
	if q.o.Dir == "" {
		return api.Errorf(http.StatusConflict, "no_store", "videos need a disk: name a directory in store.dir (--data DIR)")
	}
	if err := q.o.Library.CheckName(req.Film); err != nil {
		return err
	}
	if len(req.Fingerprint) > 256 || len(req.Ladder) > 512 || len(req.BurnSubtitles) > 64 {
		return api.BadRequest("fingerprint, ladder and burn_subtitles may have 256, 512 and 64 bytes")
	}
	if err := req.CheckOff(); err != nil {
		return err
	}
	r.Title = printable(req.Title, maxTitle)
	if max(len(req.Title), len(r.Title)) > maxTitle {
		return api.Invalid("title", "has more than %d bytes", maxTitle)
	}
	s := q.o.Settings()
	r.ID = req.Film + "." + strings.ToLower(rand.Text()[:10])
	r.Film, r.File, r.Size, r.Fingerprint = req.Film, printable(cmp.Or(req.File, req.Film), 255), req.Size, req.Fingerprint
	r.Added, r.Settings = time.Now(), s.of(req)
	if err := r.Settings.Check(); err != nil {
		return api.BadRequest("%s: %w", r.File, api.About("ladder", err))
	}
	if r.Size > s.MaxSize {
		return fmt.Errorf("%s: %w", r.File, tooLarge(s.MaxSize))
	}
	return nil
}

func tooLarge(limit int64) error {
	return api.Errorf(http.StatusRequestEntityTooLarge, "too_large", "it has more than the %d bytes of vod.max_size", limit)
}

// claimName notes in r which generation of its name it replaces, unless it has one. It returns an error if an asset has
// the name, or if the library cannot tell whether a title has it. The caller holds the name, and gets the title only
// afterwards: a change in between then fails the job.
func (q *Queue) claimName(ctx context.Context, r *record) error {
	if r.Replaces == nil {
		wait := libraryWait
		if q.o.Library.Loaded() {
			wait = refreshWait
		}
		ctx, cancel := context.WithTimeout(ctx, wait)
		defer cancel()
		// Another origin of the bucket may just have changed the title.
		if err := q.o.Library.Refresh(ctx); err != nil && !q.o.Library.Loaded() {
			return api.Errorf(http.StatusServiceUnavailable, "storage", "%s: list the videos: %w", r.File, err)
		}
		r.Replaces = new(q.o.Library.Generation(r.Film))
	}
	return q.o.Library.CheckName(r.Film)
}

// abandoned reports whether a job waits for an upload that no client sends.
func (q *Queue) abandoned(j *job) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return j.State == api.JobUploading && !j.receiving
}

// create makes a job, in the place of old if that is not nil. The caller holds the name.
func (q *Queue) create(ctx context.Context, r record, old *job) (*job, error) {
	if r.State == api.JobUploading {
		if err := q.o.Room.check(r.Size); err != nil {
			return nil, fmt.Errorf("%s: upload: %w", r.File, err)
		}
	}
	limit := q.o.Settings().MaxJobs
	q.mu.Lock()
	err := q.checkBound(r.File, old, limit)
	q.mu.Unlock()
	if err != nil {
		return nil, err
	}
	if old != nil {
		q.halt(old) // so that its state is final
		_, was := q.find(r.Film)
		r.displace(&was)
		q.cancel(old)
		q.forget(old)
	}
	if err = q.o.Room.FS.MkdirAll(q.dir(r.ID)); err == nil && r.sidecars != nil {
		err = q.saveSidecars(r.ID, *r.sidecars)
	}
	r.sidecars = nil
	j := &job{record: r, touched: r.Added}
	if err == nil {
		err = q.save(r)
	}
	if err == nil {
		err = q.fleet.announce(ctx, r)
	}
	if err != nil {
		q.erase(r.ID)
		return nil, fmt.Errorf("%s: begin its job: %w", r.File, err)
	}
	q.mu.Lock()
	if err = q.checkBound(r.File, nil, limit); err == nil { // others may have come meanwhile
		q.jobs[r.Film] = j
		q.wake()
	}
	q.mu.Unlock()
	if err != nil {
		q.erase(r.ID)
		return nil, err
	}
	q.o.Log.Info("video is being added", "film", r.Film, "file", r.File, "bytes", r.Size)
	return j, nil
}

// checkBound returns an error if no job can be added beside those other than except. The caller holds q.mu.
func (q *Queue) checkBound(file string, except *job, limit int) error {
	n := 0
	for _, j := range q.jobs {
		if j != except && !j.State.Ended() {
			n++
		}
	}
	if n < limit {
		return nil
	}
	err := api.Errorf(http.StatusTooManyRequests, "queue_full", "%s: %d jobs are under way: wait for one to end, or raise vod.queue", file, n)
	err.RetryAfter = time.Minute
	return err
}

// Retry has a job go on that failed for a reason other than its file. It replaces the title that it was to replace, or
// with replace the one that has the name now.
func (q *Queue) Retry(ctx context.Context, name string, replace bool) (api.Job, error) {
	return q.operate(ctx, name, func(*record) bool { return false }, func(j *job, r record) (err error) {
		switch {
		case !r.Kept:
			return api.Errorf(http.StatusConflict, "job_state", "the job of video %s is %s, and has no work to go on with: add the file again", name, r.State)
		case replace:
			r.Replaces = nil
			err = q.claimName(ctx, &r)
		case r.Overtaken:
			return api.Errorf(http.StatusConflict, "job_overtaken", "video %s was changed or removed after its job was added: replace it, or cancel the job", name)
		default:
			err = q.o.Library.CheckName(name)
		}
		if err != nil {
			return err
		}
		return q.requeue(j, r.Replaces)
	})
}

// requeue queues a job whose work was kept. The caller holds the name.
func (q *Queue) requeue(j *job, replaces *int64) error {
	limit := q.o.Settings().MaxJobs
	q.mu.Lock()
	err := q.checkBound(j.File, nil, limit)
	q.mu.Unlock()
	if err != nil {
		return err
	}
	return q.update(j, func(r *record) {
		r.State, r.Error, r.Kept, r.BadFile, r.Ended = api.JobQueued, "", false, false, time.Time{}
		r.Replaces, r.Overtaken = replaces, false
	})
}

// Cancel ends a job and removes its work. A title that it was to replace stays.
func (q *Queue) Cancel(ctx context.Context, name string) (api.Job, error) {
	return q.operate(ctx, name, func(*record) bool { return true }, func(j *job, _ record) error {
		if !q.cancel(j) {
			return api.Errorf(http.StatusConflict, "job_state", "the job of video %s has ended already: it is %s", name, q.status(j).State)
		}
		return nil
	})
}

// operate is change for an operator's request. [member.claim] describes needsNoSource.
func (q *Queue) operate(ctx context.Context, name string, needsNoSource func(*record) bool, f func(*job, record) error) (api.Job, error) {
	if err := q.fleet.claim(ctx, name, needsNoSource); err != nil {
		return api.Job{}, err
	}
	return q.change(ctx, name, f)
}

// change calls f with the job of a name, which it holds meanwhile, and returns the job as it is then.
func (q *Queue) change(ctx context.Context, name string, f func(*job, record) error) (api.Job, error) {
	release, err := q.hold(ctx, name)
	if err != nil {
		return api.Job{}, err
	}
	defer release()
	j, r := q.find(name)
	if j == nil {
		return api.Job{}, noJob(name)
	}
	err = f(j, r)
	return q.status(j), err
}

// halt stops a job for good. The caller holds the name.
func (q *Queue) halt(j *job) {
	q.mu.Lock()
	j.ending = true
	stop, stopped := j.stop, j.stopped
	q.mu.Unlock()
	if stop != nil {
		stop()
		<-stopped
	}
}

// cancel ends a job, and reports false if it has ended by itself and left no work. The caller holds the name.
func (q *Queue) cancel(j *job) bool {
	q.halt(j)
	q.mu.Lock()
	over := j.State.Ended() && !j.Kept
	q.mu.Unlock()
	if !over {
		q.end(j, func(r *record) { r.State, r.Error, r.Kept = api.JobCancelled, "", false })
	}
	return !over
}

// tidy removes work that no retry has come for, and the oldest records beyond maxEnded.
func (q *Queue) tidy(ctx context.Context, now time.Time) {
	var stale []string
	var ended []record
	q.mu.Lock()
	for name, j := range q.jobs {
		if j.stale(now) && q.held[name] == nil {
			stale = append(stale, name)
		} else if j.State.Ended() && !j.Kept && q.held[name] == nil && len(q.jobs) > maxEnded {
			ended = append(ended, j.record)
		}
	}
	q.mu.Unlock()
	for _, name := range stale {
		_, _ = q.change(ctx, name, func(j *job, r record) error { // it fails only if the job is gone
			q.mu.Lock()
			still := j.stale(now)
			q.mu.Unlock()
			if still && r.Kept {
				q.end(j, func(r *record) { r.Kept = false })
			} else if still {
				q.fail(j, fmt.Errorf("%s: upload: nothing has come for %v", r.File, keepWork), false)
			}
			return nil
		})
	}
	slices.SortFunc(ended, func(a, b record) int { return a.Ended.Compare(b.Ended) })
	for _, old := range ended[:max(0, len(ended)-maxEnded)] {
		_, _ = q.change(ctx, old.Film, func(j *job, r record) error {
			if r.ID == old.ID {
				q.forget(j)
			}
			return nil
		})
	}
}
