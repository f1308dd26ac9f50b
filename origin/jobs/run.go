package jobs

import (
	"cmp"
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
	"weir/internal/protocol/api"
	"weir/internal/transport/web"
	"weir/origin/film"
	"weir/origin/jobs/internal/tree"
)

var errOvertaken = errors.New("its video was changed or removed after the job was added, so the job has published nothing")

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
	info, err := attempt{q, j, &r}.make(ctx)
	switch {
	case err == nil:
		q.end(j, func(to *record) {
			to.State, to.Version, to.Duration, to.Speed, to.Notes = api.JobDone, info.Version, info.Duration, r.Speed, r.Notes
			to.LeftOut = r.LeftOut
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

// An attempt is one run of a job.
type attempt struct {
	q *Queue
	j *job
	r *record // a copy of the job's
}

// make does the steps of a job that are left, and notes in its record what to report to the operator.
func (a attempt) make(ctx context.Context) (film.Info, error) {
	if err := unchanged(a.r); err != nil {
		return film.Info{}, err
	}
	if a.r.Taken && a.q.fleet != nil {
		if err := a.q.fleet.fetchSource(ctx, a.r); err != nil {
			return film.Info{}, fmt.Errorf("%s: fetch it from the bucket: %w", a.r.File, err)
		}
	}
	folder := a.q.source(a.r)
	if !a.r.Folder {
		plan, err := a.plan(ctx)
		if err != nil {
			return film.Info{}, err
		}
		if a.r.Speed, err = a.encode(ctx, plan); err != nil {
			return film.Info{}, err
		}
		folder = filepath.Join(a.q.dir(a.r.ID), "film")
		pieces := func(n int) string { return a.q.pieceDir(a.r.ID, n) }
		if a.r.Notes, err = a.q.o.Transcoder.Assemble(ctx, plan, pieces, folder, a.stepOptions(api.JobAssembling)); err != nil {
			return film.Info{}, err
		}
		if err := unchanged(a.r); err != nil {
			return film.Info{}, err
		}
	}
	var info film.Info
	a.stepOptions(api.JobStoring) // also while it waits for the database
	err := a.q.fleet.asOwner(ctx, a.r, func() (err error) {
		info, err = a.store(ctx, folder)
		return err
	})
	if errors.Is(err, film.ErrChanged) {
		err = errOvertaken
	}
	if err != nil {
		return info, fmt.Errorf("%s: store: %w", a.r.File, err)
	}
	return info, nil
}

// unchanged returns an error if a job's source is in a drop folder or a library, and is no longer what it was.
func unchanged(r *record) error {
	if r.Watched == "" {
		return nil
	}
	s, err := NewSource(unescape(r.Watched))
	if err == nil && s.Fingerprint != r.Fingerprint {
		err = errChanged
	} else if err == nil && (r.Library != "" || r.Confined) {
		err = tree.Confine(cmp.Or(unescape(r.Library), filepath.Dir(unescape(r.Watched))), unescape(r.Watched))
	}
	if err != nil {
		return fmt.Errorf("%s: read: %w", r.File, err)
	}
	return nil
}

// stepOptions starts a step of a job, and returns the options by which it reports its progress.
func (a attempt) stepOptions(step api.JobState) transcode.Options {
	progress := func(done float64) {
		a.q.mu.Lock()
		defer a.q.mu.Unlock()
		a.j.step, a.j.progress = step, done
	}
	progress(0)
	return transcode.Options{Room: a.q.o.Room.check, Progress: progress}
}

// plan returns the plan that the job had before a restart, or makes one.
func (a attempt) plan(ctx context.Context) (plan *transcode.Plan, err error) {
	file := stateFile[*transcode.Plan](a.q, a.r.ID, "plan.json")
	if _, err := file.Load(&plan); err == nil && plan != nil {
		return plan, nil
	}
	err = twice(ctx, func() error {
		plan, err = a.q.o.Transcoder.Plan(ctx, transcode.Source{Name: a.r.File, Path: a.q.source(a.r)}, a.r.Settings, a.stepOptions(api.JobProbing))
		return err
	})
	if err != nil {
		return nil, err
	}
	plan.Title = cmp.Or(a.r.Title, plan.Title)
	if err := file.Save(plan); err != nil {
		return nil, fmt.Errorf("%s: write its plan: %w", a.r.File, err)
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
func (a attempt) store(ctx context.Context, path string) (film.Info, error) {
	progress := a.stepOptions(api.JobStoring).Progress
	var folder fs.FS
	if a.r.Folder && a.r.Watched == "" {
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
	generation, err := a.replaces(ctx)
	if err != nil {
		return film.Info{}, err
	}
	beside, err := a.q.sidecarsOf(a.r)
	if err != nil {
		return film.Info{}, err
	}
	info, notes, err := a.q.o.Library.AddWith(ctx, a.r.Film, generation, folder, beside.Sidecars, func(done, total int64) { progress(float64(done) / float64(max(total, 1))) })
	a.r.LeftOut = slices.Concat(beside.Notes, notes)
	return info, err
}

// replaces returns the generation that a job may replace. A job of an earlier release did not note one, so it may
// replace what is older than it: a generation is at least the time of its change in milliseconds.
func (a attempt) replaces(ctx context.Context) (int64, error) {
	if a.r.Replaces != nil {
		return *a.r.Replaces, nil
	}
	err := a.q.o.Library.Refresh(ctx)
	return min(a.q.o.Library.Generation(a.r.Film), a.r.Added.UnixMilli()), err
}

// encode has all pieces encoded that are not there yet, and returns at what multiple of real time.
func (a attempt) encode(ctx context.Context, plan *transcode.Plan) (speed float64, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	e := newEncoding(ctx, a.r, a.q.source(a.r), plan, func(n int) bool { return a.q.o.Transcoder.CheckPiece(plan, n, a.q.pieceDir(a.r.ID, n)) == nil })
	if e.left < len(plan.Pieces) {
		a.q.o.Log.Info("a video's job goes on where it was", "film", a.r.Film, "pieces_done", len(plan.Pieces)-e.left, "pieces_all", len(plan.Pieces))
	}
	if e.left == 0 {
		return 0, nil
	}
	// It is only an estimate, so the job goes on. But an operator can make room before hours of encoding are lost.
	if err := a.q.o.Room.check(int64(float64(plan.Bytes) * (1 - e.before))); err != nil {
		e.notes = append(slices.Clone(e.notes), "the video may not fit: "+err.Error())
		a.q.o.Log.Warn("video may not fit on the disk", "film", a.r.Film, "error", err)
	}
	a.q.mu.Lock()
	a.j.step, a.j.encoding = api.JobEncoding, e
	a.q.workers.encoding = append(a.q.workers.encoding, e)
	a.q.wake()
	a.q.mu.Unlock()

	select {
	case err = <-e.result:
	case <-ctx.Done():
		err = context.Cause(ctx)
	}

	a.q.mu.Lock()
	a.q.workers.encoding = slices.DeleteFunc(a.q.workers.encoding, func(o *encoding) bool { return o == e })
	for id, l := range a.q.workers.leases {
		if l.encoding == e {
			delete(a.q.workers.leases, id)
		}
	}
	var s api.Job
	e.describe(&s)
	a.q.mu.Unlock()
	cancel()
	e.writing.Wait()
	return s.Speed, err
}
