package jobs

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"weir/encoder/transcode"
	"weir/internal/api"
	"weir/internal/web"
	"weir/origin/film"
)

var errOvertaken = errors.New("its film was changed or removed after the job was added, so the job has published nothing")

// isBadFile reports whether err is the fault of a source, so that no retry helps.
func isBadFile(err error) bool {
	return errors.Is(err, transcode.ErrBadFile) || errors.Is(err, film.ErrBadFolder) || errors.Is(err, errBadArchive)
}

// isDiskFull reports whether err is for want of room.
func isDiskFull(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) || web.StatusOf(err) == http.StatusInsufficientStorage
}

// run takes a queued job to its end, unless ctx is done before.
func (q *Queue) run(ctx context.Context, j *job) {
	q.mu.Lock()
	r := j.record
	q.mu.Unlock()
	info, err := q.make(ctx, j, &r)
	switch {
	case err == nil:
		q.end(j, func(to *record) {
			to.State, to.Version, to.Duration, to.Speed, to.Notes = api.JobDone, info.Version, info.Duration, r.Speed, r.Notes
		})
	case ctx.Err() != nil: // it is cancelled, or goes on after a restart
	default:
		if changed := unchanged(&r); changed != nil { // that explains any error
			q.fail(j, changed, !errors.Is(changed, errChanged)) // a file that is away may return, as when its folder is mounted
		} else {
			q.fail(j, err, !isBadFile(err) && !isDiskFull(err))
		}
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	j.stop()
	close(j.stopped)
	j.stop, j.encoding = nil, nil
	q.wake()
}

// make does the steps of a job that are left, and notes in r what to report to the operator.
func (q *Queue) make(ctx context.Context, j *job, r *record) (film.Info, error) {
	if err := unchanged(r); err != nil {
		return film.Info{}, err
	}
	folder := q.source(r)
	if !r.Folder {
		plan, err := q.plan(ctx, j, r)
		if err != nil {
			return film.Info{}, err
		}
		if r.Speed, err = q.encode(ctx, j, r, plan); err != nil {
			return film.Info{}, err
		}
		folder = filepath.Join(q.dir(r.ID), "film")
		pieces := func(n int) string { return q.pieceDir(r.ID, n) }
		if r.Notes, err = q.o.Transcoder.Assemble(ctx, plan, pieces, folder, q.stepOptions(j, api.JobAssembling)); err != nil {
			return film.Info{}, err
		}
		if err := unchanged(r); err != nil {
			return film.Info{}, err
		}
	}
	info, err := q.store(ctx, j, r, folder)
	if errors.Is(err, film.ErrChanged) {
		err = errOvertaken
	}
	if err != nil {
		return info, fmt.Errorf("%s: store: %w", r.File, err)
	}
	return info, nil
}

// unchanged returns an error if a job's source is in the watched folder, and is no longer what it was.
func unchanged(r *record) error {
	if r.Watched == "" {
		return nil
	}
	s, err := NewSource(unescape(r.Watched))
	if err == nil && s.Fingerprint != r.Fingerprint {
		err = errChanged
	}
	if err != nil {
		return fmt.Errorf("%s: read: %w", r.File, err)
	}
	return nil
}

// stepOptions starts a step of a job, and returns the options by which it reports its progress.
func (q *Queue) stepOptions(j *job, step api.JobState) transcode.Options {
	progress := func(done float64) {
		q.mu.Lock()
		defer q.mu.Unlock()
		j.step, j.progress = step, done
	}
	progress(0)
	return transcode.Options{Room: q.o.Room.check, Progress: progress}
}

// plan returns the plan that the job had before a restart, or makes one.
func (q *Queue) plan(ctx context.Context, j *job, r *record) (plan *transcode.Plan, err error) {
	name := filepath.Join(q.dir(r.ID), "plan.json")
	if readJSON(name, &plan) == nil && plan != nil {
		return plan, nil
	}
	err = twice(ctx, func() error {
		plan, err = q.o.Transcoder.Plan(ctx, transcode.Source{Name: r.File, Path: q.source(r)}, r.Settings, q.stepOptions(j, api.JobProbing))
		return err
	})
	if err != nil {
		return nil, err
	}
	if err := writeJSON(q.o.Room.FS, name, plan); err != nil {
		return nil, fmt.Errorf("%s: write its plan: %w", r.File, err)
	}
	return plan, nil
}

// twice calls f again if it fails by no fault of the file or the disk. A service manager that stops weir may end
// FFmpeg before weir knows that it is stopping, and that must not fail a job.
func twice(ctx context.Context, f func() error) error {
	err := f()
	if err != nil && ctx.Err() == nil && !isBadFile(err) && !isDiskFull(err) {
		return f()
	}
	return err
}

// store hands an HLS folder, or an archive of one, to the library.
func (q *Queue) store(ctx context.Context, j *job, r *record, path string) (film.Info, error) {
	progress := q.stepOptions(j, api.JobStoring).Progress
	var folder fs.FS
	if r.Folder && r.Watched == "" {
		f, err := os.Open(path)
		if err != nil {
			return film.Info{}, err
		}
		defer f.Close()
		if folder, err = openArchive(f); err != nil {
			return film.Info{}, err
		}
	} else {
		root, err := os.OpenRoot(path) // no link leads out of it
		if err != nil {
			return film.Info{}, err
		}
		defer root.Close()
		folder = root.FS()
	}
	generation, err := q.replaces(ctx, r)
	if err != nil {
		return film.Info{}, err
	}
	return q.o.Library.AddOver(ctx, r.Film, generation, folder, func(done, total int64) { progress(float64(done) / float64(max(total, 1))) })
}

// replaces returns the generation that a job may replace. A job of an earlier release did not note one, so it may
// replace what is older than it: a generation is at least the time of its change in milliseconds.
func (q *Queue) replaces(ctx context.Context, r *record) (int64, error) {
	if r.Replaces != nil {
		return *r.Replaces, nil
	}
	err := q.o.Library.Refresh(ctx)
	return min(q.o.Library.Generation(r.Film), r.Added.UnixMilli()), err
}

// encode has all pieces encoded that are not there yet, and returns at what multiple of real time.
func (q *Queue) encode(ctx context.Context, j *job, r *record, plan *transcode.Plan) (speed float64, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	e := newEncoding(ctx, r, q.source(r), plan, func(n int) bool { return q.o.Transcoder.CheckPiece(plan, n, q.pieceDir(r.ID, n)) == nil })
	if e.left < len(plan.Pieces) {
		q.o.Log.Info("film's job goes on where it was", "film", r.Film, "pieces_done", len(plan.Pieces)-e.left, "pieces_all", len(plan.Pieces))
	}
	if e.left == 0 {
		return 0, nil
	}
	// It is only an estimate, so the job goes on. But an operator can make room before hours of encoding are lost.
	if err := q.o.Room.check(int64(float64(plan.Bytes) * (1 - e.before))); err != nil {
		e.notes = append(slices.Clone(e.notes), "the film may not fit: "+err.Error())
		q.o.Log.Warn("film may not fit on the disk", "film", r.Film, "error", err)
	}
	q.mu.Lock()
	j.step, j.encoding = api.JobEncoding, e
	q.encoding = append(q.encoding, e)
	q.wake()
	q.mu.Unlock()

	select {
	case err = <-e.result:
	case <-ctx.Done():
		err = context.Cause(ctx)
	}

	q.mu.Lock()
	q.encoding = slices.DeleteFunc(q.encoding, func(o *encoding) bool { return o == e })
	for id, l := range q.leases {
		if l.encoding == e {
			delete(q.leases, id)
		}
	}
	var s api.Job
	e.describe(&s)
	q.mu.Unlock()
	cancel()
	e.writing.Wait()
	return s.Speed, err
}
