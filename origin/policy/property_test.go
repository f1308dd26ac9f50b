package policy

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"pgregory.net/rapid"

	"weir/bench/tier"
	"weir/internal/media"
	"weir/internal/storage/blob"
	"weir/internal/storage/records"
)

var (
	videos   = []string{"e1", "e2", "film"}
	subjects = []string{All, Series + "a", Series + "b", Video + "e1", Video + "film", Channel + "news"}
	titles   = []string{Video + "e1", Video + "e2", Video + "film", Channel + "news"}
)

// A state is what an origin has left in its places at a stop. A nil text is a missing copy.
type state struct {
	records      []records.Record
	library      library // stands for the records of the catalogue
	file, bucket []byte
}

// A lifetime is an origin between a start and a stop.
type lifetime struct {
	*Policy
	t       *rapid.T
	db      *records.DB
	w       Witness
	settled atomic.Bool
	library atomic.Pointer[library]
	stop    func() state
}

func must(t rapid.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func start(t *rapid.T, file string, from state) *lifetime {
	ctx := context.Background()
	db, err := records.Open(records.Options{})
	must(t, err)
	must(t, db.Merge(ctx, false, from.records...))
	l := &lifetime{t: t, db: db}
	l.library.Store(&from.library)
	l.w = Witness{File: file, Bucket: blob.NewMemory(), Settled: l.settled.Load, Log: slog.New(slog.DiscardHandler)}
	must(t, os.RemoveAll(file))
	if from.file != nil {
		must(t, os.WriteFile(file, from.file, 0o600))
	}
	if from.bucket != nil {
		must(t, l.w.Bucket.Put(ctx, l.w.object(), bytes.NewReader(from.bucket), int64(len(from.bucket))))
	}
	l.Policy, err = New(Options{Records: db, Witness: l.w, Known: func() bool { return true },
		Parts: func(string) []string { return nil }, Composed: func() []string { return nil },
		PartsRevision: unchanged, LibraryRevision: changing,
		Library: func() Library { return *l.library.Load() },
		Episodes: func(series string) []string {
			return slices.DeleteFunc(slices.Clone(videos), func(name string) bool { return (*l.library.Load())[name] != series })
		}})
	must(t, err)
	running, cancel := context.WithCancel(ctx)
	var tasks sync.WaitGroup
	tasks.Go(func() { _ = l.Run(running) })
	l.stop = sync.OnceValue(func() state {
		cancel()
		tasks.Wait()
		return l.left()
	})
	t.Cleanup(func() { l.stop() })
	return l
}

// left closes the store, and returns what the origin has left.
func (l *lifetime) left() (s state) {
	var err error
	s.library = *l.library.Load()
	s.records, err = l.db.Changes(context.Background(), kind, 0)
	must(l.t, errors.Join(err, l.db.Close()))
	if s.file, err = os.ReadFile(l.w.File); !errors.Is(err, fs.ErrNotExist) {
		must(l.t, err)
	}
	if s.bucket, err = blob.ReadAll(context.Background(), l.w.Bucket, l.w.object(), maxWitness); !errors.Is(err, blob.ErrNotFound) {
		must(l.t, err)
	}
	return s
}

func (l *lifetime) schemes() Rules {
	all := Rules{}
	for _, title := range titles {
		scheme, err := l.Scheme(context.Background(), title)
		must(l.t, err)
		all[title] = scheme
	}
	return all
}

// change does what an operator might.
func (l *lifetime) change() {
	time.Sleep(rapid.SampledFrom([]time.Duration{10 * time.Millisecond, 3 * time.Second}).Draw(l.t, "pause"))
	if rapid.Bool().Draw(l.t, "in the catalogue") {
		next := maps.Clone(*l.library.Load())
		next[rapid.SampledFrom(videos).Draw(l.t, "video")] = rapid.SampledFrom([]string{"a", "b", ""}).Draw(l.t, "series")
		l.library.Store(&next)
		return
	}
	subject := rapid.SampledFrom(subjects).Draw(l.t, "subject")
	var scheme *media.Scheme
	if name := rapid.SampledFrom([]string{"cbcs", "none", "reset", "cenc"}).Draw(l.t, "setting"); name != "reset" {
		parsed, err := ParseScheme(name)
		must(l.t, err)
		scheme = &parsed
	}
	must(l.t, l.Set(context.Background(), subject, "", scheme))
}

// An origin stops and starts again and again. Each time its records, its file and the bucket's copy may be older or
// missing, as long as one of the three is the last. No viewer gets a title in the clear that was encrypted at the stop,
// and while the records are the last, the copies change nothing.
func TestNoOlderOrMissingCopyDisclosesATitle(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t) // rapid makes its own bubbles
	file := filepath.Join(t.TempDir(), WitnessName)
	rapid.Check(t, func(t *rapid.T) {
		rapid.SyncTest(t, func(t *rapid.T) {
			past := []state{{library: library{"e1": "", "e2": "", "film": ""}}}
			want := Rules{}
			for range 5 {
				last := past[len(past)-1]
				from, intact := last, rapid.SampledFrom([]string{"file", "bucket", "records"}).Draw(t, "intact")
				some := func(what string) state { return past[rapid.IntRange(0, len(past)-1).Draw(t, "the stop of "+what)] }
				if intact != "records" {
					older := some("the records")
					from.records, from.library = older.records, older.library
				}
				if intact != "file" {
					from.file = some("the file").file
				}
				if intact != "bucket" {
					from.bucket = some("the bucket").bucket
				}
				l := start(t, file, from)
				for _, settled := range []bool{false, true} {
					l.settled.Store(settled)
					for range 3 {
						for title, got := range l.schemes() {
							if got == media.Clear && want[title] != media.Clear || intact == "records" && got != want[title] {
								t.Fatalf("%s has %q, and had %q; settled: %t\nfile: %s\nbucket: %s", title, got, want[title], settled, from.file, from.bucket)
							}
						}
						time.Sleep(time.Second)
					}
				}
				for range rapid.IntRange(0, 5).Draw(t, "changes") {
					l.change()
				}
				want = l.schemes()
				past = append(past, l.stop())
			}
		})
	})
}
