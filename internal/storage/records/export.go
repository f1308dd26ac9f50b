package records

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	bolt "go.etcd.io/bbolt"
	"golang.org/x/sys/unix"
)

// An Export is all that an embedded store has, on its way into a shared one.
type Export struct {
	File     string
	ID       string
	Position uint64   // of its last change
	Members  []string // the stores that it shares a pair or a bucket with
	Records  []Record
}

// ReadExport reads a file of records, which another process may be writing. It leaves the file as it is.
func ReadExport(ctx context.Context, file string) (*Export, error) {
	var unread error
	b, err := openFile("", func(string, int, os.FileMode) (f *os.File, _ error) {
		f, unread = namelessCopy(ctx, file)
		return f, unread
	})
	if unread != nil {
		return nil, unread
	} else if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	db := &DB{opts: Options{File: file}, bolt: b}
	defer db.Close()
	if err := db.readIdentity(); err != nil {
		return nil, err
	}
	x := &Export{File: file, ID: db.is.ID, Position: db.at.Position}
	for page, err := range db.Pages() {
		if err != nil {
			return nil, err
		}
		x.Records = append(x.Records, page...)
	}
	return x, db.view(func(t *txn) error {
		return t.bucket(membersBucket).ForEach(func(id, _ []byte) error { x.Members = append(x.Members, string(id)); return nil })
	})
}

// namelessCopy returns a consistent copy of a file of records.
func namelessCopy(ctx context.Context, file string) (*os.File, error) {
	f, err := namelessFile()
	if err != nil {
		return nil, err
	}
	err = fetchInto(ctx, file, f)
	if errors.Is(err, ErrNotServed) {
		err = refill(ctx, f, file)
	}
	if err != nil {
		_ = f.Close() // it has no name, so nothing is lost
		return nil, err
	}
	return f, nil
}

// refill replaces what f has by the content of a file.
func refill(ctx context.Context, f *os.File, file string) error {
	content, err := readFile(ctx, file)
	if err != nil {
		return err
	}
	if _, err := f.WriteAt(content, 0); err != nil {
		return err
	}
	return f.Truncate(int64(len(content)))
}

// ReadKinds returns the records of some kinds in a file that [Copy] has made, removals too. It reads no others.
func ReadKinds(file string, kinds ...string) (all []Record, _ error) {
	b, err := openWith(file, bolt.Options{ReadOnly: true, Timeout: time.Nanosecond})
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	db := &DB{opts: Options{File: file}, bolt: b}
	defer db.Close()
	err = db.view(func(t *txn) error {
		for after := uint64(0); ; {
			page, err := t.changes(kinds, after)
			if len(page) == 0 {
				return err
			}
			all = append(all, page...)
			after = page[len(page)-1].Position
		}
	})
	return all, err
}

// ChangeKind is the kind of the records that say who changed what. Nothing depends on them.
const ChangeKind = "change"

// LinkKind is the kind of the records that list viewers' links. A link plays without its record.
const LinkKind = "link"

// Count returns how many records have a value, without those of [ChangeKind] and [LinkKind].
func (x *Export) Count() (n int) {
	for _, r := range x.Records {
		if r.Value != nil && r.Kind != ChangeKind && r.Kind != LinkKind {
			n++
		}
	}
	return n
}

// Receipts returns the records that note the move in the shared store. The version of the first says how far it went.
func (x *Export) Receipts() []Record {
	all := []Record{Member(x.ID)}
	all[0].Version += 1 + int64(x.Position)
	for _, id := range x.Members {
		all = append(all, Member(id))
	}
	return all
}

// IsMoved reports, by the record of its ID among the members, whether the shared store has all of it.
func (x *Export) IsMoved(member Record) bool { return member.Version >= x.Receipts()[0].Version }

// namelessFile returns a file in memory: a container may have no directory to write to.
func namelessFile() (*os.File, error) {
	fd, err := unix.MemfdCreate("records", unix.MFD_CLOEXEC)
	if err != nil {
		return nil, os.NewSyscallError("memfd_create", err)
	}
	return os.NewFile(uintptr(fd), "records"), nil
}
