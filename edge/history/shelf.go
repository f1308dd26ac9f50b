package history

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"sync"

	"weir/internal/storage/disk"
)

const (
	usualSize = 16 << 30
	// maxInMemory is how many bytes of pages wait for the disk, or are kept without one.
	maxInMemory = 64 << 20
	// slotSize is what a page counts beside its form: a block of the disk, in the worst case.
	slotSize = 4096
)

// Options configures a [Shelf].
type Options struct {
	Dir      string  // "": the latest pages are kept in memory
	FS       disk.FS // nil: the system's
	Size     int64   // the most bytes of all pages; 0: 16 GiB
	KeepFree int64   // bytes of the disk

	// Secrets returns those of the service. The first gives the key of new files, and the others open files too. Without
	// any, or if it is nil, the key is random.
	Secrets func() []string
	KeysDir string // for each key that files were written with; "": beside Dir
}

// A Shelf has the latest version of each page that an edge knows of. Only [Shelf.Tidy], [Shelf.Save] and
// [Shelf.Reencrypt] change the disk, and only those, [Shelf.Page] and [Shelf.Read] wait for it.
type Shelf struct {
	o    Options
	keys *keyring

	// Of Tidy.
	scanned bool              // the index has the files of all days
	partial []string          // files that were being written at the last scan
	passed  map[period]uint64 // hours and days that were joined without pages of a later release: the version of their parts

	mu       sync.Mutex // guards what follows
	index    *index
	inMemory map[*slot]bool
	waiting  int64        // their bytes
	obsolete []file       // that are to be removed
	keyInUse string       // its ID
	locked   []file       // under keys that the edge lacks
	misses   bool         // a file was gone, so another process may have written it anew
	damaged  map[Ref]bool // without their versions, until the shelf has them again
	lost     bool         // a page was dropped before it was saved
}

// NewShelf returns an empty Shelf. The first call of [Shelf.Tidy] gives it what the directory has.
func NewShelf(o Options) *Shelf {
	keys := newKeyring(&o)
	o.FS, o.Size = cmp.Or(o.FS, disk.OS()), cmp.Or(o.Size, usualSize)
	if o.Dir == "" {
		o.Size = maxInMemory
	}
	return &Shelf{o: o, keys: keys, passed: map[period]uint64{}, index: newIndex(), inMemory: map[*slot]bool{}, damaged: map[Ref]bool{}}
}

// Put takes a page, unless the shelf has that version or a later one, or keeps its time no more.
func (s *Shelf) Put(p Page) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.put(&slot{file{Ref: p.Ref}, int64(len(p.Form)) + slotSize, p.Form})
	for s.waiting > maxInMemory {
		s.evict()
	}
}

// evict drops a page from memory: a minute that is in its hour's page, or else the one that ends first. So old hours and
// days never keep new minutes out. The caller holds s.mu.
func (s *Shelf) evict() {
	worth := func(page *slot) int {
		if hour := page.period().within(Hour); page.Level == Minute && s.index.version(hour) >= s.index.versionOfParts(hour) {
			return 0
		}
		return 1
	}
	page := slices.MinFunc(slices.Collect(maps.Keys(s.inMemory)), func(a, b *slot) int {
		return cmp.Or(cmp.Compare(worth(a), worth(b)), cmp.Compare(a.period().end(), b.period().end()), cmp.Compare(b.Start, a.Start))
	})
	s.index.remove(page)
	s.release(page)
	s.lost = true
	// The file of an earlier version is now all that is left of it.
	s.obsolete = slices.DeleteFunc(s.obsolete, func(f file) bool { return f.period() == page.period() && f.ID == page.ID })
}

// put reports whether the shelf has taken a page. The caller holds s.mu.
func (s *Shelf) put(page *slot) bool {
	if !s.index.lacks(page.Ref) {
		return false
	}
	if former := s.index.put(page); former != nil {
		s.release(former)
	}
	if page.form != nil {
		s.inMemory[page] = true
		s.waiting += page.size
	}
	delete(s.damaged, Ref{Level: page.Level, Start: page.Start, ID: page.ID})
	return true
}

