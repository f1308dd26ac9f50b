package shelf

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"sync"

	"weir/internal/storage/disk"
)

// format is the content of the file that names the form of the directory. A directory of another
// form is emptied: it is only a cache.
const format = "weir edge cache, form 1\n"

const (
	formatFile = "FORMAT"
	lockFile   = "LOCK"
	stateDir   = "state" // the edge's own, which it makes again if the cache is emptied while it runs
)

// open locks the directory and reads its files.
func (s *Shelf) open() error {
	fsys, dir := s.opts.FS, s.opts.Dir
	if err := fsys.MkdirAll(dir); err != nil {
		return err
	}
	names, err := fsys.ReadDir(dir)
	if err != nil {
		return err
	}
	was, err := readText(fsys, filepath.Join(dir, formatFile))
	switch {
	case err == nil && string(was[:min(len(was), len(marker))]) == marker:
	case err == nil && was == "" && slices.ContainsFunc(names, func(n disk.Info) bool { return n.Name == lockFile }):
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return err
	default:
		for _, n := range names {
			if n.Name != lockFile && n.Name != stateDir && n.Name != "lost+found" && n.Name != formatFile+".new" {
				return fmt.Errorf("%s contains %q and is not a cache of weir, use an empty directory: %w", dir, n.Name, ErrForeign)
			}
		}
	}
	if s.unlock, err = fsys.Lock(filepath.Join(dir, lockFile)); err != nil {
		return err
	}
	var numbers []uint32
	for _, n := range names {
		if number, ok := numberOf(n.Name); ok && !n.Dir {
			numbers = append(numbers, number)
		}
	}
	slices.Sort(numbers)
	if was != format {
		if was != "" {
			s.log.Warn("emptying the cache's disk: it was written in another format", "dir", dir, "files", len(numbers))
		}
		for _, n := range numbers {
			if err := fsys.Remove(s.path(n)); err != nil {
				return err
			}
		}
		numbers = nil
		if err := s.claim(); err != nil {
			return err
		}
	}
	for some := range slices.Chunk(numbers, loadAtOnce) {
		s.load(some)
	}
	if len(numbers) > 0 {
		s.w.last = numbers[len(numbers)-1]
	}
	return nil
}

// claim marks the directory as a cache. On a full disk it does so by an empty file, which takes no room, and the
// writer fills that before its first record.
func (s *Shelf) claim() error {
	err := s.writeFormat()
	if !disk.IsFull(err) {
		return err
	}
	f, err := s.opts.FS.Create(filepath.Join(s.opts.Dir, formatFile))
	if errors.Is(err, fs.ErrExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return f.Close()
}

func (s *Shelf) writeFormat() error {
	err := disk.Replace(s.opts.FS, filepath.Join(s.opts.Dir, formatFile), []byte(format))
	s.w.lacksFormat = err != nil
	return err
}

// marker is how every format begins.
const marker = "weir edge cache, form "

func readText(fsys disk.FS, name string) (string, error) {
	f, err := fsys.Open(name)
	if err != nil {
		return "", err
	}
	defer func() { _ = f.Close() }()
	p := make([]byte, 256)
	n, err := f.ReadAt(p, 0)
	if err != nil && !errors.Is(err, io.EOF) {
		return "", err
	}
	return string(p[:n]), nil
}

// loadAtOnce is how many files are read concurrently: a file without a footer takes a few hundred
// small reads, one after the other.
const loadAtOnce = 8

// load reads some files and replays their records in order. A file that cannot be read is removed,
// and does not keep the others from being read.
func (s *Shelf) load(numbers []uint32) {
	type loaded struct {
		*file
		records []record
	}
	all := make([]loaded, len(numbers))
	var wg sync.WaitGroup
	for i, n := range numbers {
		wg.Go(func() {
			f, err := s.openFile(n)
			if err != nil {
				s.metrics.faults[faultOpen].Inc()
				s.log.Warn("cannot open a file of the cache's disk, ignoring it", "file", s.path(n), "error", err)
				_ = s.opts.FS.Remove(s.path(n))
				return
			}
			records, ok := readFooter(f, n, f.size)
			if !ok {
				records = scan(f, n, f.size)
			}
			all[i] = loaded{f, records}
		})
	}
	wg.Wait()
	for _, l := range all {
		if l.file == nil {
			continue
		}
		s.mu.Lock()
		s.files = append(s.files, l.file)
		s.mu.Unlock()
		for i := range l.records {
			s.replay(&l.records[i])
		}
	}
}

func (s *Shelf) openFile(number uint32) (*file, error) {
	f, err := s.opts.FS.Open(s.path(number))
	if err != nil {
		return nil, err
	}
	size, err := f.Size()
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	own := &file{number: number, File: f, size: size}
	own.refs.Start(1)
	return own, nil
}

// replay applies a record to the index.
func (s *Shelf) replay(r *record) {
	if r.kind != kindRemoval && !s.growIndex() {
		return // the rest does not fit into memory
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if r.kind == kindRemoval {
		s.index.remove(r.hash, every)
		return
	}
	s.install(r)
}

// growIndex makes sure that the index has room for one more entry. It is called without locks, by
// one goroutine at a time.
func (s *Shelf) growIndex() bool {
	s.mu.Lock()
	full := s.index.full()
	s.mu.Unlock()
	if !full {
		return true
	}
	if !s.opts.Room(slotsAtOnce * entryBytes) {
		return false
	}
	s.mu.Lock()
	s.index.grow()
	s.mu.Unlock()
	return true
}

// install makes the object of a record the one that is found. The caller holds s.mu.
func (s *Shelf) install(r *record) {
	same := func(e *entry) bool { return e.sub == r.sub }
	if r.kind == kindHead {
		// Its body may have been purged, or removed with its file.
		if e := s.index.find(r.hash, r.sub); e != nil && e.body == r.bodyAt && e.bodyLen == r.body {
			e.head, e.headLen, e.stamp = r.at, uint32(r.head()), r.stamp
		}
		return
	}
	s.index.remove(r.hash, same)
	if f := s.fileOf(r.at.File); f != nil {
		s.index.add(entry{hash: r.hash, sub: r.sub, stamp: r.stamp, head: r.at, body: r.location(),
			headLen: uint32(r.head()), bodyLen: r.body}, f)
	}
}

// fileOf returns a file by its number, or nil. The caller holds s.mu.
func (s *Shelf) fileOf(number uint32) *file {
	i, ok := slices.BinarySearchFunc(s.files, number, func(f *file, n uint32) int { return int(int64(f.number) - int64(n)) })
	if !ok {
		return nil
	}
	return s.files[i]
}

// scan finds the records of a file that was not finished when the process ended. It stops at the
// first record with a wrong checksum: behind a torn record it is not known where the next one
// begins.
func scan(f disk.File, number uint32, size int64) (records []record) {
	buf := make([]byte, 4<<10)
	if !readFull(f, buf[:fileHeader], 0) || !isFileHeader(buf, number) {
		return nil
	}
	for off := int64(fileHeader); off+recordSize <= size; {
		n, _ := f.ReadAt(buf, off)
		at := Location{number, uint32(off)}
		r, ok := parseRecord(buf[:n], at)
		if !ok || off+r.size() > size {
			return records
		}
		all := buf
		if r.head() > int64(n) {
			all = make([]byte, r.head())
			if !readFull(f, all, off) {
				return records
			}
		}
		if sum(all[recordSize:r.head()]) != r.sums {
			return records
		}
		records = append(records, r)
		off += r.size()
	}
	return records
}
