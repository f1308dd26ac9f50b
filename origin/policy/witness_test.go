package policy

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/media"
	"weir/internal/storage/blob"
	"weir/internal/storage/records"
)

// A machine is an origin with a second copy of its settings.
type machine struct {
	*Policy
	t    *testing.T
	stop func()
}

func blank(t *testing.T) *records.DB {
	db, err := records.Open(records.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	return db
}

// boot starts an origin whose catalogue has pilot in a series, or in none.
func boot(t *testing.T, db *records.DB, w Witness, series string) machine {
	w.Log = slog.New(slog.DiscardHandler)
	if w.Settled == nil {
		w.Settled = func() bool { return true }
	}
	if w.Had == nil {
		w.Had = func(string) bool { return false }
	}
	p, err := New(Options{Records: db, Witness: w, Known: func() bool { return true },
		Parts: func(string) []string { return nil }, Composed: func() []string { return nil },
		PartsRevision: unchanged, LibraryRevision: changing,
		Library: func() Library { return library{"pilot": series, "pay": "", "free": "", "old": ""} },
		Episodes: func(string) []string {
			if series == "" {
				return nil
			}
			return []string{"pilot"}
		}})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { _ = p.Run(ctx) })
	m := machine{p, t, func() { cancel(); running.Wait() }}
	t.Cleanup(m.stop)
	return m
}

func (m machine) set(subject string, scheme *media.Scheme) {
	m.t.Helper()
	if err := m.Set(m.t.Context(), subject, "", scheme); err != nil {
		m.t.Fatal(err)
	}
}

const withheld media.Scheme = "withheld"

func (m machine) serves(want Rules) {
	m.t.Helper()
	for title, scheme := range want {
		got, err := m.Scheme(m.t.Context(), title)
		if err != nil {
			got = withheld
		}
		if got != scheme {
			m.t.Errorf("%s has %q, want %q: %v", title, got, scheme, err)
		}
	}
}

// encrypting runs an origin that encrypts some titles, and returns what it serves.
func encrypting(t *testing.T, db *records.DB, w Witness) Rules {
	m := boot(t, db, w, "dragons")
	m.set("/vod/pay", new(media.CBCS))
	m.set("/live/news", new(media.AES128))
	m.set(Series+"Dragons", new(media.CENC))
	m.set("/vod/free", new(media.CBCS))
	m.set("/vod/free", nil)
	time.Sleep(3 * time.Second)
	m.stop()
	return Rules{"/vod/pay": media.CBCS, "/live/news": media.AES128, "/vod/pilot": media.CENC, "/vod/free": media.Clear}
}

func TestTitlesStayEncryptedWhenTheirRecordsAreLost(t *testing.T) {
	for name, w := range map[string]Witness{"records.db": {File: filepath.Join(t.TempDir(), WitnessName)}, "store.dir": {Bucket: blob.NewMemory()}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				want, db := encrypting(t, blank(t), w), blank(t)
				waiting := w
				waiting.Settled = func() bool { return false }
				for range 2 { // a restart before the store takes changes loses nothing
					m := boot(t, db, waiting, "")
					m.serves(want)
					time.Sleep(3 * time.Second)
					m.stop()
				}
				if page, _ := db.Changes(t.Context(), kind, 0); len(page) > 0 {
					t.Errorf("a store that has not met its peer's became foreign to it: %v", page)
				}
				m := boot(t, db, w, "")
				time.Sleep(3 * time.Second)
				m.serves(want)
				boot(t, db, Witness{}, "").serves(want) // the other origins have them again
			})
		})
	}
}

func TestASettingIsInTheSecondCopyWhenItsRequestReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := Witness{File: filepath.Join(t.TempDir(), WitnessName)}
		m := boot(t, blank(t), w, "")
		m.stop()
		m.set("/vod/pay", new(media.CBCS))
		boot(t, blank(t), w, "").serves(Rules{"/vod/pay": media.CBCS})
	})
}

