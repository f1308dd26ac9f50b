package census

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"weir/edge/history"
	"weir/internal/base/faultlog"
	"weir/internal/storage/disk"
)

const (
	scanInterval = time.Minute      // for what another process has left, as the one before an upgrade
	slowDisk     = 30 * time.Second // for a scan or a save
	maxDamaged   = 10               // files that warnings name

	damagedSuffix = ".damaged"
)

// A store keeps each page of a book in a file, and tidies the shelf of the history. Only its goroutine changes the disk.
type store struct {
	fs      disk.FS
	dir     string // "": nothing is kept
	book    *book
	shelf   *history.Shelf
	shelved chan struct{} // holds one if the shelf got a page since it was last emptied
	readers disk.Turn     // of the history's files
	log     *slog.Logger
	quiet   faultlog.Log
	faults  diskFaults

	// Of run.
	files   map[ref]bool    // in dir
	partial map[string]bool // files that were being written at the last scan

	mu                     sync.Mutex // guards what follows
	busy                   time.Time  // since when it waits for the disk
	scanned, saved, tidied outcome
	damaged                []string
}

// An outcome says how some work on the disk has last ended.
type outcome struct {
	ended bool
	err   error
}

// run reads and writes until ctx is done, and then writes once more.
func (s *store) run(ctx context.Context) {
	scans := time.NewTicker(scanInterval)
	defer scans.Stop()
	s.scanTotals()
	s.tidy(ctx, true)
	for {
		select {
		case <-scans.C:
			s.scanTotals()
			s.saveTotals()
			s.tidy(ctx, true)
		case <-s.book.changed:
			s.saveTotals()
		case <-s.shelved:
			s.tidy(ctx, false)
		case <-ctx.Done():
			s.saveTotals()
			s.tidy(ctx, true)
			return
		}
	}
}

func (s *store) scanTotals() {
	if s.dir != "" && !s.do(s.scan, &s.scanned) {
		s.faults.read.Inc()
	}
}

func (s *store) saveTotals() {
	if s.dir != "" && !s.do(s.save, &s.saved) {
		s.faults.write.Inc()
	}
}

