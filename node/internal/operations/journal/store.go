package journal

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"weir/internal/storage/disk"
	"weir/internal/storage/records"
)

// A Line is an entry as a store has it.
type Line struct {
	Key   string          `json:"key"`
	Value json.RawMessage `json:"value"`
}

// A Store keeps the entries of a journal, and may be shared with other processes. Its calls do not overlap.
type Store interface {
	// Append returns when the lines are durable.
	Append(ctx context.Context, lines []Line) error
	// Next returns the lines that were added since its last call, and possibly earlier ones. It may return some with an error.
	Next(ctx context.Context) ([]Line, error)
	// Replace gives the lines with these keys other values.
	Replace(ctx context.Context, values map[string]json.RawMessage) error
	// Forget deletes the lines with these keys.
	Forget(ctx context.Context, keys map[string]bool) error
}

// InRecords returns a store of the records of one kind, which a pair mirrors and a fleet shares.
func InRecords(s records.Store, kind string) Store {
	r := &recordStore{store: s, kind: kind}
	r.feed = records.NewFeed(s, kind, func(page []records.Record) {
		for _, one := range page {
			if one.Value != nil {
				r.read = append(r.read, Line{one.Key, one.Value})
			}
		}
	})
	return r
}

type recordStore struct {
	store records.Store
	kind  string
	feed  *records.Feed
	read  []Line // by the feed, since the last Next
}

// Append implements [Store]. Its records have version 0, so that a blank store stays one that fits any peer.
func (s *recordStore) Append(ctx context.Context, lines []Line) error {
	var all []records.Record
	for _, l := range lines {
		all = append(all, records.Record{Kind: s.kind, Key: l.Key, Value: l.Value})
	}
	return s.store.Merge(ctx, false, all...)
}

// Next implements [Store].
func (s *recordStore) Next(ctx context.Context) (lines []Line, err error) {
	err = s.feed.Sync(ctx)
	lines, s.read = s.read, nil
	return lines, err
}

// revisedVersion is above that of a line as it was appended, also after a move into a database.
const revisedVersion = 2

// Replace implements [Store]. Origins that do the same write the same records, and so have no conflict.
func (s *recordStore) Replace(ctx context.Context, values map[string]json.RawMessage) error {
	var all []records.Record
	for key, value := range values {
		all = append(all, records.Record{Kind: s.kind, Key: key, Value: value, Version: revisedVersion})
	}
	return s.store.Merge(ctx, false, all...)
}

// Forget implements [Store].
func (s *recordStore) Forget(ctx context.Context, keys map[string]bool) error {
	var all []records.Change
	for key := range keys {
		r, err := s.store.Get(ctx, s.kind, key) // a move into a database has given it a version
		if err != nil {
			return err
		}
		all = append(all, records.Change{Kind: s.kind, Key: key, Replaces: r.Version, Forget: true})
	}
	return s.store.Write(ctx, all...)
}

// InFile returns a store in a file with a line of JSON for each entry; nil for "". The file takes no lock, since two
// edges use one directory during an upgrade.
func InFile(name string) Store {
	if name == "" {
		return nil
	}
	return &fileStore{name: name}
}

type fileStore struct {
	name   string
	file   fs.FileInfo // that Next has read; nil: none
	offset int64       // up to where
}

// Append implements [Store].
func (s *fileStore) Append(_ context.Context, lines []Line) error {
	dir := filepath.Dir(s.name)
	if err := disk.OS().MkdirAll(dir); err != nil {
		return err
	}
	f, err := os.OpenFile(s.name, os.O_RDWR|os.O_APPEND|os.O_CREATE, 0o640)
	if err != nil {
		return err
	}
	text, err := format(lines)
	size, _ := f.Seek(0, io.SeekEnd) // after an error it is 0, and Write fails too
	if last := []byte{'\n'}; size > 0 {
		_, _ = f.ReadAt(last, size-1)
		if last[0] != '\n' { // a crash has cut the last line off
			text = append([]byte{'\n'}, text...)
		}
	}
	if err == nil {
		_, err = f.Write(text)
	}
	if err = errors.Join(err, f.Sync(), f.Close()); err == nil && size == 0 {
		err = disk.OS().SyncDir(dir)
	}
	return err
}

// Next implements [Store].
func (s *fileStore) Next(context.Context) (lines []Line, damage error) {
	f, err := os.Open(s.name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	if s.file == nil || !os.SameFile(s.file, info) || info.Size() < s.offset {
		s.file, s.offset = info, 0
	}
	text, err := io.ReadAll(io.NewSectionReader(f, s.offset, info.Size()-s.offset))
	if err != nil {
		return nil, err
	}
	text = text[:bytes.LastIndexByte(text, '\n')+1] // another process may be writing the rest
	s.offset += int64(len(text))
	for one := range bytes.Lines(text) {
		var l Line
		if err := json.Unmarshal(one, &l); err != nil {
			damage = fmt.Errorf("%s: %w: %w", s.name, errDamaged, err)
		} else {
			lines = append(lines, l)
		}
	}
	return lines, damage
}

var errDamaged = errors.New("a damaged line is left out")

// Replace implements [Store].
func (s *fileStore) Replace(ctx context.Context, values map[string]json.RawMessage) error {
	return s.rewrite(ctx, func(lines []Line) []Line {
		for i, l := range lines {
			if value := values[l.Key]; value != nil {
				lines[i].Value = value
			}
		}
		return lines
	})
}

// Forget implements [Store].
func (s *fileStore) Forget(ctx context.Context, keys map[string]bool) error {
	return s.rewrite(ctx, func(lines []Line) []Line {
		return slices.DeleteFunc(lines, func(l Line) bool { return keys[l.Key] })
	})
}

func (s *fileStore) rewrite(ctx context.Context, edit func([]Line) []Line) error {
	s.file = nil
	lines, err := InFile(s.name).Next(ctx)
	if err != nil && !errors.Is(err, errDamaged) {
		return err
	}
	text, err := format(edit(lines))
	if err != nil {
		return err
	}
	return disk.ReplaceShared(disk.OS(), s.name, text)
}

func format(lines []Line) ([]byte, error) {
	var text bytes.Buffer
	for _, l := range lines {
		if err := json.NewEncoder(&text).Encode(l); err != nil {
			return nil, err
		}
	}
	return text.Bytes(), nil
}
