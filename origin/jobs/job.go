package jobs

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"weir/encoder/transcode"
	"weir/internal/protocol/api"
	"weir/internal/storage/disk"
)

// A record is what survives a restart of a job. Their directories say which pieces are encoded.
type record struct {
	ID          string             `json:"id"`
	Film        string             `json:"film"`
	File        string             `json:"file"`
	Title       string             `json:"title,omitempty"` // replaces that of the source
	Size        int64              `json:"size"`
	Fingerprint string             `json:"fingerprint,omitempty"`
	Settings    transcode.Settings `json:"settings"`
	Watched     string             `json:"watched,omitempty"` // the escaped path of a source that is read where it lies
	Key         string             `json:"key,omitempty"`     // of a watched source: its provenance's
	Library     string             `json:"library,omitempty"` // the escaped folder that a watched source must lie in; "": it may be a link to any file
	Arrived     time.Time          `json:"arrived,omitzero"`  // when its file came into the library; zero: before the origin started
	Folder      bool               `json:"folder,omitempty"`  // the source is ready-made HLS
	Once        bool               `json:"once,omitempty"`    // its upload is one request, which cannot be resumed
	Taken       bool               `json:"taken,omitempty"`   // it was taken over, and its source comes from the bucket
	Moves       int                `json:"moves,omitempty"`   // how often it was taken over
	Added       time.Time          `json:"added"`
	// Replaces is the library's generation of the name that the job may change; nil: an earlier release made the job.
	Replaces *int64 `json:"replaces,omitempty"`

	State    api.JobState `json:"state"`    // uploading, queued, or how it ended
	Received int64        `json:"received"` // bytes of the upload that are durable

	Ended     time.Time     `json:"ended,omitzero"`
	Error     string        `json:"error,omitempty"`
	BadFile   bool          `json:"bad_file,omitempty"`  // it failed, and would fail again
	Kept      bool          `json:"kept,omitempty"`      // it failed, and its work is still there
	Overtaken bool          `json:"overtaken,omitempty"` // it failed because the title had changed
	Version   string        `json:"version,omitempty"`   // of the title that it made
	Duration  time.Duration `json:"duration,omitempty"`
	Speed     float64       `json:"speed,omitempty"`
	Notes     []string      `json:"notes,omitempty"`
	LeftOut   []string      `json:"left_out,omitempty"`  // notes about its sidecars
	Displaced []string      `json:"displaced,omitempty"` // notes about other files whose jobs had its name, and made no title

	Confined bool `json:"confined,omitempty"` // Watched may be no link that leads out of its folder

	sidecars *sidecars // only until the job is created
}

// sameAs reports whether a later job o requests the same of the same source.
func (r *record) sameAs(o *record) bool {
	return r.Fingerprint != "" && r.Fingerprint == o.Fingerprint && r.Size == o.Size && r.Watched == o.Watched && o.Settings.Continues(r.Settings)
}

// displace notes in r what is lost with the record of the job that has had its name.
func (r *record) displace(old *record) {
	const maxNotes = 5
	if old.State == api.JobDone || old.State == api.JobCancelled {
		return
	}
	r.Displaced = old.Displaced
	if old.File != r.File {
		what := "was cancelled for this one"
		if old.State == api.JobFailed {
			what = "had failed"
		}
		latest := old.Displaced[max(0, len(old.Displaced)-maxNotes+1):]
		r.Displaced = append(slices.Clone(latest), fmt.Sprintf("%s has made no video: its job had the same name, and %s", old.File, what))
	}
}

// precedes reports whether a job starts before another. A library may have weeks of work, so all other jobs go first,
// and then its newest files.
func (r *record) precedes(o *record) bool {
	if (r.Library == "") != (o.Library == "") {
		return r.Library == ""
	}
	return r.Arrived.After(o.Arrived) || r.Arrived.Equal(o.Arrived) && r.Added.Before(o.Added)
}

// A job makes one title. Queue.mu guards it. While it runs only its goroutine changes the record, else only who holds
// its name.
type job struct {
	record

	receiving bool      // an upload is under way
	arrived   int64     // bytes of it, durable or not
	touched   time.Time // when an upload last ended
	ending    bool      // it is being cancelled, and must not start

	stop     context.CancelFunc // nil: it does not run
	stopped  chan struct{}      // closed when its goroutine has ended
	step     api.JobState
	progress float64   // of the step, unless that is encoding
	encoding *encoding // nil until it has a plan
}

// begin marks a job as running, and returns the context that it runs in.
func (j *job) begin(ctx context.Context) context.Context {
	ctx, j.stop = context.WithCancel(ctx)
	j.stopped, j.step, j.progress, j.encoding = make(chan struct{}), api.JobProbing, 0, nil
	if j.Folder {
		j.step = api.JobStoring
	}
	return ctx
}

func (j *job) state() api.JobState {
	if j.stop != nil && !j.State.Ended() {
		return j.step
	}
	return j.State
}

// stale reports whether the job has work on disk that no retry has come for.
func (j *job) stale(now time.Time) bool {
	return j.Kept && now.Sub(j.Ended) > keepWork || j.State == api.JobUploading && !j.receiving && now.Sub(j.touched) > keepWork
}

func (j *job) status() api.Job {
	s := api.Job{Film: j.Film, ID: j.ID, File: j.File, Fingerprint: j.Fingerprint, Path: api.FilmPath(j.Film), State: j.state(), Size: j.Size, Received: j.Received,
		Duration: api.Seconds(j.Duration), Speed: j.Speed, Notes: slices.Concat(j.Displaced, j.Notes, j.LeftOut), Error: j.Error, Kept: j.Kept, Overtaken: j.Overtaken, Added: j.Added, Ended: j.Ended}
	switch s.State {
	case api.JobUploading:
		if j.Size > 0 {
			s.Progress = float64(max(j.arrived, j.Received)) / float64(j.Size)
		}
	case api.JobProbing, api.JobAssembling, api.JobStoring:
		s.Progress = j.progress
	case api.JobEncoding:
		j.encoding.describe(&s)
	case api.JobDone:
		s.Progress = 1
	}
	return s
}

