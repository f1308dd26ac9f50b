package subscribers

import (
	"bufio"
	"cmp"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"

	"weir/internal/protocol/subscriber"
	"weir/internal/storage/disk"
)

const readBuffer = 256 << 10

// ReadSaved reads the file, or waits for the call that does. [Copy.Run] begins with it.
func (c *Copy) ReadSaved(ctx context.Context) {
	c.readSaved.Do(func() {
		if err := c.load(ctx); err != nil && ctx.Err() == nil {
			c.o.Log.Warn("the saved subscribers cannot be read to the end: the edge requests all of them from an origin", "file", c.o.File, "error", err)
		}
	})
}

// load reads the file. It uses the members before the first that is damaged.
func (c *Copy) load(ctx context.Context) error {
	if c.file.name == "" {
		return nil
	}
	f, err := disk.Private().Open(c.file.name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	defer f.Close()
	c.reading.Store(true)
	defer c.reading.Store(false)
	size, err := f.Size()
	if err != nil {
		return err
	}
	intact, damage := verify(ctx, io.NewSectionReader(f, 0, size))
	if intact.size == 0 {
		return cmp.Or(damage, io.ErrUnexpectedEOF)
	}
	changes, commits, err := c.replay(ctx, io.NewSectionReader(f, 0, intact.size))
	if commits > 0 {
		c.ready()
	}
	if err = cmp.Or(err, damage); err != nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.cursor = ""
		return err
	}
	outdated := intact.frames * int64(changes-c.Len()) / int64(max(changes, 1))
	c.file.room, c.file.whole = roomAfter(intact.frames)-outdated, commits == 0
	isCompressed := intact.frames > intact.size // by an earlier release, which would slow every start
	if isCompressed || c.file.hasRemoved {
		c.file.add(nil, true)
	}
	return nil
}

// An extent is some members at the start of a file.
type extent struct {
	size   int64 // their bytes in the file
	frames int64 // the bytes of the frames in them
}

// verify returns the members whose checksums are right, and what is wrong with the next one. A checksum stands at the
// end of its member, so a single pass would put a damaged subscriber in force before it noticed.
func verify(ctx context.Context, file *io.SectionReader) (intact extent, _ error) {
	in := bufio.NewReaderSize(file, readBuffer)
	var member gzip.Reader
	for intact.size < file.Size() {
		var frames int64
		err := cmp.Or(ctx.Err(), member.Reset(in))
		if err == nil {
			member.Multistream(false)
			frames, err = io.Copy(io.Discard, &member)
		}
		if err != nil {
			return intact, fmt.Errorf("verify what follows byte %d: %w", intact.size, err)
		}
		read, _ := file.Seek(0, io.SeekCurrent) // this one cannot fail
		intact = extent{size: read - int64(in.Buffered()), frames: intact.frames + frames}
	}
	return intact, nil
}

// replay applies the changes in some members to the copy, which is still empty, and counts them.
func (c *Copy) replay(ctx context.Context, members io.Reader) (changes, commits int, _ error) {
	in, err := gzip.NewReader(bufio.NewReaderSize(members, readBuffer))
	if err != nil {
		return 0, 0, err
	}
	first := &firstRun{copy: c, table: newTable(0, nil)}
	defer first.end()
	for change, err := range subscriber.Decode(in) {
		if err == nil {
			err = ctx.Err()
		}
		if err == nil {
			err = first.apply(change)
		}
		if err != nil {
			return changes, commits, err
		}
		changes++
		c.file.hasRemoved = c.file.hasRemoved || namesRemoved(change)
		if change.Op == subscriber.Commit {
			commits++
		}
	}
	return changes, commits, nil
}

// A firstRun gathers the subscribers of a file up to the first change of another kind. They are the whole copy, and the
// batches of an import. To index them together takes a fraction of the time, since the processor then waits for several
// slots at once.
type firstRun struct {
	copy    *Copy
	table   *table // nil: the run has ended
	count   int
	isLater bool // it is past the whole copy, whose subscribers need not be looked up among the removals
	scratch record
}

// apply is [Copy.apply].
func (f *firstRun) apply(change *subscriber.Change) error {
	isSubscriber := change.Op == subscriber.SetSubscriber
	f.isLater = f.isLater || change.Op == subscriber.Commit
	if f.count > 0 && !isSubscriber && change.Op != subscriber.Commit {
		f.end()
	}
	if f.table == nil || !isSubscriber {
		return f.copy.apply(change)
	}
	f.copy.mu.Lock()
	f.copy.cursor = ""
	isRemoved := f.isLater && f.copy.keepsRemoval(change.Subscriber.Name, change.Stamp)
	f.copy.mu.Unlock()
	if isRemoved {
		return nil
	}
	f.count++
	f.scratch = f.table.pack(f.scratch[:0], &change.Subscriber, change.Stamp)
	_, err := f.table.store(f.scratch)
	return err
}

// end gives the copy the subscribers of the run.
func (f *firstRun) end() {
	c, t := f.copy, f.table
	if t == nil {
		return
	}
	f.table = nil
	c.applying.Lock()
	defer c.applying.Unlock()
	t.secrets = c.table.secrets
	t.listAll(f.count)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.table = t
}
