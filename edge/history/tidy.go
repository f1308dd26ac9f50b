package history

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"weir/internal/storage/disk"
)

// settleTime is how long after its end an hour or a day waits for late minutes, before it gets a page.
const settleTime = 5 * time.Minute

// Tidy finds the pages that another process has left, saves those that are only in memory, joins minutes into hours and
// hours into days, and removes what is replaced or too old. When ctx is done it only saves. Calls must not overlap.
func (s *Shelf) Tidy(ctx context.Context) error {
	err := cmp.Or(s.scan(), s.Save())
	for _, p := range s.unjoined(time.Now().Add(-settleTime).Unix()) {
		if ctx.Err() != nil {
			return err
		}
		err = cmp.Or(err, s.join(p), s.Save())
	}
	s.expire()
	return cmp.Or(err, s.removeObsolete())
}

// scan reads the names of all files at its first call, and then those of the last two days.
func (s *Shelf) scan() error {
	if s.o.Dir == "" {
		return nil
	}
	var days []string
	for _, ago := range []time.Duration{day, 0} {
		days = append(days, time.Now().UTC().Add(-ago).Format(time.DateOnly))
	}
	if !s.scanned {
		all, err := s.list("")
		if err != nil {
			return err
		}
		days = nil
		for _, dir := range all {
			if _, err := time.Parse(time.DateOnly, dir.Name); err == nil {
				days = append(days, dir.Name)
			}
		}
	}
	for _, file := range s.partial { // it has been renamed by now, or its process has died
		_ = s.o.FS.Remove(filepath.Join(s.o.Dir, file)) // it does no harm
	}
	s.partial = nil
	for _, dir := range days {
		files, err := s.list(dir)
		if err != nil {
			return err
		}
		for _, f := range files {
			s.found(dir+"/"+f.Name, f.Size)
		}
	}
	s.scanned = true
	return nil
}

func (s *Shelf) list(dir string) ([]disk.Info, error) {
	all, err := s.o.FS.ReadDir(filepath.Join(s.o.Dir, dir))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return all, err
}

// found takes in a file, or adds it to those that are being written.
func (s *Shelf) found(file string, size int64) {
	r, isPage := RefOf(file)
	switch {
	case isPage:
		s.mu.Lock()
		defer s.mu.Unlock()
		if slices.Contains(s.obsolete, r) {
			return
		}
		if own := s.index.find(r); !s.put(&slot{Ref: r, size: size + slotSize}) && (own == nil || own.Version > r.Version) {
			s.obsolete = append(s.obsolete, r)
		}
	case strings.Contains(file, ".page."):
		s.partial = append(s.partial, file)
	}
}

// Save writes the pages that are only in memory, the newest first: of those there are the fewest copies. It is a part of
// [Shelf.Tidy], and calls of the two must not overlap.
func (s *Shelf) Save() error {
	if s.o.Dir == "" {
		return nil
	}
	s.mu.Lock()
	unsaved := slices.Collect(maps.Keys(s.inMemory))
	s.mu.Unlock()
	slices.SortFunc(unsaved, func(a, b *slot) int { return cmp.Compare(b.Start, a.Start) })
	for _, page := range unsaved {
		if err := s.write(page); err != nil {
			return fmt.Errorf("save %s: %w", s.path(page.Ref), err)
		}
		s.saved(page)
	}
	return nil
}

var errNoRoom = errors.New("the disk is nearly full")

func (s *Shelf) write(page *slot) error {
	dir := filepath.Dir(s.path(page.Ref))
	for {
		if err := s.o.FS.MkdirAll(dir); err != nil { // making room may remove it
			return err
		}
		free, err := s.o.FS.Free(dir)
		if err != nil {
			return err
		}
		lacking := s.o.KeepFree + page.size - free
		if lacking <= 0 {
			return disk.ReplaceShared(s.o.FS, s.path(page.Ref), page.form)
		}
		if err := s.makeRoom(lacking); err != nil {
			return err
		}
	}
}

