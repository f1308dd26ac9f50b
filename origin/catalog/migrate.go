package catalog

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"time"

	"weir/internal/storage/records"
)

// journalFile is where releases without records kept the entries. Each line is a JSON list of changes.
const journalFile = "changes.jsonl"

type journalChange struct {
	Key     string    `json:"key"`
	Value   *value    `json:"value"` // nil: removed
	Expires time.Time `json:"expires"`
	Time    int64     `json:"time"` // in Unix microseconds
}

// migrate merges a journal into the records, and leaves the file as it is. A record notes that it has, so that dropped
// programmes do not return at each start.
func migrate(ctx context.Context, store records.Store, file string) error {
	text, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	note, err := store.Get(ctx, recordKind, fmt.Sprintf("migrated/%x", sha256.Sum256(text)))
	if err != nil || note.Value != nil {
		return err
	}
	last, lines := map[string]journalChange{}, slices.Collect(bytes.Lines(text))
	for i, line := range lines {
		var batch []journalChange
		// A crash may tear the last line, which was never confirmed. The first was written with its file.
		if err := json.Unmarshal(line, &batch); err != nil && (i == 0 || i < len(lines)-1) {
			return fmt.Errorf("%s: line %d: %w: fix or delete that line", file, i+1, err)
		}
		for _, c := range batch {
			if c.Time >= last[c.Key].Time {
				last[c.Key] = c
			}
		}
	}
	var all []records.Record
	for _, key := range slices.Sorted(maps.Keys(last)) {
		c := last[key]
		r := records.Record{Kind: recordKind, Key: key, Version: c.Time / 1000}
		if c.Value != nil {
			c.Value.Expires = c.Expires
			r.Value, _ = json.Marshal(c.Value) // it came from JSON
		}
		all = append(all, r)
	}
	note.Value = json.RawMessage("{}")
	return store.Merge(ctx, false, append(all, note)...)
}
