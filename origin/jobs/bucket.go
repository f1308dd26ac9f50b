package jobs

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/protocol/api"
	"weir/internal/storage/blob"
)

// SourcesPrefix is where a fleet's bucket has the source of each job, for the origin that takes it over.
const SourcesPrefix = "job-sources/"

const sweepSourcesEvery = time.Hour

func (m *member) sourceKey(id string) string { return SourcesPrefix + m.Database.ID() + "/" + id }

// keepSources copies the sources of this origin's jobs into the bucket, and deletes those that no job needs, until ctx
// is done.
func (m *member) keepSources(ctx context.Context) {
	var swept time.Time
	needed := map[string]bool{} // the IDs of this origin's jobs that may have a source there
	for pause := time.Second; backoff.Sleep(ctx, pause); {
		if m.isCutOff() {
			continue
		}
		var err error
		was := needed
		needed = map[string]bool{}
		for _, l := range m.where(func(l *listing) bool { return l.Origin == m.Name && l.Job.hasWork() }) {
			needed[l.Job.ID] = true
			delete(was, l.Job.ID)
			if !l.Stored && l.Job.State == api.JobQueued && !isOfLibrary(l.Job.Key) { // a library is not copied
				err = errors.Join(err, m.storeSource(ctx, &l.Job))
			}
		}
		if len(was) > 0 || time.Since(swept) > sweepSourcesEvery {
			failed := m.sweepSources(ctx)
			swept, err = time.Now(), errors.Join(err, failed)
			if failed != nil {
				swept = time.Time{}
			}
		}
		if err == nil {
			pause = time.Second
		} else {
			pause = backoff.Next(pause, time.Second, time.Minute)
			if ctx.Err() == nil {
				m.faults.Any("sources").Warn(m.q.o.Log, "the files of jobs cannot be kept in the bucket (store.s3) for other origins to take over, retrying", "error", err)
			}
		}
	}
}

// storeSource copies the source of a job, and lists that. It gives up when the job ends.
func (m *member) storeSource(ctx context.Context, r *record) error {
	over := func() bool { j, now := m.q.find(r.Film); return j == nil || now.ID != r.ID || !now.hasWork() }
	src, err := NewSource(m.q.source(r))
	if err == nil && r.Watched != "" && src.Fingerprint != r.Fingerprint {
		err = errChanged
	}
	if err == nil {
		body, to := io.Pipe()
		var sending sync.WaitGroup
		sending.Go(func() { to.CloseWithError(src.Send(until{to, over}, 0)) })
		err = m.Bucket.Put(blob.Patient(ctx), m.sourceKey(r.ID), body, src.Size)
		_ = body.Close()
		sending.Wait()
	}
	if text, missing := os.ReadFile(filepath.Join(m.q.dir(r.ID), sidecarsFile)); err == nil && missing == nil {
		err = m.Bucket.Put(blob.Patient(ctx), m.sourceKey(r.ID)+"."+sidecarsFile, bytes.NewReader(text), int64(len(text)))
	} else if err == nil && !errors.Is(missing, fs.ErrNotExist) {
		err = missing
	}
	release, held := m.q.hold(ctx, r.Film)
	if held != nil {
		return held
	}
	defer release()
	switch l := m.get(r.Film); {
	case over() || l.Origin != m.Name || l.Job.ID != r.ID:
		return nil
	case err != nil:
		return fmt.Errorf("%s: %w", r.File, err)
	default:
		return m.write(ctx, l, &l.Job, true)
	}
}

// until is a writer that fails once a job is over.
type until struct {
	io.Writer
	over func() bool
}

// Write implements [io.Writer].
func (u until) Write(p []byte) (int, error) {
	if u.over() {
		return 0, errNotWanted
	}
	return u.Writer.Write(p)
}

// sweepSources deletes the sources that no listed job needs. A job is listed before its source is stored, so the
// listings are read after the bucket.
func (m *member) sweepSources(ctx context.Context) error {
	unused, prefix := map[string]bool{}, m.sourceKey("")
	for object, err := range m.Bucket.List(ctx, prefix, "") {
		if err != nil {
			return err
		}
		unused[strings.TrimPrefix(object.Key, prefix)] = true
	}
	if err := errors.Join(m.Database.Sync(ctx), m.feed.Sync(ctx)); err != nil {
		return err
	}
	for _, l := range m.where(func(l *listing) bool { return l.Job.hasWork() }) {
		delete(unused, l.Job.ID)
		delete(unused, l.Job.ID+"."+sidecarsFile)
	}
	for id := range unused {
		if err := m.Bucket.Delete(ctx, prefix+id); err != nil {
			return err
		}
	}
	return nil
}

// fetchSource copies the source of a job that was taken over from the bucket, unless it is here.
func (m *member) fetchSource(ctx context.Context, r *record) error {
	name := m.q.source(r)
	if info, err := os.Stat(name); err == nil && info.Size() == r.Size {
		return nil
	}
	if m.Bucket == nil {
		return errors.New("this origin has no store.s3")
	}
	err := m.fetch(ctx, m.sourceKey(r.ID)+"."+sidecarsFile, filepath.Join(m.q.dir(r.ID), sidecarsFile))
	if err != nil && !errors.Is(err, blob.ErrNotFound) {
		return err
	}
	return m.fetch(ctx, m.sourceKey(r.ID), name)
}

// fetch copies an object of the bucket into a file, whole or not at all.
func (m *member) fetch(ctx context.Context, key, name string) error {
	room := m.q.o.Room
	from, err := m.Bucket.Get(blob.Patient(ctx), key, 0, -1)
	if err != nil {
		return err
	}
	defer from.Close()
	part := name + ".part"
	if err := os.RemoveAll(part); err != nil {
		return err
	}
	if err := room.writeFile(part, from); err != nil {
		return err
	}
	return room.FS.Rename(part, name)
}