// makeRoom removes the oldest day of minutes, if those that can go have so many bytes. It never removes hours or days, since
// something else may have filled the disk.
func (s *Shelf) makeRoom(lacking int64) error {
	s.mu.Lock()
	oldest, spare := s.index.spareMinutes(time.Now().Unix())
	if spare < lacking {
		s.mu.Unlock()
		return errNoRoom
	}
	for _, page := range s.index.dropUpTo(oldest, Minute) {
		s.release(page)
	}
	s.mu.Unlock()
	return s.removeObsolete()
}

func (s *Shelf) saved(page *slot) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.obsolete = slices.DeleteFunc(s.obsolete, func(r Ref) bool { return r == page.Ref }) // it has replaced a damaged file
	if s.inMemory[page] {
		s.release(page)
		page.form = nil
	} else { // a later version has come meanwhile
		s.obsolete = append(s.obsolete, page.Ref)
	}
}

// unjoined returns the hours and then the days that ended before a time, and whose pages lack something.
func (s *Shelf) unjoined(before int64) (all []period) {
	s.mu.Lock()
	defer s.mu.Unlock()
	all = slices.SortedFunc(maps.Keys(s.index.sums), func(a, b period) int { return cmp.Compare(a.start, b.start) })
	for _, start := range s.index.daysOf(Minute, Hour) {
		all = append(all, period{Day, start})
	}
	return slices.DeleteFunc(all, func(p period) bool {
		return p.end() > before || max(s.index.version(p), s.passed[p]) >= s.index.versionOfParts(p)
	})
}

// join makes the page of an hour or a day of the smaller ones. Without those of a later release its version is lower
// than theirs, so reports go on reading the smaller ones, and that release makes the page again.
func (s *Shelf) join(p period) error {
	var parts plan
	s.mu.Lock()
	whole := s.index.versionOfParts(p)
	for _, part := range p.parts() {
		s.index.cover(&parts, part, p.start, p.end(), Hour)
	}
	s.mu.Unlock()
	sum, ref := Tally{}, Ref{Level: p.level, Start: p.start}
	passes := false
	for _, page := range parts.slots {
		err := s.open(page, func(form source, opened slot) error {
			t, err := form.tally()
			if err != nil {
				return err
			}
			for _, title := range t {
				if p.level == Day {
					title.hour(int((opened.Start - p.start) / 3600)).Add(&title.Figures)
				}
			}
			sum.Add(t)
			ref.Version += opened.Version
			return nil
		})
		if errors.Is(err, errLater) {
			passes = true
		} else if err != nil {
			return err
		}
	}
	s.Put(NewPage(ref, sum))
	if passes {
		s.passed[p] = whole
	}
	return nil
}

func (s *Shelf) expire() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, page := range s.index.expired(s.o.Size, time.Now().Unix()) {
		s.release(page)
	}
	maps.DeleteFunc(s.damaged, func(r Ref, _ bool) bool { return r.Start < s.index.from[r.Level] })
}

// removeObsolete removes the files of pages that have left the index, once the versions that replace them are saved.
func (s *Shelf) removeObsolete() (failed error) {
	var due []Ref
	s.mu.Lock()
	s.obsolete = slices.DeleteFunc(s.obsolete, func(r Ref) bool {
		own := s.index.find(r)
		if own == nil || own.Version != r.Version && own.form == nil {
			due = append(due, r)
		}
		return own == nil || own.form == nil
	})
	s.mu.Unlock()
	dirs := map[string]bool{}
	for _, r := range due {
		dirs[filepath.Dir(s.path(r))] = true
		if err := s.o.FS.Remove(s.path(r)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			failed = cmp.Or(failed, err)
		}
	}
	for dir := range dirs {
		_ = s.o.FS.RemoveDir(dir) // which fails while it has pages
	}
	return failed
}
