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

// scan reads the keys and the names of files. While all files are under the key in use, it reads only those of the last two
// days, but for its first call.
func (s *Shelf) scan() error {
	if s.o.Dir == "" {
		return nil
	}
	unread := s.keys.refresh()
	s.mu.Lock()
	s.keyInUse = s.keys.inUse.id
	s.scanned = s.scanned && len(s.locked) == 0 && !s.misses
	s.misses = false
	s.mu.Unlock()
	days, err := s.daysToScan()
	if err != nil {
		return err
	}
	for _, file := range s.partial { // it has been renamed by now, or its process has died
		_ = s.o.FS.Remove(filepath.Join(s.o.Dir, file)) // it does no harm
	}
	s.partial = nil
	var locked []file
	for _, day := range days {
		more, err := s.scanDay(day)
		if err != nil {
			return err
		}
		locked = append(locked, more...)
	}
	s.noteLocked(locked)
	s.scanned = true
	return unread
}

func (s *Shelf) daysToScan() (days []string, _ error) {
	if s.scanned {
		now := time.Now().UTC()
		return []string{now.Add(-day).Format(time.DateOnly), now.Format(time.DateOnly)}, nil
	}
	all, err := s.list("")
	for _, dir := range all {
		if _, err := time.Parse(time.DateOnly, dir.Name); err == nil {
			days = append(days, dir.Name)
		}
	}
	return days, err
}

// scanDay takes in the files of a directory, and returns those under keys that the edge lacks.
func (s *Shelf) scanDay(dir string) (locked []file, _ error) {
	all, err := s.list(dir)
	if err != nil {
		return nil, err
	}
	sizes := map[file]int64{}
	for _, info := range all {
		name := dir + "/" + info.Name
		switch f, isPage := fileOf(name); {
		case isPage && f.key != "" && s.keys.get(f.key) == nil:
			locked = append(locked, f)
		case isPage:
			sizes[f] = info.Size
		case isPartial(name):
			s.partial = append(s.partial, name)
		}
	}
	for f := range sizes {
		s.found(f, sizes)
	}
	return locked, nil
}

func (s *Shelf) list(dir string) ([]disk.Info, error) {
	all, err := s.o.FS.ReadDir(filepath.Join(s.o.Dir, dir))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return all, err
}

// found takes in one of the files of a directory, which all have their sizes. An interrupted [Shelf.Reencrypt] leaves two
// of one page.
func (s *Shelf) found(f file, sizes map[file]int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	page := &slot{file: f, size: f.formSize(sizes[f]) + slotSize}
	if slices.Contains(s.obsolete, f) || s.put(page) {
		return
	}
	own := s.index.find(f.Ref)
	if own == nil || own.Version > f.Version || own.form != nil {
		s.obsolete = append(s.obsolete, f)
		return
	}
	switch _, exists := sizes[own.file]; {
	case own.file == f:
	case !exists: // another process has encrypted it anew
		s.index.put(page)
	case own.key == s.keyInUse:
		s.obsolete = append(s.obsolete, f)
	}
}

// noteLocked keeps files that cannot be read for the day on which their key returns, until the shelf has their pages from
// another edge or keeps their time no more.
func (s *Shelf) noteLocked(files []file) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.locked = nil
	for _, f := range files {
		if s.index.lacks(f.Ref) {
			s.locked = append(s.locked, f)
		} else {
			s.obsolete = append(s.obsolete, f)
		}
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
		k, err := s.keys.forWriting()
		if err != nil {
			return err
		}
		f := file{page.Ref, k.id}
		if err := s.write(s.path(f), k.encrypt(page.form)); err != nil {
			return fmt.Errorf("save %s: %w", s.path(f), err)
		}
		s.saved(page, f)
	}
	return nil
}

var errNoRoom = errors.New("the disk is nearly full")

func (s *Shelf) write(name string, content []byte) error {
	dir := filepath.Dir(name)
	for {
		if err := s.o.FS.MkdirAll(dir); err != nil { // making room may remove it
			return err
		}
		free, err := s.o.FS.Free(dir)
		if err != nil {
			return err
		}
		lacking := s.o.KeepFree + int64(len(content)) + slotSize - free
		if lacking <= 0 {
			return disk.ReplaceShared(s.o.FS, name, content)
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

func (s *Shelf) saved(page *slot, f file) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.obsolete = slices.DeleteFunc(s.obsolete, func(other file) bool { return other == f }) // it has replaced a damaged file
	if s.inMemory[page] {
		s.release(page)
		page.file, page.form = f, nil
	} else { // a later version has come meanwhile
		s.obsolete = append(s.obsolete, f)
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
	var due []file
	s.mu.Lock()
	s.obsolete = slices.DeleteFunc(s.obsolete, func(f file) bool {
		own := s.index.find(f.Ref)
		if own == nil || own.file != f && own.form == nil {
			due = append(due, f)
		}
		return own == nil || own.form == nil
	})
	s.mu.Unlock()
	dirs := map[string]bool{}
	for _, f := range due {
		dirs[filepath.Dir(s.path(f))] = true
		if err := s.o.FS.Remove(s.path(f)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			failed = cmp.Or(failed, err)
		}
	}
	for dir := range dirs {
		_ = s.o.FS.RemoveDir(dir) // which fails while it has pages
	}
	return failed
}