const recordSuffix = ".json"

func (q *Queue) dir(id string) string { return filepath.Join(q.o.Dir, id) }

// source returns the path of a job's source.
func (q *Queue) source(r *record) string {
	if r.Watched != "" {
		return unescape(r.Watched)
	}
	return filepath.Join(q.dir(r.ID), "source")
}

func (q *Queue) save(r record) error { return stateFile[record](q, r.ID+recordSuffix).Save(r) }

// update changes a job's record, on disk first.
func (q *Queue) update(j *job, change func(*record)) error {
	q.mu.Lock()
	r := j.record
	q.mu.Unlock()
	change(&r)
	if err := q.save(r); err != nil {
		return fmt.Errorf("%s: write its job: %w", r.File, err)
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	j.record = r
	q.wake()
	return nil
}

// fail ends a job with an error. keep says that its work stays for a retry.
func (q *Queue) fail(j *job, err error, keep bool) {
	q.end(j, func(r *record) {
		r.State, r.Error, r.BadFile, r.Kept = api.JobFailed, printable(err.Error(), 2000), isBadFile(err), keep
		r.Overtaken = errors.Is(err, errOvertaken)
	})
}

// end records how a job has ended, and removes its work. The job is seen to have ended only after both.
func (q *Queue) end(j *job, change func(*record)) {
	q.mu.Lock()
	r := j.record
	q.mu.Unlock()
	was := r.State
	change(&r)
	if r.State != was {
		r.Ended = time.Now()
	}
	err := q.save(r)
	if !r.Kept {
		q.remove(q.dir(r.ID))
		if err != nil { // a full disk has room now
			err = q.save(r)
		}
	}
	if err != nil {
		q.o.Log.Error("the end of a video's job cannot be written: it is tried again after a restart", "film", r.Film, "error", err)
	}
	if r.State != was {
		q.report(&r)
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	j.record = r
	q.wake()
}

// report counts and logs a job that has ended.
func (q *Queue) report(r *record) {
	q.metrics.ended.WithLabelValues(string(r.State)).Inc()
	switch r.State {
	case api.JobDone:
		for _, note := range r.Notes {
			q.o.Log.Info("video differs from what was requested", "film", r.Film, "value", note)
		}
		q.o.Log.Info("video is ready", "film", r.Film, "file", r.File, "duration", r.Duration.Round(time.Second), "took", r.Ended.Sub(r.Added).Round(time.Second))
	case api.JobFailed:
		if _, err := os.Stat(q.source(r)); isOfLibrary(r.Key) && err != nil { // the library says once that its folder is away
			q.o.Log.Debug("video cannot be added", "film", r.Film, "error", r.Error)
			return
		}
		q.o.Log.Error("video cannot be added", "film", r.Film, "error", r.Error)
	default:
		q.o.Log.Info("video's job is cancelled", "film", r.Film, "file", r.File)
	}
}

// forget removes a job that has ended. The caller holds its name.
func (q *Queue) forget(j *job) {
	q.mu.Lock()
	id := j.ID
	delete(q.jobs, j.Film)
	q.mu.Unlock()
	q.erase(id)
}

func (q *Queue) erase(id string) {
	q.remove(q.dir(id) + recordSuffix)
	q.remove(q.dir(id))
}

func (q *Queue) remove(path string) {
	if err := os.RemoveAll(path); err != nil {
		q.o.Log.Warn("work on a video cannot be removed: it is tried again after a restart", "error", err)
	}
}

// load reads the records, and removes what a crash has left behind.
func (q *Queue) load() error {
	entries, err := os.ReadDir(q.o.Dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return fmt.Errorf("store.dir: read the jobs: %w", err)
	}
	needed := map[string]bool{ledgerFiles[watchFolder]: true, ledgerFiles[libraryFolder]: true}
	for _, e := range entries {
		id, ok := strings.CutSuffix(e.Name(), recordSuffix)
		if !ok {
			continue
		}
		var r record
		_, err := stateFile[record](q, e.Name()).Load(&r)
		if err == nil && (r.ID != id || !strings.HasPrefix(id, r.Film+".")) {
			err = errors.New("it is the record of another job")
		}
		if err != nil {
			q.o.Log.Error("a video's job cannot be read, and is left as it is: remove it, and add the video again", "file", q.dir(e.Name()), "error", err)
			needed[id], needed[e.Name()] = true, true
		} else if other := q.jobs[r.Film]; other == nil || other.Added.Before(r.Added) {
			q.jobs[r.Film] = &job{record: r, touched: time.Now()}
		}
	}
	for _, j := range q.jobs {
		if j.State == api.JobUploading && j.Once {
			q.fail(j, fmt.Errorf("%s: upload: the origin was stopped", j.File), false)
		}
		needed[j.ID+recordSuffix], needed[j.ID] = true, !j.State.Ended() || j.Kept
	}
	for _, e := range entries {
		if !needed[e.Name()] {
			q.remove(q.dir(e.Name()))
		}
	}
	return nil
}

// stateFile returns the file at a path within the queue's directory.
func stateFile[T any](q *Queue, path ...string) *disk.StateFile[T] {
	return &disk.StateFile[T]{FS: q.o.Room.FS, Name: q.dir(filepath.Join(path...))}
}
