package records

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"
	"syscall"
	"time"

	bolt "go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"

	"weir/internal/storage/disk"
)

// The buckets of the file. Positions are eight bytes, big-endian.
const (
	recordsBucket = "records" // a bucket for each kind: key -> Record
	feedsBucket   = "feeds"   // a bucket for each kind: position -> key; its sequence is the last position
	runsBucket    = "runs"    // position -> the process that made the changes from there on
	membersBucket = "members" // ID of a store that belongs to this one -> the cursor up to which its changes were merged
	metaBucket    = "meta"    // identityKey -> identity, sealKey -> seal
)

const (
	// ReserveSuffix ends the name of a file that holds room for removals on a full disk.
	ReserveSuffix = ".reserve"
	reserveBytes  = 1 << 20

	damagedSuffix = ".damaged-"

	leastGrowth = 32 << 10 // bytes that are added to a file at once
)

var errDamaged = errors.New("it is damaged")

func newID() string { return strings.ToLower(rand.Text()[:16]) }

// openBolt opens or makes a database with room to grow. To map a larger file, bolt has the writer wait for all readers,
// among which may be a backup.
func openBolt(name string, open func(string, int, os.FileMode) (*os.File, error)) (*boltFile, error) {
	o := bolt.Options{Timeout: time.Nanosecond, FreelistType: bolt.FreelistMapType, OpenFile: open}
	spare := spareAddresses()
	if spare == 0 {
		return openWith(name, o)
	}
	var size int64
	if info, err := os.Stat(name); err == nil { // else it is new, or bolt says why not
		size = info.Size()
	}
	roomy := o
	roomy.InitialMmapSize = int(size + spare)
	b, err := openWith(name, roomy)
	if errors.Is(err, syscall.ENOMEM) {
		return openWith(name, o)
	} else if err != nil {
		return nil, err
	}
	b.AllocSize = int(min(max(size/8, leastGrowth), int64(b.AllocSize))) // else a large map makes each file 16 MiB
	return b, nil
}

// openFile opens or makes a database, and verifies it: a copy that was made while it was written may be torn.
func openFile(name string, open func(string, int, os.FileMode) (*os.File, error)) (*boltFile, error) {
	return openUnless(func(*bolt.Tx) bool { return false }, name, open)
}

// openUnless is openFile, but checks only the size of a file that isTrusted.
func openUnless(isTrusted func(*bolt.Tx) bool, name string, open func(string, int, os.FileMode) (*os.File, error)) (b *boltFile, err error) {
	var file *os.File
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if p := recover(); p != nil {
			b, err = nil, fmt.Errorf("%w: %v", errDamaged, p)
			_ = file.Close() // bolt cannot, in the middle of its call
		}
	}()
	b, err = openBolt(name, func(name string, flag int, mode os.FileMode) (_ *os.File, err error) {
		file, err = open(name, flag, mode)
		return file, err
	})
	switch _, ofSystem := errors.AsType[syscall.Errno](err); {
	case errors.Is(err, bolterrors.ErrTimeout):
		return nil, disk.ErrLocked
	case ofSystem:
		return nil, err
	case err != nil:
		return nil, fmt.Errorf("%w: %w", errDamaged, err)
	}
	err = b.View(func(tx *bolt.Tx) error {
		if info, err := file.Stat(); err != nil || info.Size() < tx.Size() {
			return cmp.Or(err, io.ErrUnexpectedEOF)
		}
		if isTrusted(tx) {
			return nil
		}
		return verify(tx)
	})
	if err != nil {
		return nil, errors.Join(fmt.Errorf("%w: %w", errDamaged, err), b.Close())
	}
	return b, nil
}

// guarded runs a transaction. A page that the disk cannot read is an error, and does not end the process.
func guarded(run func(func(*bolt.Tx) error) error, f func(*bolt.Tx) error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("%w: %v", errDamaged, p)
		}
	}()
	return run(f)
}

func verify(tx *bolt.Tx) error {
	if err := readAhead(context.Background(), tx); err != nil {
		return err
	}
	if err := verifyPages(tx); err != nil {
		return err
	}
	return verifyValues(context.Background(), tx)
}

