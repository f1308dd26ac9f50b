package records

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"iter"
	"time"

	bolt "go.etcd.io/bbolt"
)

// An ImageWriter receives the size of a file's image in bytes, and returns the writer for that image.
type ImageWriter = func(size int64) (io.Writer, error)

// WriteImage writes the DB's file as one transaction sees it, without what was deleted before. Changes go on meanwhile.
func (db *DB) WriteImage(to ImageWriter) error { return db.bolt.writeImage(to) }

// FirstID returns the ID that the DB had first, which no adoption changes.
func (db *DB) FirstID() string { return db.firstID() }

// WriteImage is [DB.WriteImage] for a table. It does not call to if the table has no file.
func (t *TableFile) WriteImage(ctx context.Context, to ImageWriter) error {
	db, err := t.open(ctx, false)
	if db == nil || err != nil {
		return t.named(err)
	}
	return db.writeImage(to)
}

// An Image reads the records in a file that [DB.WriteImage] has written.
type Image struct{ db *DB }

// OpenImage opens such a file. It does not read all of it, so the caller verifies a checksum first.
func OpenImage(file string) (*Image, error) {
	db := &DB{opts: Options{File: file}}
	err := guarded(func(func(*bolt.Tx) error) (err error) {
		db.bolt, err = openWith(file, bolt.Options{ReadOnly: true, Timeout: time.Nanosecond})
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
func (x *Image) ByKey(kind string) iter.Seq2[[]Record, error] { return x.Except(kind, nil) }

// A Skip reports whether a record is left out, by its key and a text that begins with the JSON of its value. It must keep
// neither.
type Skip func(key, value []byte) bool

// pageKeys is after how many keys a page ends, even if all were skipped.
const pageKeys = 50_000

// Except is [Image.ByKey] without the records that skip leaves out, which are not decoded. A page may thus be empty.
func (x *Image) Except(kind string, skip Skip) iter.Seq2[[]Record, error] {
	return func(yield func([]Record, error) bool) {
		for from := []byte{}; from != nil; {
			var page []Record
			err := x.db.view(func(t *txn) (err error) {
				page, from, err = t.valuesFrom(kind, from, skip)
				return err
			})
			if err == nil && len(page) == 0 && skip == nil {
				continue
			}
			if !yield(page, err) || err != nil {
				return
			}
		}
	}
}

// valuesFrom returns a page, and the key with which the next begins; nil: there is none.
func (t *txn) valuesFrom(kind string, from []byte, skip Skip) (page []Record, next []byte, _ error) {
	all := t.bucket(recordsBucket).Bucket([]byte(kind))
	if all == nil {
		return nil, nil, nil
	}
	c := all.Cursor()
	key, text := c.Seek(from)
	for n := 0; key != nil && n < pageKeys && len(page) < pageRecords; key, text = c.Next() {
		n++
		// The kind and the key come first, and have their quotes escaped.
		if _, value, found := bytes.Cut(text, []byte(`"value":`)); skip != nil && found && skip(key, value) {
			continue
		}
		r, _, err := t.get(kind, string(key))
		if err != nil {
			return nil, nil, err
		}
		if r.Value != nil {
			page = append(page, r)
		}
	}
	return page, bytes.Clone(key), nil
}
