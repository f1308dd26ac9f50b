package records

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	bolt "go.etcd.io/bbolt"
)

// The buckets of a table's file, beside metaBucket.
const (
	rowsBucket    = "rows"    // key -> the position of its last change, then its value
	changesBucket = "changes" // position -> key; its sequence is the last position

	tableIDKey    = "id"
	peerCursorKey = "peer"
	positionSize  = 8

	scanRows  = 1000
	scanBytes = 1 << 20
)

// A TableFile is a [Table] in a bbolt file, which its first write makes. It scans in the order of changes, so the cursor
// of the end later returns what has changed since. It is safe for concurrent use.
type TableFile struct {
	name    string
	writing chan struct{} // has a value during a write
	probe   probe

	wasSought bool // Wipe has looked for the file

	mu    sync.Mutex // guards the rest
	bolt  *boltFile
	fault error // why the file is not opened again
}

// NewTableFile returns the table in a file. It opens nothing yet.
func NewTableFile(name string) *TableFile {
	return &TableFile{name: name, writing: make(chan struct{}, 1), probe: probe{read: func() error { return probeFile(name) }}}
}

// open returns the file for one transaction, or nil if there is none, and none is to be made.
// Unlike openFile it does not read the whole file.
func (t *TableFile) open(ctx context.Context, create bool) (*boltFile, error) {
	if err := t.probe.await(ctx); err != nil {
		return nil, err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.bolt != nil || t.fault != nil {
		return t.bolt, t.fault
	}
	if _, err := os.Stat(t.name); errors.Is(err, fs.ErrNotExist) && !create {
		return nil, nil
	}
	err := guarded(func(func(*bolt.Tx) error) (err error) {
		t.bolt, err = openBolt(t.name, os.OpenFile)
		return err
	}, nil)
	if errors.Is(err, errDamaged) { // bolt has kept the file open
		t.fault = err
	}
	return t.bolt, err
}

// Close closes the file for good.
func (t *TableFile) Close() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.fault = fs.ErrClosed
	if t.bolt == nil {
		return nil
	}
	return t.bolt.Close()
}

// Remove closes the file, and deletes it.
func (t *TableFile) Remove() error {
	return errors.Join(t.Close(), os.RemoveAll(t.name), os.RemoveAll(t.name+LockSuffix))
}

func (t *TableFile) named(err error) error {
	if err != nil {
		return fmt.Errorf("%s: %w", t.name, err)
	}
	return nil
}

type tableTx struct{ rows, changes, meta *bolt.Bucket }

func bucketsOf(tx *bolt.Tx) tableTx {
	return tableTx{tx.Bucket([]byte(rowsBucket)), tx.Bucket([]byte(changesBucket)), tx.Bucket([]byte(metaBucket))}
}

// view calls read unless the table was never written.
func (t *TableFile) view(ctx context.Context, read func(tableTx)) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	db, err := t.open(ctx, false)
	if db == nil || err != nil {
		return t.named(err)
	}
	return t.named(guarded(db.View, func(tx *bolt.Tx) error {
		if x := bucketsOf(tx); x.rows != nil {
			read(x)
		}
		return nil
	}))
}

// Snapshot writes a consistent copy of the file, and blocks no change. The error is [fs.ErrNotExist] before the first write.
func (t *TableFile) Snapshot(w io.Writer) error {
	return t.writeFile(context.Background(), onto(w))
}

func (t *TableFile) writeFile(ctx context.Context, to ImageWriter) error {
	db, err := t.open(ctx, false)
	if db == nil || err != nil {
		return t.named(cmp.Or(err, fs.ErrNotExist))
	}
	return t.named(db.writeImage(to))
}

// Wipe overwrites what was deleted or replaced in the file, if that is due. The file's owner calls it each second, and those
// calls do not overlap.
func (t *TableFile) Wipe(ctx context.Context) (err error) {
	t.mu.Lock()
	db, fault := t.bolt, t.fault
	t.mu.Unlock()
	if fault != nil { // it is closed, or each read reports the damage
		return nil
	}
	if db == nil && !t.wasSought { // later a write opens it
		db, err = t.open(ctx, false)
		t.wasSought = err == nil
	}
	if db == nil || !db.isWipeDue() {
		return t.named(err)
	}
	return db.wipe(ctx, func(write func(*bolt.Tx) error) error {
		return t.update(ctx, func(x tableTx) error { return write(x.rows.Tx()) })
	})
}