// readAhead reads the file from its start to its end. Through bolt's map the system would read one page at a time, which
// takes ten times as long.
func readAhead(ctx context.Context, tx *bolt.Tx) error {
	_, err := tx.WriteTo(discardUntil{ctx})
	return err
}

// discardUntil is a writer that fails once its context is done.
type discardUntil struct{ ctx context.Context }

func (d discardUntil) Write(p []byte) (int, error) { return len(p), d.ctx.Err() }

// verifyPages checks the tree of pages. No transaction may write meanwhile.
func verifyPages(tx *bolt.Tx) (err error) {
	for problem := range tx.Check() {
		err = cmp.Or(err, problem)
	}
	return err
}

func verifyValues(ctx context.Context, tx *bolt.Tx) error {
	all := tx.Bucket([]byte(recordsBucket))
	if all == nil {
		return nil
	}
	return all.ForEachBucket(func(kind []byte) error {
		return all.Bucket(kind).ForEach(func(key, text []byte) error {
			if !json.Valid(text) {
				return fmt.Errorf("%.120q cannot be read", Label(string(kind), string(key)))
			}
			return ctx.Err()
		})
	})
}

// openOrReplace opens the file. A damaged one is replaced, so that live channels do not wait for an operator.
func (db *DB) openOrReplace() (err error) {
	name := db.opts.File
	if err := os.MkdirAll(filepath.Dir(name), 0o750); err != nil {
		return err
	}
	if info, err := os.Stat(name); errors.Is(err, os.ErrNotExist) || err == nil && info.Size() == 0 { // bolt would make a new one
		if err := db.replaceLost(errors.New("it is missing or empty")); err != nil {
			return err
		}
	}
	bySeal := func(tx *bolt.Tx) bool {
		db.wasSealed = isSealed(tx) && (&txn{Tx: tx}).readState() == nil // damage there would fail the start
		return db.wasSealed
	}
	if db.bolt, err = openUnless(bySeal, name, os.OpenFile); errors.Is(err, errDamaged) {
		if err = db.replaceLost(err); err == nil {
			db.bolt, err = openFile(name, os.OpenFile)
		}
	}
	if err != nil {
		return err
	}
	entries, _ := os.ReadDir(filepath.Dir(name)) // without them there is only the log line
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), filepath.Base(name)+damagedSuffix) {
			db.damaged = append(db.damaged, filepath.Join(filepath.Dir(name), e.Name()))
		}
	}
	db.reserve()
	return nil
}

// WasDamaged reports whether a damaged file lay beside the DB's when it was opened.
func (db *DB) WasDamaged() bool { return len(db.damaged) > 0 }

// openVolatile opens a database in a file that has no name.
func (db *DB) openVolatile() (err error) {
	db.bolt, err = openWith("records", bolt.Options{NoSync: true, NoGrowSync: true, FreelistType: bolt.FreelistMapType,
		OpenFile: func(string, int, os.FileMode) (*os.File, error) { return namelessFile() }})
	return err
}

// reserve makes the reserve if it is missing and there is room.
func (db *DB) reserve() {
	name := db.opts.File + ReserveSuffix
	if _, err := os.Stat(name); err != nil {
		p := make([]byte, reserveBytes)
		_, _ = rand.Read(p) // a file system that compresses would take no room for zeros
		if os.WriteFile(name, p, 0o600) != nil {
			_ = os.Remove(name) // Run tries again
		}
	}
}

func isFull(err error) bool {
	// bolt passes on only the text of some errors.
	return err != nil && (strings.Contains(err.Error(), syscall.ENOSPC.Error()) || strings.Contains(err.Error(), syscall.EDQUOT.Error()))
}

// Snapshot writes a consistent copy of the open file, and blocks no change. Another process uses [Copy].
func (db *DB) Snapshot(w io.Writer) error { return db.WriteImage(onto(w)) }

func onto(w io.Writer) ImageWriter { return func(int64) (io.Writer, error) { return w, nil } }
