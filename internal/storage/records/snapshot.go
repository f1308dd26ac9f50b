package records

import (
	"context"
	"fmt"
	"io"
	"iter"
	"time"

	bolt "go.etcd.io/bbolt"
)

// An ImageWriter receives the size of a file's image in bytes, and returns the writer for that image.
type ImageWriter = func(size int64) (io.Writer, error)

// WriteImage writes the DB's file as one transaction sees it. Changes go on meanwhile.
func (db *DB) WriteImage(to ImageWriter) error { return guarded(db.bolt.View, imageTo(to)) }

// FirstID returns the ID that the DB had first, which no adoption changes.
func (db *DB) FirstID() string { return db.firstID() }

// WriteImage is [DB.WriteImage] for a table. It does not call to if the table has no file.
func (t *TableFile) WriteImage(ctx context.Context, to ImageWriter) error {
	db, err := t.open(ctx, false)
	if db == nil || err != nil {
		return t.named(err)
	}
	return guarded(db.View, imageTo(to))
}

func imageTo(to ImageWriter) func(*bolt.Tx) error {
	return func(tx *bolt.Tx) error {
		w, err := to(tx.Size())
		if err != nil {
			return err
		}
		return writingTo(w)(tx)
	}
}

// An Image reads the records in a file that [DB.WriteImage] has written.
type Image struct{ db *DB }

// OpenImage opens such a file. It does not read all of it, so the caller verifies a checksum first.
func OpenImage(file string) (*Image, error) {
	db := &DB{opts: Options{File: file}}
	err := guarded(func(func(*bolt.Tx) error) (err error) {
		db.bolt, err = bolt.Open(file, 0o600, &bolt.Options{ReadOnly: true, Timeout: time.Nanosecond})
		return err
	}, nil)
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", file, err)
	}
	return &Image{db}, nil
}

// Close frees the file.
func (x *Image) Close() error { return x.db.Close() }

// Get is as [Store.Get].
func (x *Image) Get(ctx context.Context, kind, key string) (Record, error) {
	return x.db.Get(ctx, kind, key)
}

// ByKey yields the records of a kind that have a value, some at a time and by their keys, and at most one error.
func (x *Image) ByKey(kind string) iter.Seq2[[]Record, error] {
	return func(yield func([]Record, error) bool) {
		for from := ""; ; {
			var page []Record
			err := x.db.view(func(t *txn) (err error) {
				page, err = t.valuesFrom(kind, from)
				return err
			})
			if err == nil && len(page) == 0 || !yield(page, err) || err != nil {
				return
			}
			from = page[len(page)-1].Key + "\x00"
		}
	}
}

func (t *txn) valuesFrom(kind, from string) (page []Record, _ error) {
	all := t.bucket(recordsBucket).Bucket([]byte(kind))
	if all == nil {
		return nil, nil
	}
	c := all.Cursor()
	for key, _ := c.Seek([]byte(from)); key != nil && len(page) < pageRecords; key, _ = c.Next() {
		r, _, err := t.get(kind, string(key))
		if err != nil {
			return nil, err
		}
		if r.Value != nil {
			page = append(page, r)
		}
	}
	return page, nil
}