// release frees the memory or the file of a page that has left the index. The caller holds s.mu.
func (s *Shelf) release(page *slot) {
	if s.inMemory[page] {
		delete(s.inMemory, page)
		s.waiting -= page.size
	} else {
		s.obsolete = append(s.obsolete, page.file)
	}
}

// Lacks reports whether Put would take a page.
func (s *Shelf) Lacks(r Ref) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.index.lacks(r)
}

// Refs returns those of all pages, in no order.
func (s *Shelf) Refs() (all []Ref) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, slots := range s.index.slots {
		for _, page := range slots {
			all = append(all, page.Ref)
		}
	}
	return all
}

// A Status says how a [Shelf] is.
type Status struct {
	Bytes   int64 // that its pages take at most
	Waiting int64 // of those, how many are only in memory
	Damaged []Ref // pages that were unreadable, and that it has not got again
	Lost    bool  // it has dropped pages from memory that were not saved

	Locked    int    // files under keys that it lacks
	LockedKey string // the ID of one of those
}

// Status returns the present one.
func (s *Shelf) Status() Status {
	s.mu.Lock()
	defer s.mu.Unlock()
	status := Status{Bytes: s.index.size, Waiting: s.waiting, Damaged: slices.Collect(maps.Keys(s.damaged)), Lost: s.lost, Locked: len(s.locked)}
	if len(s.locked) > 0 {
		status.LockedKey = s.locked[0].key
	}
	return status
}

// Outdated returns how many files [Shelf.Reencrypt] has yet to replace.
func (s *Shelf) Outdated() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.outdated())
}

// Page returns the latest version of a page. Its error is [fs.ErrNotExist] if there is none that this release can read.
func (s *Shelf) Page(r Ref) (p Page, _ error) {
	page, ok := s.latest(r)
	if !ok {
		return p, fs.ErrNotExist
	}
	err := s.open(page, func(form source, opened slot) (err error) {
		p.Ref = opened.Ref
		if p.Form, err = form(0, int(opened.size-slotSize)); err == nil {
			_, err = Parse(p.Form)
		}
		return err
	})
	if errors.Is(err, errLater) {
		return Page{}, errors.Join(err, fs.ErrNotExist)
	}
	return p, err
}

func (s *Shelf) latest(r Ref) (_ slot, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if page := s.index.find(r); page != nil {
		return *page, true
	}
	return slot{}, false
}

// open passes a page to read, or the file that has replaced it meanwhile.
func (s *Shelf) open(page slot, read func(source, slot) error) error {
	err := s.readFrom(page, read)
	if later, ok := s.latest(page.Ref); errors.Is(err, fs.ErrNotExist) && ok && later.Version >= page.Version && later.file != page.file {
		return s.open(later, read)
	}
	if err != nil {
		return s.failedToRead(page, err)
	}
	return nil
}

func (s *Shelf) readFrom(page slot, read func(source, slot) error) error {
	if page.form != nil {
		return read(sourceOf(page.form), page)
	}
	f, err := s.o.FS.Open(s.path(page.file))
	if err != nil {
		return err
	}
	defer f.Close() // it was only read
	form, err := sourceIn(f, page.size-slotSize, s.keys.get(page.key))
	if err != nil {
		return err
	}
	return read(form, page)
}

// failedToRead drops a page that is damaged or gone, so that it is fetched or made again. One of a later release stays for
// the next upgrade. It returns err with the file's name.
func (s *Shelf) failedToRead(page slot, err error) error {
	if errors.Is(err, errForm) || errors.Is(err, fs.ErrNotExist) {
		s.drop(page.file, errors.Is(err, errForm))
	}
	return fmt.Errorf("read %s: %w", s.path(page.file), err)
}

func (s *Shelf) drop(f file, isDamaged bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	page := s.index.find(f.Ref)
	if page == nil || page.file != f {
		return
	}
	s.index.remove(page)
	if isDamaged {
		s.release(page)
		s.damaged[Ref{Level: f.Level, Start: f.Start, ID: f.ID}] = true
	} else {
		s.misses = true
	}
}

func (s *Shelf) path(f file) string { return filepath.Join(s.o.Dir, f.name()) }
