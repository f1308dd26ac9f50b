package jobs

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"time"

	"weir/internal/protocol/api"
	"weir/internal/storage/disk"
)

const (
	uploadChunk = 256 << 10
	// An upload is made durable after so many bytes or so long. A crash loses what came since.
	syncBytes = 64 << 20
	syncEvery = 2 * time.Second
)

// Add starts a job and reads its whole source. req.Size may be 0: not known.
func (q *Queue) Add(ctx context.Context, req api.JobRequest, source io.Reader) (api.Job, error) {
	j, _, err := q.submit(ctx, req, record{State: api.JobUploading, Once: true})
	if err != nil {
		return api.Job{}, err
	}
	return q.Upload(ctx, req.Film, q.status(j).ID, 0, source)
}

// Upload appends to the source of a job, from the offset that it has received. What arrives before an interruption
// stays. The last byte queues the job.
func (q *Queue) Upload(ctx context.Context, name, id string, offset int64, body io.Reader) (api.Job, error) {
	u := &upload{q: q, ctx: context.WithoutCancel(ctx), written: offset}
	awaited := func(r *record) bool { return r.ID == id && r.State == api.JobUploading }
	if _, err := q.operate(ctx, name, awaited, func(j *job, r record) error { return u.begin(j, r, id) }); err != nil {
		return api.Job{}, err
	}
	err := u.receive(body)
	if cut, interrupted := errors.AsType[interruption](err); err == nil || interrupted {
		if synced := u.sync(err == nil && (u.written == u.r.Size || u.r.Once)); synced != nil {
			err = synced
		} else if interrupted {
			err = api.BadRequest("it was interrupted after %d bytes: %w", u.written, cut)
		}
	}
	if u.file != nil {
		_ = u.file.Close() // what counts is synced
	}
	if err != nil {
		_, interrupted := errors.AsType[interruption](err)
		err = fmt.Errorf("%s: upload: %w", u.r.File, err)
		if !interrupted || u.r.Once {
			_ = u.whileWanted(func() error { q.fail(u.j, err, false); return nil }) // else it has ended otherwise
		}
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	u.j.receiving, u.j.touched = false, time.Now()
	return q.withOrigin(u.j.status()), err
}

// An upload is one request that appends to a source.
type upload struct {
	q       *Queue
	ctx     context.Context
	j       *job
	r       record // as it was at the beginning
	file    disk.File
	written int64 // size of the file
}

// An interruption is an error of the sender or the network.
type interruption struct{ error }

var errNotWanted = api.Errorf(http.StatusConflict, "job_state", "its job was cancelled")

// begin takes a job for this upload alone.
func (u *upload) begin(j *job, r record, id string) error {
	u.q.mu.Lock()
	defer u.q.mu.Unlock()
	switch {
	case r.ID != id:
		return api.Errorf(http.StatusConflict, "job_state", "the job of video %s has the id %s, not %.80q", r.Film, r.ID, id)
	case r.State != api.JobUploading:
		return api.Errorf(http.StatusConflict, "job_state", "the job of video %s is %s, and takes no upload", r.Film, j.state())
	case j.receiving:
		return api.Errorf(http.StatusConflict, "upload_busy", "%s: another upload of it is under way", r.File)
	case u.written != r.Received:
		return api.Errorf(http.StatusConflict, "upload_offset", "%s: the upload goes on at offset %d, not %d", r.File, r.Received, u.written)
	}
	u.j, u.r, j.receiving, j.arrived = j, r, true, u.written
	return nil
}

// open opens the source, without what a crash has left behind its durable bytes.
func (u *upload) open() (err error) {
	fsys, name := u.q.o.Room.FS, u.q.source(&u.r)
	if u.file, err = fsys.Append(name); errors.Is(err, fs.ErrNotExist) {
		if u.file, err = fsys.Create(name); err == nil {
			err = fsys.SyncDir(u.q.dir(u.r.ID))
		}
	}
	if err != nil {
		return err
	}
	if size, err := u.file.Size(); err != nil {
		return err
	} else if size < u.written {
		return fmt.Errorf("%s has lost bytes: add the file again", name)
	}
	return u.file.Truncate(u.written)
}

// receive writes body to its end.
func (u *upload) receive(body io.Reader) error {
	if err := u.whileWanted(u.open); err != nil {
		return err
	}
	limit, beyond := u.r.Size, api.BadRequest("it has more than the %d bytes that were announced", u.r.Size)
	if limit == 0 {
		limit = u.q.o.Settings().MaxSize
		beyond = tooLarge(limit)
	}
	buf := make([]byte, uploadChunk)
	for synced, when := u.written, time.Now(); ; {
		n, readErr := body.Read(buf)
		if u.written+int64(n) > limit {
			return beyond
		}
		if err := u.write(buf[:n]); err != nil {
			return err
		}
		switch {
		case readErr == io.EOF && u.written == 0 && u.r.Once:
			return api.BadRequest("the file is empty")
		case readErr == io.EOF, readErr != nil && u.written == u.r.Size && u.written > 0:
			return nil
		case readErr != nil:
			return interruption{readErr}
		case u.written < limit && (u.written-synced >= syncBytes || time.Since(when) >= syncEvery): // all bytes are recorded only with the state queued
			if err := u.sync(false); err != nil {
				return err
			}
			synced, when = u.written, time.Now()
		}
	}
}

func (u *upload) write(p []byte) error {
	if err := u.q.o.Room.check(int64(len(p))); err != nil {
		return err
	}
	if _, err := u.file.Write(p); err != nil {
		return err
	}
	u.written += int64(len(p))
	u.q.mu.Lock()
	defer u.q.mu.Unlock()
	u.j.arrived = u.written
	if u.j.State != api.JobUploading {
		return errNotWanted
	}
	return nil
}

// sync records what has arrived, and queues the job if that is all.
func (u *upload) sync(complete bool) error {
	if err := u.file.Sync(); err != nil {
		return err
	}
	return u.whileWanted(func() error {
		return u.q.update(u.j, func(r *record) {
			r.Received = u.written
			if complete {
				r.State, r.Size, r.Folder = api.JobQueued, u.written, isArchive(u.file)
			}
		})
	})
}

// whileWanted calls f while it holds the job's name, unless the job has been cancelled.
func (u *upload) whileWanted(f func() error) error {
	release, err := u.q.hold(u.ctx, u.r.Film)
	if err != nil {
		return err
	}
	defer release()
	if j, r := u.q.find(u.r.Film); j != u.j || r.State != api.JobUploading {
		return errNotWanted
	}
	return f()
}
