package snapshots

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"weir/internal/storage/blob"
	"weir/internal/storage/disk"
	"weir/internal/storage/records"
)

// checkRoomEvery is after how many bytes a writer looks at the free room again.
const checkRoomEvery = 1 << 20

// A scratch is a directory for the files of one task.
//
// A disk that the DVR fills has little more room than store.keep_free, and would never get a snapshot if that were the
// limit. So a task may use half of it. The origin then deletes old DVR to make up for what stays.
type scratch struct {
	ctx      context.Context // of the task
	fs       disk.FS
	dir      string
	keepFree int64
	profiles *records.TableFile // nil: it was not used
}

func (k *Keeper) scratchDir(task string) string { return filepath.Join(k.dir, "."+task) }

// newScratch empties the directory of a task, of which a crash may have left files. The caller has the task's turn.
func (k *Keeper) newScratch(ctx context.Context, task string) (*scratch, error) {
	s := &scratch{ctx: ctx, fs: k.o.FS, dir: k.scratchDir(task), keepFree: int64(k.o.Config().Store.KeepFree)}
	return s, s.named(cmp.Or(os.RemoveAll(s.dir), os.MkdirAll(s.dir, 0o700)))
}

func (s *scratch) remove() (err error) {
	if s.profiles != nil {
		err = s.profiles.Close()
	}
	return errors.Join(err, os.RemoveAll(s.dir))
}

// table returns the table in the directory's file of profiles.
func (s *scratch) table() *records.TableFile {
	s.profiles = records.NewTableFile(filepath.Join(s.dir, records.ProfilesFile))
	return s.profiles
}

// named says where a write has failed.
func (s *scratch) named(err error) error {
	switch {
	case isFull(err):
		return fmt.Errorf("%w in %s beside store.keep_free: make room on that disk", blob.ErrNoSpace, filepath.Dir(s.dir))
	case err != nil:
		return fmt.Errorf("%s: %w", filepath.Dir(s.dir), steady(err))
	}
	return nil
}

// checkRoom returns an error if fewer bytes are free.
func (s *scratch) checkRoom(least int64) error {
	free, err := s.fs.Free(s.dir)
	if err == nil && free < least {
		err = blob.ErrNoSpace
	}
	return s.named(err)
}

// write makes a durable, private file, and returns its path.
func (s *scratch) write(name string, fill func(io.Writer) error) (string, error) {
	return s.create(name, fill, (*os.File).Sync)
}

// writeFleeting is write for a file that ends with the task, which therefore does not wait for the disk.
func (s *scratch) writeFleeting(name string, fill func(io.Writer) error) (string, error) {
	return s.create(name, fill, func(*os.File) error { return nil })
}

func (s *scratch) create(name string, fill func(io.Writer) error, finish func(*os.File) error) (string, error) {
	path := filepath.Join(s.dir, name)
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return "", s.named(err)
	}
	out := &roomyWriter{s: s, file: f}
	buffered := bufio.NewWriterSize(out, 256<<10)
	if err = fill(buffered); err == nil {
		err = cmp.Or(buffered.Flush(), s.named(finish(f)))
	}
	return path, cmp.Or(out.failed, err, s.named(f.Close())) // bolt passes on only the text of an error
}

// A roomyWriter fails when its task ends, or the disk is getting full.
type roomyWriter struct {
	s         *scratch
	file      *os.File
	unchecked int
	failed    error
}

func (w *roomyWriter) Write(p []byte) (n int, err error) {
	w.unchecked += len(p)
	if w.unchecked >= checkRoomEvery {
		w.unchecked = 0
		w.failed = cmp.Or(w.failed, context.Cause(w.s.ctx), w.s.checkRoom(w.s.keepFree/2))
	}
	if w.failed == nil {
		n, err = w.file.Write(p)
		w.failed = w.s.named(err)
	}
	return n, w.failed
}

// A roomyTable fails when the disk is getting full.
type roomyTable struct {
	records.Table
	s *scratch
}

// Update implements [records.Table].
func (t roomyTable) Update(ctx context.Context, keys []string, change func([][]byte)) error {
	if err := t.s.checkRoom(t.s.keepFree / 2); err != nil {
		return err
	}
	return t.Table.Update(ctx, keys, change)
}

func syncDir(dir string) error {
	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}
