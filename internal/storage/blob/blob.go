// Package blob stores objects by key: in memory, on a disk, or (package s3) in a bucket.
//
// An object is written whole or not at all, and is never changed, only replaced or deleted. All
// stores behave alike, as package blobtest checks, and are safe for concurrent use.
package blob

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"strings"
	"time"
	"unicode"
)

// Errors of stores, for errors.Is.
var (
	ErrNotFound = errors.New("no such object")
	ErrBadKey   = errors.New("invalid key")
	ErrNoSpace  = errors.New("no space left")
)

// A Store holds objects. Keys are paths that [CheckKey] accepts. No key may be a directory of
// another, as "a" is of "a/b": disks and some S3 servers cannot hold both.
//
// Only ErrNotFound says that an object does not exist. After any other error it may.
type Store interface {
	// Put stores the first size bytes of r, replacing what key had. The object is durable when
	// Put returns nil. After an error key has the old object or the whole new one. If r has
	// fewer bytes, the error is io.ErrUnexpectedEOF. Put does not use r after it has returned.
	Put(ctx context.Context, key string, r io.Reader, size int64) error
	// Get opens n bytes of an object from off on; with a negative n, all from there. A range is
	// cut at the object's end, so it may be empty. A body that breaks off ends with an error other
	// than io.EOF. ctx covers the reading too. The caller closes the body.
	Get(ctx context.Context, key string, off, n int64) (io.ReadCloser, error)
	// Stat describes an object.
	Stat(ctx context.Context, key string) (Info, error)
	// List yields the objects whose keys begin with prefix and are greater than after, sorted by
	// their bytes. An error is the last thing that it yields. The loop may call the store.
	List(ctx context.Context, prefix, after string) iter.Seq2[Info, error]
	// Delete removes an object. It is no error if there is none.
	Delete(ctx context.Context, key string) error
}

// Info describes an object.
type Info struct {
	Key      string
	Size     int64
	Modified time.Time // by the store's clock, to the second at least
	Tag      string    // changes when other bytes replace the object; on a disk it is made of Size and Modified
}

// Limits of keys. S3 allows 1,024 bytes, of which a bucket's prefix takes some.
const (
	maxKey     = 768
	maxElement = 255
)

// CheckKey returns ErrBadKey unless key is a relative path in UTF-8 with slashes, which does not
// begin with a dot and has no backslash, no control character, and no element "", "." or "..".
func CheckKey(key string) error {
	ok := fs.ValidPath(key) && key[0] != '.' && len(key) <= maxKey &&
		!strings.ContainsFunc(key, func(r rune) bool { return r == '\\' || unicode.IsControl(r) })
	for element := range strings.SplitSeq(key, "/") {
		ok = ok && len(element) <= maxElement
	}
	if !ok {
		return fmt.Errorf("%w %.100q: it must be a relative path of at most %d bytes, without a leading dot, backslashes or control characters", ErrBadKey, key, maxKey)
	}
	return nil
}

// CheckCall is what a store checks before it begins: ctx, the key, and a size or an offset.
func CheckCall(ctx context.Context, key string, bytes int64) error {
	if bytes < 0 {
		return fmt.Errorf("negative size or offset %d", bytes)
	}
	if err := CheckKey(key); err != nil {
		return err
	}
	return ctx.Err()
}

// ReadAll returns a whole object, or an error if it has more than limit bytes.
func ReadAll(ctx context.Context, s Store, key string, limit int64) ([]byte, error) {
	body, err := s.Get(ctx, key, 0, -1)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	data, err := io.ReadAll(io.LimitReader(body, limit+1))
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", key, err)
	}
	if int64(len(data)) > limit {
		return nil, fmt.Errorf("read %s: it has more than %d bytes", key, limit)
	}
	return data, nil
}

// clip cuts a range at the end of an object.
func clip(size, off, n int64) (from, length int64) {
	from = min(off, size)
	if n < 0 {
		return from, size - from
	}
	return from, min(n, size-from)
}

// An exactReader reads left bytes of r while ctx lasts. It fails if r has fewer.
type exactReader struct {
	ctx  context.Context
	r    io.Reader
	left int64
}

func (e *exactReader) Read(p []byte) (int, error) {
	if e.left == 0 {
		return 0, io.EOF
	}
	if err := e.ctx.Err(); err != nil {
		return 0, err
	}
	n, err := e.r.Read(p[:min(int64(len(p)), e.left)])
	e.left -= int64(n)
	if err == io.EOF && e.left > 0 {
		err = io.ErrUnexpectedEOF
	}
	return n, err
}
