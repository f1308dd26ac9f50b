package backup

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"weir/internal/storage/records"
)

// Contents are what a backup, or a store, says of its service.
type Contents interface {
	// Records returns those of some kinds, removals too.
	Records(ctx context.Context, kinds ...string) ([]records.Record, error)
	// StateFile returns a small file below the state directory of weir serve, or nil if there is none.
	StateFile(ctx context.Context, name string) ([]byte, error)
}

// Records implements [Contents].
func (s Store) Records(ctx context.Context, kinds ...string) ([]records.Record, error) {
	return readRecords(kinds, func(to string) error {
		from := filepath.Join(s.Dir, fleetFile)
		if _, err := os.Stat(from); errors.Is(err, fs.ErrNotExist) {
			from = filepath.Join(s.Dir, recordsFile)
		}
		_, err := records.Copy(ctx, from, to)
		return err
	})
}

// StateFile implements [Contents].
func (s Store) StateFile(_ context.Context, name string) ([]byte, error) {
	if s.State == "" {
		return nil, nil
	}
	text, err := os.ReadFile(filepath.Join(s.State, name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return text, err
}

// Records implements [Contents].
func (r *reader) Records(ctx context.Context, kinds ...string) ([]records.Record, error) {
	return readRecords(kinds, func(to string) error {
		e, err := r.find(storePrefix+fleetFile, storePrefix+recordsFile)
		if err != nil {
			return err
		}
		f, err := os.Create(to)
		if err != nil {
			return err
		}
		return cmp.Or(r.readAhead(ctx, e, f), f.Close())
	})
}

// StateFile implements [Contents].
func (r *reader) StateFile(ctx context.Context, name string) ([]byte, error) {
	e, err := r.find(statePrefix + name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	var text bytes.Buffer
	err = r.readAhead(ctx, e, &text)
	return text.Bytes(), err
}

// find returns the entry of the first of some paths that the backup has.
func (r *reader) find(paths ...string) (entry, error) {
	for _, path := range paths {
		if e, ok := r.loose[path]; ok {
			return e, nil
		}
	}
	return entry{}, fs.ErrNotExist
}

// readAhead is [reader.read] before a restore has begun, so it shows no progress.
func (r *reader) readAhead(ctx context.Context, e entry, to io.Writer) error {
	progress := r.progress
	r.progress = func(int64, int64) {}
	defer func() { r.progress, r.done = progress, 0 }()
	return r.read(ctx, e, to)
}

// readRecords returns some of the records that write puts into a private file. The store of an early release has none.
func readRecords(kinds []string, write func(file string) error) (_ []records.Record, err error) {
	dir, err := os.MkdirTemp("", "weir-records-")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	file := filepath.Join(dir, recordsFile)
	if err := write(file); errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	return records.ReadKinds(file, kinds...)
}
