package subscribers

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"io"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/protocol/subscriber"
	"weir/internal/storage/disk"
)

const (
	maxPending = 4 << 20 // bytes of changes that wait for the disk; beyond that the file is written anew
	retrySave  = 5 * time.Second

	// After a removal the file is written anew at once. The next such write waits for as long as this one would take at
	// eraseRate, in bytes a second, so a large service that removes customers all day does not keep the disk busy.
	eraseRate       = 256 << 10
	leastErasePause = time.Second
)

// A file has the frames of the feed: a whole copy, and then the batches since. Each write is a member of gzip, for its
// checksum. The members are not compressed, since inflating them would take as long as all the rest of a start.
type file struct {
	name    string
	wake    chan struct{}
	trouble atomic.Pointer[string] // why it cannot be written
	room    int64                  // how many bytes may be appended before it is written anew; only for save
	size    int64                  // of its last whole copy; likewise

	mu      sync.Mutex // guards the rest
	pending []byte
	whole   bool // the next write has to replace the file
	// hasRemoved says that the file, with what is pending, has the name of a removed subscriber.
	hasRemoved bool
}

// add has a batch saved, or else the whole copy.
func (f *file) add(frames []byte, whole bool) {
	removes := !whole && hasRemoval(frames)
	f.mu.Lock()
	f.hasRemoved = f.hasRemoved || removes
	f.whole = f.whole || whole || len(f.pending) > maxPending
	if f.whole {
		f.pending = nil
	} else {
		f.pending = append(f.pending, frames...)
	}
	f.mu.Unlock()
	select {
	case f.wake <- struct{}{}:
	default:
	}
}

func hasRemoval(frames []byte) bool {
	for change, err := range subscriber.Decode(bytes.NewReader(frames)) {
		if err != nil || namesRemoved(change) {
			return true
		}
	}
	return false
}

// namesRemoved reports whether a change is a removal with the subscriber's name.
func namesRemoved(change *subscriber.Change) bool {
	return change.Op == subscriber.RemoveSubscriber && !strings.HasPrefix(change.Name, hashedPrefix)
}

// roomAfter returns how many bytes may be appended to a whole copy of a size.
func roomAfter(size int64) int64 { return size/4 + 64<<10 }

// save writes what is pending until ctx is done, and then once more.
func (c *Copy) save(ctx context.Context) {
	f := c.file
	var mayErase time.Time
	var erase <-chan time.Time // nil: no removal waits for that time
	for f.name != "" {
		select {
		case <-f.wake:
		case <-erase:
		case <-ctx.Done():
			if len(f.wake) == 0 {
				return
			}
			<-f.wake
		}
		f.mu.Lock()
		erases := f.hasRemoved && !time.Now().Before(mayErase)
		frames, whole := f.pending, f.whole || erases || int64(len(f.pending)) > f.room
		f.pending, f.whole, f.hasRemoved = nil, false, f.hasRemoved && !whole
		erase = nil
		if f.hasRemoved {
			erase = time.After(time.Until(mayErase))
		}
		f.mu.Unlock()
		var err error
		if whole {
			err = c.replaceFile()
		} else if len(frames) > 0 {
			err = f.append(frames)
		}
		if erases {
			mayErase = time.Now().Add(max(leastErasePause, time.Duration(f.size)*time.Second/eraseRate))
		}
		if err == nil {
			f.trouble.Store(nil)
			continue
		}
		text := "subscribers cannot be saved, so a restart needs an origin: " + err.Error()
		before := f.trouble.Swap(&text)
		if before == nil {
			c.o.Log.Warn("subscribers cannot be saved, so a restart needs an origin", "file", f.name, "error", err)
		}
		if !backoff.Sleep(ctx, retrySave) {
			return
		}
		f.add(nil, true)
	}
}

func (f *file) append(frames []byte) error {
	to, err := disk.Private().Append(f.name)
	if err != nil {
		return err
	}
	f.room -= int64(len(frames))
	err = writeMember(to, func(w io.Writer) error {
		_, err := w.Write(frames)
		return err
	})
	return errors.Join(err, to.Sync(), to.Close())
}

// writeMember appends what write writes, as one member of a gzip file.
func writeMember(to io.Writer, write func(io.Writer) error) error {
	out := bufio.NewWriterSize(to, 64<<10)
	packed, _ := gzip.NewWriterLevel(out, gzip.NoCompression) // the level is valid
	return errors.Join(write(packed), packed.Close(), out.Flush())
}

func (c *Copy) replaceFile() error {
	fsys, name := disk.Private(), c.file.name
	if err := fsys.MkdirAll(filepath.Dir(name)); err != nil {
		return err
	}
	return disk.ReplaceBy(fsys, name, func(to io.Writer) error { return writeMember(to, c.writeWhole) })
}

// writeWhole writes the copy while changes go on. Those are saved afterwards, and until then the file has no cursor.
func (c *Copy) writeWhole(w io.Writer) error {
	var frames []byte
	c.mu.RLock()
	t, cursor := c.table, c.cursor
	for name := range c.packages {
		frames = c.packageChange(name).Append(frames)
	}
	for key, stamp := range c.history.removals {
		frames = (&subscriber.Change{Op: subscriber.RemoveSubscriber, Name: key, Stamp: stamp}).Append(frames)
	}
	c.mu.RUnlock()
	change := subscriber.Change{Op: subscriber.SetSubscriber}
	var size int64
	for i, more := 0, true; more; i++ {
		c.mu.RLock()
		if i < len(t.chunks) {
			for r := range t.in(i) {
				t.unpack(r, &change.Subscriber)
				change.Stamp = r.stamp()
				frames = change.Append(frames)
			}
		}
		more = i+1 < len(t.chunks)
		if !more {
			if c.cursor != cursor || len(c.history.offers) > 0 { // after a restart, a reset finds those again
				cursor = ""
			}
			frames = (&subscriber.Change{Op: subscriber.Commit, Cursor: cursor}).Append(frames)
		}
		c.mu.RUnlock()
		if _, err := w.Write(frames); err != nil {
			return err
		}
		size, frames = size+int64(len(frames)), frames[:0]
	}
	c.file.size, c.file.room = size, roomAfter(size)
	return nil
}
