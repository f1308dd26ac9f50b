package census

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"time"

	"weir/edge/history"
	"weir/internal/base/loop"
	"weir/internal/storage/disk"
)

// HistoryDir is the directory below [Options.Dir] that has the history.
const HistoryDir = "history"

const (
	// keepFree is what the history leaves free of its disk. It is less than a DVR leaves, so that a full DVR does not end
	// the history.
	keepFree = 256 << 20
	// tidyTime is for how long the history may keep the disk's goroutine from the totals.
	tidyTime = step
	// reencryptTime is likewise, for work that goes on at once when nothing else waits.
	reencryptTime = time.Second

	maxReaders = 16      // of the history's files at once
	maxFetched = 1 << 20 // bytes of pages, after which a response takes no more
)

var errSlowDisk = errors.New("the disk with the history does not respond: check viewers.dir")

func newShelf(o *Options) *history.Shelf {
	shelf := history.Options{FS: o.FS, Size: o.HistoryMax, KeepFree: keepFree, Secrets: o.Secrets, KeysDir: o.KeysDir}
	if o.Dir != "" {
		shelf.Dir = filepath.Join(o.Dir, HistoryDir)
	}
	return history.NewShelf(shelf)
}

// Shelf returns the pages of the history that this edge has.
func (c *Census) Shelf() *history.Shelf { return c.store.shelf }

// shelve puts a page on the shelf, and has it saved.
func (s *store) shelve(p history.Page) {
	s.shelf.Put(p)
	loop.Wake(s.shelved)
}

// tidy saves the history. Until ctx is done it also migrates totals and replaces outdated files, and if it is thorough
// joins and removes pages.
func (s *store) tidy(ctx context.Context, thorough bool) {
	ctx, cancel := context.WithTimeout(ctx, tidyTime)
	defer cancel()
	ok := s.do(func() (err error) {
		if thorough || s.tidied.err != nil { // only this goroutine writes that
			err = s.shelf.Tidy(ctx)
		}
		return cmp.Or(err, s.migrate(ctx), s.shelf.Save(), s.reencrypt(ctx))
	}, &s.tidied)
	switch {
	case ok:
	case s.shelf.Status().Waiting > 0:
		s.faults.write.Inc()
	default:
		s.faults.read.Inc()
	}
}

func (s *store) reencrypt(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, reencryptTime)
	defer cancel()
	more, err := s.shelf.Reencrypt(ctx)
	if more {
		loop.Wake(s.shelved)
	}
	return err
}

// takesMore reports whether the shelf knows what it has, and its disk keeps up.
func (s *store) takesMore() bool {
	waiting := s.shelf.Status().Waiting
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.tidied.ended && waiting < maxWaiting
}

// pages returns the latest versions of the first of some pages, with nil for each that the shelf lacks.
func (s *store) pages(ctx context.Context, refs []history.Ref) (all []*history.Page, err error) {
	size := 0
	for _, r := range refs[:min(len(refs), maxWant)] {
		p, ok := s.shelf.Unsaved(r)
		if !ok {
			p, err = disk.Within(ctx, s.readers, slowDisk, func() (history.Page, error) { return s.shelf.Page(r) })
		}
		switch {
		case errors.Is(err, fs.ErrNotExist):
			all, err = append(all, nil), nil
		case err != nil:
			return nil, slowDiskError(err)
		default:
			all, size = append(all, &p), size+len(p.Form)
		}
		if size >= maxFetched {
			break
		}
	}
	return all, nil
}

func (s *store) read(ctx context.Context, q history.Query) (*history.Result, error) {
	result, err := disk.Within(ctx, s.readers, slowDisk, func() (*history.Result, error) { return s.shelf.Read(ctx, q) })
	return result, slowDiskError(err)
}

// slowDiskError names the setting in the error of a disk that hangs.
func slowDiskError(err error) error {
	if errors.Is(err, disk.ErrHangs) {
		return errSlowDisk
	}
	return err
}

func (s *store) historyWarnings() (out []string) {
	status := s.shelf.Status()
	s.mu.Lock()
	defer s.mu.Unlock()
	out = s.delays(&s.tidied, "earlier figures", "newer figures")
	if s.tidied.err != nil {
		out = append(out, fmt.Sprintf("the history cannot be read or saved: %v", s.tidied.err))
	}
	if status.Lost {
		out = append(out, "some of the history could not be saved in time: it is missing unless another edge has it")
	}
	if status.Locked > 0 {
		out = append(out, fmt.Sprintf("%d files of the history are encrypted with a key that this edge lacks, so their figures are missing unless another edge has them: "+
			"put %s.key back into history-keys of the edge's state, or else delete the files that end with %[2]s.enc", status.Locked, status.LockedKey))
	}
	for _, r := range status.Damaged[:min(len(status.Damaged), maxDamaged)] {
		out = append(out, fmt.Sprintf("the history's %s from %s was damaged: its numbers may be missing until another edge has sent them",
			r.Level, time.Unix(r.Start, 0).UTC().Format(time.RFC3339)))
	}
	return out
}
