package seglog

import (
	"encoding/binary"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
)

// A flush is under way while others write behind it.
type flush struct {
	done chan struct{} // closed when it is over
	err  error         // read after done
	upto int64         // where the file ended when it began; -1: it is not the same file any more
}

// Flush begins to make durable what was written, and returns what is closed when that is over.
// The log can be written to meanwhile, so that nothing that is published has to wait for a disk
// before the log tells of it. Flushed says how it went.
func (l *Log) Flush() (over <-chan struct{}) {
	c := l.cur
	if l.closed || c == nil || c.synced == c.end || c.flush != nil {
		over := make(chan struct{})
		close(over)
		return over
	}
	f, named := &flush{done: make(chan struct{}), upto: c.end}, c.named
	c.flush = f
	go func() {
		defer close(f.done)
		f.err = c.f.Sync()
		if f.err == nil && !named {
			f.err = l.fs.SyncDir(l.dir)
		}
	}()
	return f.done
}

// Flushed waits for the Flush that is under way. When it returns nil, all that was written before
// that is durable. Otherwise it is as Sync.
func (l *Log) Flushed() error {
	if l.closed || l.cur == nil || l.cur.flush == nil {
		return l.Sync()
	}
	upto, err := l.cur.flushed()
	switch {
	case err != nil:
		l.lose(err)
	case upto < 0:
		return l.Sync()
	default:
		l.covered(upto)
	}
	return l.takeSyncErrs()
}

// flushed waits for a flush that is under way, and returns up to where it made all durable.
func (c *writing) flushed() (upto int64, err error) {
	f := c.flush
	if f == nil {
		return -1, nil
	}
	<-f.done
	c.flush = nil
	return f.upto, f.err
}

// Sync makes all that was written durable, names of new files included. When it
// returns nil, that is so, and nothing else promises it but Flushed. It returns a
// *SyncError for each file that failed since the last Sync (joined, if several), also
// one that was filled and sealed in between.
func (l *Log) Sync() error {
	if l.closed {
		return ErrClosed
	}
	if l.cur == nil && l.mustRepeat {
		if err := l.begin(); err != nil {
			return errors.Join(l.takeSyncErrs(), err)
		}
	}
	_ = l.syncCur()
	return l.takeSyncErrs()
}

// takeSyncErrs returns what failed since its last call.
func (l *Log) takeSyncErrs() error {
	err := errors.Join(l.syncErrs...)
	if len(l.syncErrs) == 1 {
		err = l.syncErrs[0]
	}
	l.syncErrs = nil
	return err
}

// syncCur makes the current file durable. If that fails the file is left: the
// system may have dropped the bytes, and a second call would not tell.
func (l *Log) syncCur() error {
	c := l.cur
	if c == nil {
		return nil
	}
	upto, err := c.flushed()
	if err == nil && c.named && c.synced == c.end {
		return nil
	}
	if err == nil && upto != c.end {
		if err = c.f.Sync(); err == nil && !c.named {
			err = l.fs.SyncDir(l.dir)
		}
	}
	if err != nil {
		l.lose(err)
		return err
	}
	l.covered(c.end)
	return nil
}

// covered notes that the current file is durable up to there.
func (l *Log) covered(upto int64) {
	c := l.cur
	c.synced, c.named, l.mustRepeat = upto, true, false
	l.intact[c.id] = true
	l.pending = slices.DeleteFunc(l.pending, func(t *pendingEntry) bool {
		if t.to > upto {
			return false
		}
		t.durable = true
		if t.waits() {
			return false
		}
		l.forget(t)
		return true
	})
	for len(l.pending) > maxWaiting {
		l.forget(l.pending[0])
		l.pending = l.pending[1:]
	}
}

// lose leaves the current file after a Sync that failed: the bodies in it that no
// Sync covered are awaited once more, and Sync names them.
func (l *Log) lose(cause error) {
	e := &SyncError{File: l.cur.id, Err: cause}
	for _, t := range l.pending {
		if t.stored {
			t.stored, t.files = false, 0
			e.Bodies = append(e.Bodies, t.entry.Key())
		}
	}
	l.syncErrs = append(l.syncErrs, e)
	l.mustRepeat = true
	l.drop()
}

// seal ends the current file: it is durable, and says so in its last record.
func (l *Log) seal(flags byte) error {
	if err := l.syncCur(); err != nil {
		return nil // Sync says so
	}
	c := l.cur
	if c.over {
		c.index, flags = nil, flags|unindexed
	}
	err := l.write(l.record(l.buf[:0], seal, flags, appendSealed(c.index, c.end)))
	if err == nil {
		// Nothing but the seal hangs on this one: without it the file is scanned.
		err = c.f.Sync()
	}
	if err == nil {
		l.clean = flags&clean != 0
	}
	if l.cur != nil {
		l.drop()
	}
	if err != nil {
		return fmt.Errorf("seal a log file: %w", err)
	}
	return nil
}

// appendSealed ends the payload of a seal with the place where its record begins.
func appendSealed(index []byte, off int64) []byte {
	return binary.LittleEndian.AppendUint64(index, uint64(off))
}

// repair cuts the torn tail of the newest file and seals it. A disk that does not
// let it is no reason not to start: the file is scanned again next time.
func (r *recovery) repair() {
	// The process that died may not have made the names durable, old or new.
	if err := r.o.FS.SyncDir(r.o.Dir); err != nil {
		r.out.Unsealed = fmt.Errorf("sync the log directory: %w", err)
	}
	sf := r.newest()
	if sf == nil || sf.scan.sealed || sf.scan.err != nil || !sf.scan.known {
		return
	}
	if err := r.repairFile(sf); err != nil {
		r.out.Unsealed = fmt.Errorf("repair a log file: %w", err)
	}
}

func (r *recovery) repairFile(sf *scanned) error {
	s := sf.scan
	f, err := r.o.FS.Append(filepath.Join(r.o.Dir, s.name))
	if err != nil {
		return err
	}
	defer f.Close()
	if s.end < s.size {
		if err := f.Truncate(s.end); err != nil {
			return err
		}
		sf.info.Bytes = s.end
	}
	if err := f.Sync(); err != nil {
		return err
	}
	h := header{kind: seal, nonce: s.nonce, off: s.end, synced: s.end}
	var index []byte
	for _, it := range sf.items {
		index = appendItem(index, it)
	}
	if sf.indexed > maxPayload || len(index) > maxPayload-8 {
		index, h.flags = nil, unindexed
	}
	b := appendRecord(nil, h, appendSealed(index, s.end))
	if _, err := f.Write(b); err != nil {
		return errors.Join(err, f.Truncate(s.end))
	}
	sf.info.Bytes += int64(len(b))
	return f.Sync()
}