// do calls f, and notes that it takes long and how it has ended.
func (s *store) do(f func() error, result *outcome) (ok bool) {
	s.mu.Lock()
	s.busy = time.Now()
	s.mu.Unlock()
	var watching sync.WaitGroup
	done := make(chan struct{})
	watching.Go(func() { s.watch(done) })
	err := f()
	close(done)
	watching.Wait()
	if err != nil {
		s.quiet.Of("totals", s.dir).Warn(s.log, "the totals or the history of viewers cannot be read or saved: check viewers.dir", "dir", s.dir, "error", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.busy, *result = time.Time{}, outcome{true, err}
	return err == nil
}

// watch counts a timeout for each slowDisk until done is closed, so that an alert lasts as long as the disk hangs.
// It logs the first.
func (s *store) watch(done <-chan struct{}) {
	for first := true; ; first = false {
		select {
		case <-done:
			return
		case <-time.After(slowDisk):
		}
		s.faults.timeout.Inc()
		if first {
			s.log.Warn("the disk with the totals of viewers does not respond: they are kept in memory meanwhile", "dir", s.dir, "took", slowDisk)
		}
	}
}

// scan puts the pages into the book that it lacks.
func (s *store) scan() (failed error) {
	list, err := s.fs.ReadDir(s.dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	var damaged []string
	files, partial := make(map[ref]bool), make(map[string]bool)
	for _, f := range list {
		r, isPage := refOf(f.Name)
		path := filepath.Join(s.dir, f.Name)
		switch {
		case strings.HasSuffix(f.Name, damagedSuffix):
			damaged = append(damaged, path)
		case isPartial(f.Name) && s.partial[f.Name]: // its process has died
			_ = s.fs.Remove(path) // it does no harm
		case isPartial(f.Name):
			partial[f.Name] = true
		case isPage && s.files[r]:
			files[r] = true
		case isPage:
			switch good, err := s.load(r, path); {
			case good:
				files[r] = true
			case err == nil:
				damaged = append(damaged, path+damagedSuffix)
			case !errors.Is(err, fs.ErrNotExist): // as when another process has just written a later version
				failed = cmp.Or(failed, err)
			}
		}
	}
	s.files, s.partial = files, partial
	s.mu.Lock()
	defer s.mu.Unlock()
	s.damaged = damaged
	return failed
}

// isPartial reports whether a file is a page that is being written. Older releases call it .partial. The directory may
// hold files of other programs.
func isPartial(file string) bool {
	suffix := filepath.Ext(file)
	rest := strings.TrimSuffix(file, suffix)
	_, isPage := refOf(strings.TrimSuffix(rest, filepath.Ext(rest)))
	return isPage && (suffix == ".new" || suffix == ".partial")
}

// load reads a file. One that is damaged gets another name, which makes room for another edge's copy.
func (s *store) load(r ref, path string) (good bool, err error) {
	f, err := s.fs.Open(path)
	if err != nil {
		return false, err
	}
	data, err := io.ReadAll(io.NewSectionReader(f, 0, maxPage+1))
	if err = cmp.Or(err, f.Close()); err != nil {
		return false, err
	}
	p, err := parsePage(slices.Clone(data))
	if err == nil && p.ref != r {
		err = fmt.Errorf("its name should be %s", p.file())
	}
	if err != nil {
		s.log.Error("a file with totals of viewers is damaged and set aside: its numbers are missing unless another edge has them", "file", path, "error", err)
		return false, s.fs.Rename(path, path+damagedSuffix)
	}
	s.book.put(p)
	return true, nil
}

// save writes the pages that the directory lacks. It removes earlier versions only when their successors are durable.
func (s *store) save() error {
	var outdated []ref
	for r := range s.files { // first: then a page that succeeds one of them is among those that follow
		if s.book.outdated(r) {
			outdated = append(outdated, r)
		}
	}
	unsaved := slices.DeleteFunc(s.book.all(), func(p *page) bool { return s.files[p.ref] })
	if len(unsaved)+len(outdated) == 0 {
		return nil
	}
	if err := s.fs.MkdirAll(s.dir); err != nil {
		return err
	}
	slices.SortFunc(unsaved, func(a, b *page) int { return cmp.Compare(b.Day, a.Day) }) // of the latest there are the fewest copies
	for _, p := range unsaved {
		if err := disk.ReplaceShared(s.fs, filepath.Join(s.dir, p.file()), p.data); err != nil {
			return err
		}
		s.files[p.ref] = true
	}
	for _, r := range outdated {
		if err := s.fs.Remove(filepath.Join(s.dir, r.file())); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		delete(s.files, r)
	}
	return nil
}

// warnings returns why totals may be missing, or may be lost at a restart.
func (s *store) warnings() (out []string) {
	if s.dir == "" {
		return []string{"this edge keeps the totals only in memory: set viewers.dir"}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	out = s.delays(&s.scanned, "earlier totals", "newer totals")
	if s.scanned.err != nil {
		out = append(out, fmt.Sprintf("earlier totals may be missing: %v", s.scanned.err))
	}
	if s.saved.err != nil {
		out = append(out, fmt.Sprintf("newer totals are not saved: %v", s.saved.err))
	}
	for _, path := range s.damaged[:min(len(s.damaged), maxDamaged)] {
		out = append(out, path+" is damaged: its numbers are missing unless another edge had them; remove it to end this warning")
	}
	return out
}

// delays returns a warning while the disk is awaited. The caller holds s.mu.
func (s *store) delays(read *outcome, earlier, newer string) []string {
	switch {
	case !read.ended:
		return []string{fmt.Sprintf("%s has not been read yet: %s may be missing", s.dir, earlier)}
	case !s.busy.IsZero() && time.Since(s.busy) >= slowDisk:
		return []string{fmt.Sprintf("%s has not responded for %v: %s are not saved", s.dir, time.Since(s.busy).Round(time.Second), newer)}
	}
	return nil
}
