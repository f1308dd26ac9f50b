package records

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

// imageOf returns the image of a store with some changes.
func imageOf(t *testing.T, changes []Change) *Image {
	name := filepath.Join(t.TempDir(), "image")
	file, err := os.Create(name)
	if err != nil {
		t.Fatal(err)
	}
	db, err := Open(Options{})
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(db.Write(t.Context(), changes...), db.Snapshot(file), file.Close(), db.Close()); err != nil {
		t.Fatal(err)
	}
	image, err := OpenImage(name)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = image.Close() })
	return image
}

// A restore of a few among many costs no decoding of the others.
func TestAnImageSkipsRecordsWithoutDecodingThem(t *testing.T) {
	const n, value = 2*pageRecords + 1, `{"a":1,"version":2,"z":{"a":1,"value":3}}`
	changes := []Change{{Kind: "k", Key: "removed"}}
	for i := range n {
		changes = append(changes, Change{Kind: "k", Key: fmt.Sprintf(`x%04d,"value":`, i), Value: []byte(value), ByField: true})
	}
	image := imageOf(t, changes)
	count := func(skip Skip) (records int) {
		for page, err := range image.Except("k", skip) {
			if err != nil {
				t.Fatal(err)
			}
			records += len(page)
		}
		return records
	}
	allButTen := func(key, text []byte) bool { return string(key[:4]) != "x007" && bytes.HasPrefix(text, []byte(value)) }
	if all, some := count(nil), count(allButTen); all != n || some != 10 {
		t.Errorf("%d records, and %d of them not skipped", all, some)
	}
	if allocs := testing.AllocsPerRun(1, func() { count(allButTen) }); allocs > n/4 {
		t.Errorf("%v allocations for %d records", allocs, n)
	}
}
