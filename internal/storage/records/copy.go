package records

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"weir/internal/base/backoff"
)

const (
	// headBytes cover both of bolt's meta pages, whatever the size of a page. Each commit changes one of them.
	headBytes = 128 << 10
	copyTries = 1000
)

// Copy makes a consistent copy of a file of records, which another process may be writing, and verifies it. It
// returns the ID that the store had first, which no adoption changes.
func Copy(ctx context.Context, from, to string) (id string, err error) {
	id, _, err = CopyAndSum(ctx, from, to, io.Discard)
	return id, err
}

// CopyAndSum is [Copy]. If a running origin hands the copy out, it also writes that to tee, and returns its SHA-256.
// Otherwise the sum is nil, and the file is read again until no change comes between.
func CopyAndSum(ctx context.Context, from, to string, tee io.Writer) (id string, sum []byte, err error) {
	sum, err = fetchFile(ctx, from, to, tee)
	if errors.Is(err, ErrNotServed) {
		err = copyBetweenCommits(ctx, from, to)
	}
	if err != nil {
		return "", nil, err
	}
	db := &DB{opts: Options{File: from}}
	if db.bolt, err = openFile(to, os.OpenFile); err != nil {
		return "", nil, fmt.Errorf("%s: %w", from, err)
	}
	err = errors.Join(db.readIdentity(), db.Close())
	return db.firstID(), sum, err
}

// CopyTable copies the file of a [TableFile] that a running origin has open, also to tee, and returns its SHA-256. After
// [ErrNotServed], use [FreezeTable].
func CopyTable(ctx context.Context, from, to string, tee io.Writer) (sum []byte, err error) {
	return fetchFile(ctx, from, to, tee)
}

// ServedID returns what [Copy] would, without a copy. The error is [ErrNotServed] unless a running origin has the file open.
func ServedID(ctx context.Context, file string) (string, error) {
	served, err := dialFile(ctx, file)
	if err != nil {
		return "", err
	}
	return served.id, served.conn.Close()
}

func (db *DB) firstID() string {
	is, _, _ := db.state()
	return cmp.Or(is.First, is.ID)
}

func copyBetweenCommits(ctx context.Context, from, to string) error {
	content, err := readFile(ctx, from)
	if err != nil {
		return err
	}
	return os.WriteFile(to, content, 0o600)
}

func readFile(ctx context.Context, name string) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	content, err := readBetweenCommits(ctx, f, info.Size())
	if err != nil {
		return nil, fmt.Errorf("copy %s: %w", name, err)
	}
	return content, nil
}

// readBetweenCommits reads a file until no commit comes meanwhile. A transaction that has not committed yet writes
// only to pages that the last commit does not use.
func readBetweenCommits(ctx context.Context, f io.ReaderAt, size int64) ([]byte, error) {
	content := bytes.NewBuffer(make([]byte, 0, size+bytes.MinRead))
	head := make([]byte, headBytes)
	for range copyTries {
		content.Reset()
		if _, err := content.ReadFrom(io.NewSectionReader(f, 0, 1<<62)); err != nil {
			return nil, err
		}
		n, err := f.ReadAt(head, 0)
		if err != nil && err != io.EOF {
			return nil, err
		}
		if bytes.HasPrefix(content.Bytes(), head[:n]) {
			return content.Bytes(), nil
		}
		if !backoff.Sleep(ctx, 20*time.Millisecond) {
			return nil, context.Cause(ctx)
		}
	}
	return nil, errors.New("it changes without a pause, and its origin hands out no copy: run this on the origin's machine as root or as its user, or try again later")
}