func (t *TableFile) update(ctx context.Context, write func(tableTx) error) error {
	select {
	case t.writing <- struct{}{}:
		defer func() { <-t.writing }()
	case <-ctx.Done():
		return t.named(fmt.Errorf("an earlier write has not ended: %w", context.Cause(ctx)))
	}
	unlock, err := lockForWrite(ctx, t.name)
	if err != nil {
		return t.named(err)
	}
	db, err := t.open(ctx, true)
	if err == nil {
		err = guarded(db.Update, func(tx *bolt.Tx) error {
			if err := makeTable(tx); err != nil {
				return err
			}
			return write(bucketsOf(tx))
		})
	}
	if errors.Is(err, errRolledBack) {
		err = nil
	}
	return t.named(errors.Join(err, unlock()))
}

func makeTable(tx *bolt.Tx) error {
	if bucketsOf(tx).rows != nil {
		return nil
	}
	for _, name := range []string{rowsBucket, changesBucket, metaBucket} {
		if _, err := tx.CreateBucket([]byte(name)); err != nil {
			return err
		}
	}
	return bucketsOf(tx).meta.Put([]byte(tableIDKey), []byte(newID()))
}

func (x tableTx) get(key string) []byte {
	if stored := x.rows.Get([]byte(key)); stored != nil {
		return bytes.Clone(stored[positionSize:])
	}
	return nil
}

func (x tableTx) set(key, value []byte) error {
	if stored := x.rows.Get(key); stored != nil {
		if err := x.changes.Delete(stored[:positionSize]); err != nil {
			return err
		}
	}
	if value == nil {
		return x.rows.Delete(key)
	}
	// By the clock, a restored file does not use the positions again that its peer has passed.
	next := max(x.changes.Sequence()+1, uint64(time.Now().UnixNano()))
	position := binary.BigEndian.AppendUint64(nil, next)
	return errors.Join(x.changes.SetSequence(next), x.changes.Put(position, key), x.rows.Put(key, slices.Concat(position, value)))
}

// Get implements [Table].
func (t *TableFile) Get(ctx context.Context, keys []string) ([][]byte, error) {
	values := make([][]byte, len(keys))
	return values, t.view(ctx, func(x tableTx) {
		for i, key := range keys {
			values[i] = x.get(key)
		}
	})
}

// Update implements [Table]. It waits while [FreezeTable] holds the file.
func (t *TableFile) Update(ctx context.Context, keys []string, change func([][]byte)) error {
	return t.update(ctx, func(x tableTx) error {
		before := make([][]byte, len(keys))
		for i, key := range keys {
			before[i] = x.get(key)
		}
		after := slices.Clone(before)
		change(after)
		if slices.EqualFunc(before, after, bytes.Equal) {
			return errRolledBack // that spares the disk a commit
		}
		for i, key := range keys {
			if bytes.Equal(before[i], after[i]) {
				continue
			}
			if err := x.set([]byte(key), after[i]); err != nil {
				return err
			}
		}
		return nil
	})
}

// Scan implements [Table]. The cursor of another file stands for the start.
func (t *TableFile) Scan(ctx context.Context, cursor string, keysOnly bool) (rows []Row, next string, err error) {
	err = t.view(ctx, func(x tableTx) {
		prefix := string(x.meta.Get([]byte(tableIDKey))) + "-"
		var last uint64
		if digits, ours := strings.CutPrefix(cursor, prefix); ours {
			last, _ = strconv.ParseUint(digits, 10, 64) // what is malformed stands for the start
		}
		changes := x.changes.Cursor()
		position, key := changes.Seek(binary.BigEndian.AppendUint64(nil, last+1))
		for size := 0; position != nil && len(rows) < scanRows && size < scanBytes; position, key = changes.Next() {
			row := Row{Key: string(key)}
			if !keysOnly {
				row.Value = x.get(row.Key)
			}
			rows = append(rows, row)
			size += len(row.Value)
			last = binary.BigEndian.Uint64(position)
		}
		next = prefix + strconv.FormatUint(last, 10)
	})
	return rows, next, err
}

// PeerCursor returns what [TableFile.SavePeerCursor] has saved, or "".
func (t *TableFile) PeerCursor(ctx context.Context) (cursor string, err error) {
	err = t.view(ctx, func(x tableTx) { cursor = string(x.meta.Get([]byte(peerCursorKey))) })
	return cursor, err
}

// SavePeerCursor notes how far the table of the other origin of a pair is merged. A restore takes it back with the rows.
func (t *TableFile) SavePeerCursor(ctx context.Context, cursor string) error {
	return t.update(ctx, func(x tableTx) error { return x.meta.Put([]byte(peerCursorKey), []byte(cursor)) })
}
