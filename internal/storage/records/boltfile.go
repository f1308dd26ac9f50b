package records

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"sync"
	"sync/atomic"

	bolt "go.etcd.io/bbolt"

	"weir/internal/base/loop"
)

// A boltFile is an open bbolt file that knows its readers and its free pages. bolt never changes a page in place, so what a
// commit replaces or deletes stays readable in a free page. [boltFile.wipe] overwrites that, and images leave it out.
type boltFile struct {
	*bolt.DB
	file     *os.File // the one that bolt has opened
	pageSize int64

	committed atomic.Int64  // the ID of the last commit since the file was opened
	commits   chan struct{} // is signalled after each

	writing sync.Mutex // is held through a transaction that writes; guards idle
	idle    []uint64   // the pages that no commit has used since the last wipe began, in order

	mu      sync.Mutex    // guards readers
	readers map[int64]int // how many transactions read a commit, or a later one

	wiper wiper
}

// openWith is [bolt.Open] for a boltFile.
func openWith(name string, o bolt.Options) (_ *boltFile, err error) {
	b, open := &boltFile{commits: make(chan struct{}, 1), readers: map[int64]int{}}, o.OpenFile
	if open == nil {
		open = os.OpenFile
	}
	o.OpenFile = func(name string, flag int, mode os.FileMode) (_ *os.File, err error) {
		b.file, err = open(name, flag, mode)
		return b.file, err
	}
	if b.DB, err = bolt.Open(name, 0o600, &o); err != nil {
		return nil, err
	}
	b.pageSize = int64(b.Info().PageSize)
	return b, nil
}

// View is that of bolt.
func (b *boltFile) View(read func(*bolt.Tx) error) error {
	commit := b.committed.Load()
	b.countReader(commit, 1)
	defer b.countReader(commit, -1)
	return b.DB.View(read)
}

func (b *boltFile) countReader(commit int64, n int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.readers[commit] += n
	if b.readers[commit] == 0 {
		delete(b.readers, commit)
	}
}

// hasReaderBefore reports whether a transaction may still read pages that were free after a commit.
func (b *boltFile) hasReaderBefore(commit int64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	for read := range b.readers {
		if read < commit {
			return true
		}
	}
	return false
}

// Update is that of bolt. It looks at the free pages after each commit, since the next one may free again what this one has
// written to.
func (b *boltFile) Update(write func(*bolt.Tx) error) error {
	b.writing.Lock()
	defer b.writing.Unlock()
	var idle []uint64
	var id int
	err := b.DB.Update(func(tx *bolt.Tx) error {
		if err := write(tx); err != nil {
			return err
		}
		id = tx.ID()
		idle, b.idle = b.idle, nil // a commit that fails may have written to any of them
		return nil
	})
	if err != nil {
		return err
	}
	b.committed.Store(int64(id))
	loop.Wake(b.commits)
	if len(idle) > 0 {
		_ = b.DB.View(func(tx *bolt.Tx) error { // after an error no page is idle, and the next wipe reports it
			free, err := b.freePages(tx)
			if err == nil {
				b.idle = stillUnused(idle, free, b.pagesOf(tx.Size()))
			}
			return err
		})
	}
	return nil
}

// stillUnused keeps those pages that are free, or from the end of the data on. Both lists are in order.
func stillUnused(pages, free []uint64, end uint64) []uint64 {
	return slices.DeleteFunc(pages, func(page uint64) bool {
		for len(free) > 0 && free[0] < page {
			free = free[1:]
		}
		return page < end && (len(free) == 0 || free[0] != page)
	})
}

func (b *boltFile) pagesOf(size int64) uint64 { return uint64(size / b.pageSize) }

// Version 2 of bolt's format. Numbers are in the machine's byte order.
const (
	pageFlagsAt, pageCountAt, pageHeader = 8, 10, 16
	freelistFlag                         = 0x10
	longFreelist                         = 0xffff          // as its count: the first ID is the count
	metaFreelistAt                       = pageHeader + 32 // the ID of the page with the list of free pages
)

// freePages returns the pages that the commit under a transaction does not use, in order. bolt itself tells that only page
// by page, for which it would read the whole file.
func (b *boltFile) freePages(tx *bolt.Tx) ([]uint64, error) {
	var meta firstWrite
	if _, err := tx.WriteTo(&meta); len(meta) < metaFreelistAt+8 {
		return nil, fmt.Errorf("read the meta page: %w", err)
	}
	at := int64(binary.NativeEndian.Uint64(meta[metaFreelistAt:])) * b.pageSize
	head := make([]byte, pageHeader+8)
	if _, err := b.file.ReadAt(head, at); err != nil {
		return nil, fmt.Errorf("read the list of free pages: %w", err)
	}
	at += pageHeader
	count := uint64(binary.NativeEndian.Uint16(head[pageCountAt:]))
	if count == longFreelist {
		count, at = binary.NativeEndian.Uint64(head[pageHeader:]), at+8
	}
	if binary.NativeEndian.Uint16(head[pageFlagsAt:]) != freelistFlag || count > b.pagesOf(tx.Size()) {
		return nil, fmt.Errorf("%w: it has no list of free pages", errDamaged)
	}
	free := make([]uint64, count)
	if err := binary.Read(io.NewSectionReader(b.file, at, 8*int64(count)), binary.NativeEndian, free); err != nil {
		return nil, fmt.Errorf("read the list of free pages: %w", err)
	}
	if !slices.IsSorted(free) {
		return nil, fmt.Errorf("%w: its free pages are out of order", errDamaged)
	}
	return free, nil
}

// A firstWrite keeps the bytes of one write, and fails. A copy of a file begins with the meta page of its transaction.
type firstWrite []byte

func (w *firstWrite) Write(p []byte) (int, error) {
	*w = slices.Clone(p)
	return 0, errors.ErrUnsupported
}

// writeImage writes the file as one transaction sees it, with zeros in the place of its free pages.
func (b *boltFile) writeImage(to ImageWriter) error {
	return guarded(b.View, func(tx *bolt.Tx) error {
		free, err := b.freePages(tx)
		if err != nil {
			return err
		}
		w, err := to(tx.Size())
		if err != nil {
			return err
		}
		_, err = tx.WriteTo(&blankingWriter{to: w, free: free, pageSize: b.pageSize})
		return err
	})
}

// A blankingWriter passes a file on, with zeros in the place of some pages.
type blankingWriter struct {
	to       io.Writer
	free     []uint64 // those that it has not passed yet, in order
	pageSize int64
	at       int64
	buffer   []byte
}

func (w *blankingWriter) Write(p []byte) (int, error) {
	w.buffer = append(w.buffer[:0], p...)
	size := int64(len(p))
	for len(w.free) > 0 {
		start := int64(w.free[0])*w.pageSize - w.at
		end := start + w.pageSize
		clear(w.buffer[min(max(start, 0), size):min(max(end, 0), size)])
		if end > size {
			break
		}
		w.free = w.free[1:]
	}
	w.at += size
	return w.to.Write(w.buffer)
}
