package purge

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"log/slog"
	"path/filepath"
	"sync"
	"time"

	"weir/internal/storage/disk"
)

// A Log keeps purges on disk, so that what they removed does not come back from there
// after a restart. The file is a header and records of 24 bytes, little endian, in the
// order of the purges:
//
//	8 bytes  number of the purge
//	8 bytes  hash of what it reaches; 0: everything
//	1 byte   flags: bit 0 soft, bit 1 a tag
//	3 bytes  0
//	4 bytes  CRC-32C of what is before
//
// A record that is cut at the end is a purge that was never confirmed. If anything else
// is damaged everything on the disk counts as purged.
type Log struct {
	fs      disk.FS
	dir     string
	log     *slog.Logger
	history *History

	mu      sync.Mutex // guards the rest, also while writing
	f       disk.File  // nil: to be written anew
	records int        // in f
	closed  bool
}

// A Record is what a [Log] writes about one purge.
type Record struct {
	number, hash uint64
	tag, soft    bool
	merged       bool // older purges were merged into one: the whole file has to be written
}

const (
	// FileName is the name of the log within the directory of the disk tier.
	FileName = "PURGES"
	// RecordBytes is the size of a record.
	RecordBytes = 24

	fileHeader = "weir purges, form 1\n"

	// writeTimeout is how long [Log.Write] waits for the disk.
	writeTimeout = 2 * time.Second
)

var errClosed = errors.New("the purge log is closed")

var crcTable = crc32.MakeTable(crc32.Castagnoli)

func (r Record) append(dst []byte) []byte {
	from := len(dst)
	dst = binary.LittleEndian.AppendUint64(dst, r.number)
	dst = binary.LittleEndian.AppendUint64(dst, r.hash)
	flags := byte(0)
	if r.soft {
		flags |= 1
	}
	if r.tag {
		flags |= 2
	}
	dst = append(dst, flags, 0, 0, 0)
	return binary.LittleEndian.AppendUint32(dst, crc32.Checksum(dst[from:], crcTable))
}

func parseRecord(p []byte) (Record, bool) {
	if binary.LittleEndian.Uint32(p[20:]) != crc32.Checksum(p[:20], crcTable) {
		return Record{}, false
	}
	return Record{number: binary.LittleEndian.Uint64(p), hash: binary.LittleEndian.Uint64(p[8:]),
		soft: p[16]&1 != 0, tag: p[16]&2 != 0}, true
}

// Open reads the log in dir into h and writes it anew. Numbers continue after those in
// the log, and after any that an earlier run may have used without writing them: they
// begin at the wall clock, in nanoseconds.
func Open(fsys disk.FS, dir string, h *History, log *slog.Logger) (*Log, error) {
	l := &Log{fs: fsys, dir: dir, log: log, history: h}
	last, whole, err := l.read()
	if err != nil {
		return nil, err
	}
	now := max(last+1, uint64(time.Now().UnixNano()))
	if !whole {
		log.Warn("purge log is damaged: everything on the cache's disk counts as purged", "dir", dir)
		now++
		h.everything.add(Reach{Hard: now})
	}
	h.count.Store(now)
	err = l.rewrite()
	if disk.IsFull(err) { // the old file still holds, and the next purge writes a new one
		log.Warn("the cache's disk (cache.disk.dir) is full: new objects stay in memory until there is room",
			"dir", dir, "error", err)
		return l, nil
	}
	return l, err
}

// read takes in the file, and returns the highest number in it.
func (l *Log) read() (last uint64, whole bool, err error) {
	f, err := l.fs.Open(filepath.Join(l.dir, FileName))
	if errors.Is(err, fs.ErrNotExist) {
		return 0, true, nil
	}
	if err != nil {
		return 0, false, err
	}
	defer func() { _ = f.Close() }()
	size, err := f.Size()
	if err != nil {
		return 0, false, err
	}
	p := make([]byte, min(size, int64(len(fileHeader)+4*MaxRemembered*RecordBytes)))
	if n, err := f.ReadAt(p, 0); err != nil && !errors.Is(err, io.EOF) {
		return 0, false, err
	} else {
		p = p[:n]
		if n < len(fileHeader) || string(p[:len(fileHeader)]) != fileHeader {
			return 0, false, nil
		}
	}
	now := time.Now()
	for p = p[len(fileHeader):]; len(p) >= RecordBytes; p = p[RecordBytes:] {
		r, ok := parseRecord(p)
		if !ok {
			return last, len(p) < 2*RecordBytes, nil // the last one may be cut
		}
		last = max(last, r.number)
		l.history.put(r, now)
	}
	return last, true, nil
}

// rewrite writes all that is remembered to a new file. The caller holds l.mu, or is
// the only one to know l.
func (l *Log) rewrite() error {
	if l.f != nil {
		_ = l.f.Close()
		l.f = nil
	}
	text, n := l.history.appendRecords([]byte(fileHeader))
	name := filepath.Join(l.dir, FileName)
	if err := disk.Replace(l.fs, name, text); err != nil {
		return err
	}
	f, err := l.fs.Append(name)
	if err != nil {
		return err
	}
	l.f, l.records = f, n
	return nil
}

// Write makes a purge durable. It waits for the disk at most writeTimeout. A nil Log
// does nothing.
func (l *Log) Write(r Record) error {
	if l == nil {
		return nil
	}
	// Without a turn, a record that comes too late is still written.
	_, err := disk.Within(context.Background(), nil, writeTimeout, func() (any, error) { return nil, l.write(r) })
	if errors.Is(err, disk.ErrHangs) {
		return fmt.Errorf("write purge log: timed out after %v: the purge may not outlast a restart", writeTimeout)
	}
	return err
}

func (l *Log) write(r Record) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	err := l.append(r)
	if err != nil {
		if l.f != nil {
			_ = l.f.Close()
			l.f = nil // it may hold half a record: the next purge writes a new file
		}
		l.log.Warn("cannot write purge log: the purge may not outlast a restart", "dir", l.dir, "error", err)
		err = fmt.Errorf("write purge log: %w", err)
	}
	return err
}

func (l *Log) append(r Record) error {
	if l.closed {
		return errClosed
	}
	if r.merged || l.f == nil || l.records >= 3*MaxRemembered {
		return l.rewrite()
	}
	if _, err := l.f.Write(r.append(nil)); err != nil {
		return err
	}
	l.records++
	return l.f.Sync()
}

// Close closes the file, unless a disk that hangs still holds it.
func (l *Log) Close() {
	if l == nil || !l.mu.TryLock() {
		return
	}
	defer l.mu.Unlock()
	l.closed = true
	if l.f != nil {
		_ = l.f.Close() // each purge was synced
		l.f = nil
	}
}
