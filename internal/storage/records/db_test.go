package records_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"weir/internal/storage/disk"
	"weir/internal/storage/records"
	"weir/internal/storage/records/recordstest"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func open(t testing.TB, o records.Options) *records.DB {
	db := must(records.Open(o))
	t.Cleanup(func() { _ = db.Close() })
	return db
}

func newFile(t testing.TB) string { return filepath.Join(t.TempDir(), "records.db") }

func TestAFileConforms(t *testing.T) {
	recordstest.Run(t, func(t *testing.T) records.Store { return open(t, records.Options{File: newFile(t)}) })
}

func TestMemoryConforms(t *testing.T) {
	recordstest.Run(t, func(t *testing.T) records.Store { return open(t, records.Options{}) })
}

func TestAFileIsPrivateAndHasOneUser(t *testing.T) {
	file := newFile(t)
	open(t, records.Options{File: file})
	if _, err := records.Open(records.Options{File: file}); !errors.Is(err, disk.ErrLocked) || must(os.Stat(file)).Mode() != 0o600 {
		t.Error(err, must(os.Stat(file)).Mode())
	}
}

func fill(t testing.TB, db *records.DB, n int) {
	all := make([]records.Record, n)
	for i := range all {
		all[i] = records.Record{Kind: "film", Key: fmt.Sprintf("%07d", i), Version: 1,
			Value: json.RawMessage(`{"version":"0123456789abcdef","title":"The Long Way Round","duration":5400000000000,"bytes":4000000000}`)}
	}
	if err := db.Merge(t.Context(), false, all...); err != nil {
		t.Fatal(err)
	}
}

// Live channels go on air, and the operator learns what to restore.
func TestADamagedFileIsSetAside(t *testing.T) {
	for name, damage := range map[string]func([]byte) []byte{
		"cut":   func(p []byte) []byte { return p[:len(p)/8] },
		"text":  func([]byte) []byte { return []byte("hello") },
		"zeros": func(p []byte) []byte { clear(p[len(p)/8 : len(p)/4]); return p },
		"value": func(p []byte) []byte { return []byte(strings.Replace(string(p), `"title":"`, `"title"""`, 1)) },
	} {
		t.Run(name, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "videos [old]", "records.db") // a name that reads as a pattern
			db := open(t, records.Options{File: file})
			fill(t, db, 1000)
			if err := errors.Join(db.Close(), os.WriteFile(file, damage(must(os.ReadFile(file))), 0o600)); err != nil {
				t.Fatal(err)
			}
			db = open(t, records.Options{File: file})
			fill(t, db, 1)
			aside := must(filepath.Glob(strings.ReplaceAll(file, "[", `\[`) + ".damaged-*"))
			if len(aside) != 1 || !strings.Contains(strings.Join(db.Warnings().Texts(), ""), aside[0]) {
				t.Fatal(aside, db.Warnings())
			}
			if err := os.Remove(aside[0]); err != nil || db.Warnings() != nil {
				t.Error(err, db.Warnings())
			}
		})
	}
}

// Cutting the file stands for a disk that fails to read.
func TestAPageThatCannotBeReadIsAnError(t *testing.T) {
	file := newFile(t)
	db := open(t, records.Options{File: file})
	fill(t, db, 1000)
	if err := os.Truncate(file, 2*int64(os.Getpagesize())); err != nil {
		t.Fatal(err)
	}
	if _, err := db.Get(t.Context(), "film", "0000007"); err == nil || !strings.Contains(err.Error(), file) {
		t.Error(err)
	}
}

func BenchmarkWrite(b *testing.B) {
	for _, n := range []int{1000, 1_000_000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			db := open(b, records.Options{File: newFile(b)})
			fill(b, db, n)
			for i := 0; b.Loop(); i += 7919 {
				r := must(db.Get(b.Context(), "film", fmt.Sprintf("%07d", i%n)))
				if err := db.Write(b.Context(), records.Change{Kind: r.Kind, Key: r.Key, Value: r.Value, Replaces: r.Version}); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

func TestALargeWriteFillsItsPages(t *testing.T) {
	db, err := records.Open(records.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	var changes []records.Change
	for i := range 5000 {
		changes = append(changes, records.Change{Kind: "k", Key: fmt.Sprint(10_000 + i), Value: fmt.Appendf(nil, `"%0200d"`, i)})
	}
	var file bytes.Buffer
	if err := errors.Join(db.Write(t.Context(), changes...), db.Snapshot(&file)); err != nil || file.Len() > 5000*550 {
		t.Errorf("%d bytes for each record, %v", file.Len()/5000, err)
	}
}

// A feed receives a step of an import from memory. That is what the file has, wherever the feed stands.
func TestTheChangesOfALargeWriteAreThoseOfTheFile(t *testing.T) {
	db, ctx := open(t, records.Options{}), t.Context()
	var last uint64
	f := func(spoil func(all []records.Change), fromMemory bool) {
		t.Helper()
		all := make([]records.Change, 200)
		for i := range all {
			key := fmt.Sprint(i)
			all[i] = records.Change{Kind: "k", Key: key, Value: fmt.Appendf(nil, `{"n": "<%d>"}`, last), ByField: true,
				Replaces: must(db.Get(ctx, "k", key)).Version}
		}
		spoil(all)
		read := func() [][]records.Record {
			return [][]records.Record{must(db.Changes(ctx, "k", 0)), must(db.Changes(ctx, "k", last+7)), must(db.Changes(ctx, "other", 0)),
				must(db.Changes(ctx, "k", last))}
		}
		if err := db.Write(ctx, all...); err != nil {
			t.Fatal(err)
		}
		got := read()
		if allocs := testing.AllocsPerRun(3, func() { must(db.Changes(ctx, "k", last)) }); allocs < 100 != fromMemory {
			t.Errorf("%v allocations", allocs)
		}
		if err := db.Write(ctx, records.Change{Kind: "later", Key: fmt.Sprint(last), Value: []byte("1")}); err != nil {
			t.Fatal(err)
		}
		if want := read(); !reflect.DeepEqual(got, want) {
			t.Errorf("got %.300v, want %.300v", fmt.Sprint(got), fmt.Sprint(want))
		}
		last = got[3][len(got[3])-1].Position
	}
	f(func([]records.Change) {}, true)
	f(func(all []records.Change) { all[3].Value = nil }, true)
	f(func(all []records.Change) { all[3] = records.Change{Kind: "other", Key: "a", Value: []byte("1")} }, false)
	f(func(all []records.Change) { all[3].Forget = true }, false)
}

// A start reads every record. Keys come in order after an import, and in any order after single changes.
func TestAPageOfChangesAllocatesOnlyItsKeysAndValues(t *testing.T) {
	const n = 1000
	db := open(t, records.Options{})
	var changes []records.Change
	for i := range n {
		key := fmt.Sprint(10_000 + i*(1+i%2))
		changes = append(changes, records.Change{Kind: "k", Key: key + strings.Repeat("x", i%2), Value: []byte(key)})
	}
	if err := db.Write(t.Context(), append(changes, records.Change{Kind: "other", Key: "a", Value: []byte("1")})...); err != nil {
		t.Fatal(err)
	}
	var page []records.Record
	if each := testing.AllocsPerRun(1, func() { page = must(db.Changes(t.Context(), "k", 0)) }) / n; each > 4 {
		t.Errorf("%.1f allocations for each record", each)
	}
	for i, c := range changes {
		if page[i].Key != c.Key || !bytes.Equal(page[i].Value, c.Value) {
			t.Fatalf("%s is read as %+v", c.Key, page[i])
		}
	}
}