func TestLaterChangesWinOverTheSecondCopy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, peers := Witness{File: filepath.Join(t.TempDir(), WitnessName)}, blank(t)
		encrypting(t, peers, w)
		boot(t, peers, Witness{}, "dragons").set("/vod/pay", nil)

		var settled atomic.Bool
		w.Settled = settled.Load
		db := blank(t)
		m := boot(t, db, w, "dragons")
		m.serves(Rules{"/vod/pay": media.CBCS})
		page, err := peers.Changes(t.Context(), kind, 0)
		if err := errors.Join(err, db.Merge(t.Context(), false, page...)); err != nil {
			t.Fatal(err)
		}
		settled.Store(true)
		time.Sleep(3 * time.Second)
		m.serves(Rules{"/vod/pay": media.Clear, "/vod/pilot": media.CENC})
		if own, _, _ := m.Own(t.Context(), "/vod/pilot"); own != nil {
			t.Error("an episode that is still in its series has got a setting of its own")
		}
		m.stop()

		settled.Store(false)
		m = boot(t, blank(t), w, "")
		m.set("/live/news", nil)
		m.serves(Rules{"/live/news": media.Clear})
	})
}

// The records were lost under an earlier release, or together with their copy.
func TestWithoutASecondCopyTitlesAreWithheldUntilAnOperatorDecides(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, db := Witness{File: filepath.Join(t.TempDir(), WitnessName), Suspect: true}, blank(t)
		if err := os.WriteFile(w.File, []byte(`{"settings":{"/vod/p`), 0o600); err != nil {
			t.Fatal(err)
		}
		m := boot(t, db, w, "")
		m.set("/vod/pay", new(media.CBCS))
		m.stop()
		w.Suspect = false // serving that title has recorded its secret
		m = boot(t, db, w, "")
		m.serves(Rules{"/vod/pay": media.CBCS, "/vod/free": withheld, "/live/news": withheld})
		if m.Known() || len(m.Warnings()) != 1 {
			t.Errorf("edges are told that titles are clear, or operators nothing: %q", m.Warnings())
		}
		m.set(All, new(media.Clear))
		m.serves(Rules{"/vod/pay": media.CBCS, "/vod/free": media.Clear})
		m.set(All, nil)
		m.serves(Rules{"/vod/free": media.Clear})
	})
}

type flakyBucket struct {
	blob.Store
	down atomic.Bool
}

func (b *flakyBucket) Get(ctx context.Context, key string, off, n int64) (io.ReadCloser, error) {
	if b.down.Load() {
		return nil, errors.New("connection refused")
	}
	return b.Store.Get(ctx, key, off, n)
}

func TestANewDiskServesNoVideoBeforeItHasReadTheBucket(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		bucket := &flakyBucket{Store: blob.NewMemory()}
		want := encrypting(t, blank(t), Witness{Bucket: bucket})
		bucket.down.Store(true)
		w := Witness{File: filepath.Join(t.TempDir(), WitnessName), Bucket: bucket}
		for range 2 {
			m := boot(t, blank(t), w, "")
			m.serves(Rules{"/vod/pay": withheld, "/live/other": media.Clear})
			m.stop()
		}
		m := boot(t, blank(t), w, "")
		time.Sleep(time.Minute)
		bucket.down.Store(false)
		time.Sleep(2 * time.Second)
		m.serves(want)
	})
}

func TestAStartWithoutItsBucketServesTheVideosThatItHad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		bucket, db := &flakyBucket{Store: blob.NewMemory()}, blank(t)
		w := Witness{File: filepath.Join(t.TempDir(), WitnessName), Bucket: bucket, Had: func(video string) bool { return video != "free" }}
		want := encrypting(t, db, w)
		other := boot(t, blank(t), Witness{Bucket: bucket}, "dragons")
		other.set("/vod/free", new(media.CENC))
		time.Sleep(3 * time.Second)
		other.stop()

		bucket.down.Store(true)
		m := boot(t, db, w, "dragons")
		want["/vod/free"], want["/vod/old"] = withheld, media.Clear
		m.serves(want)
		if !m.Known() {
			t.Error("edges are not told which titles are encrypted")
		}
		m.set("/live/sport", new(media.CBCS))
		time.Sleep(3 * time.Second) // an upload would succeed
		bucket.down.Store(false)
		time.Sleep(3 * time.Second)
		boot(t, blank(t), Witness{Bucket: bucket}, "").serves(Rules{"/vod/free": media.CENC, "/live/sport": media.CBCS})
	})
}

func TestAnotherStoresBucketDisclosesNothingAndLeavesNothingBehind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, db := Witness{File: filepath.Join(t.TempDir(), WitnessName)}, blank(t)
		want := encrypting(t, db, w)
		foreign := Witness{File: w.File, Bucket: blob.NewMemory(), Settled: func() bool { return false }}
		m := boot(t, blank(t), Witness{Bucket: foreign.Bucket}, "")
		m.set("/vod/pilot", new(media.Clear))
		m.set("/live/news", new(media.CBCS))
		m.set("/live/news", nil)
		m.set("/vod/free", new(media.CENC))
		time.Sleep(3 * time.Second)
		m.stop()

		m = boot(t, db, foreign, "dragons")
		m.serves(Rules{"/vod/pilot": media.CENC, "/live/news": media.AES128, "/vod/free": media.CENC})
		time.Sleep(3 * time.Second)
		m.stop()
		boot(t, db, w, "dragons").serves(want)
	})
}

func TestLoneOriginsThatShareABucketKeepTheirOwnSettings(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		bucket, first, second := blob.NewMemory(), blank(t), blank(t)
		run := func(db *records.DB, store, series string, act func(machine)) {
			m := boot(t, db, Witness{Bucket: bucket, Store: store}, series)
			time.Sleep(3 * time.Second)
			act(m)
			time.Sleep(3 * time.Second)
			m.stop()
		}
		nothing := func(m machine) { m.serves(Rules{"/vod/pilot": media.Clear, "/live/news": media.Clear}) }
		run(second, "second", "", nothing)
		want := encrypting(t, first, Witness{Bucket: bucket, Store: "first"})
		run(second, "second", "", nothing)
		run(blank(t), "successor", "", func(m machine) { m.serves(want) })
		run(first, "first", "dragons", func(m machine) { m.set(Series+"Dragons", nil) })
		run(first, "first", "dragons", func(m machine) { m.serves(Rules{"/vod/pilot": media.Clear, "/live/news": media.AES128}) })
	})
}

func TestPuttingTheRecordsBackEndsTheWithholding(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		intact, keys := blank(t), time.Now().UnixMilli()
		want := encrypting(t, intact, Witness{})
		w, db := Witness{File: filepath.Join(t.TempDir(), WitnessName), Bucket: blob.NewMemory()}, blank(t)
		start := func(db *records.DB, w Witness, want Rules) {
			t.Helper()
			m := boot(t, db, w, "dragons")
			time.Sleep(3 * time.Second)
			m.serves(want)
			m.stop()
		}
		start(db, Witness{File: w.File, Bucket: w.Bucket, Suspect: true}, Rules{"/vod/free": withheld})
		start(db, Witness{File: w.File, Bucket: w.Bucket, KeysVersion: time.Now().UnixMilli()}, Rules{"/vod/free": withheld})
		start(blank(t), Witness{Bucket: w.Bucket}, Rules{"/vod/free": withheld})
		start(intact, Witness{File: w.File, Bucket: w.Bucket, KeysVersion: keys}, want)
		start(blank(t), Witness{Bucket: w.Bucket}, want)
	})
}

// Its store.dir may have been lost, and the other origin has the settings then.
func TestAnOriginWithANewDiskWaitsBrieflyForTheOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := Witness{File: filepath.Join(t.TempDir(), WitnessName)}
		for _, want := range []time.Duration{briefly, 0} {
			p, err := New(Options{Records: blank(t), Witness: w, Known: func() bool { return false }})
			if err != nil {
				t.Fatal(err)
			}
			began := time.Now()
			if _, err := p.Scheme(t.Context(), "/live/news"); err != nil || time.Since(began) != want {
				t.Errorf("%v after %v, want %v", err, time.Since(began), want)
			}
			p.testify(t.Context())
		}
	})
}
