package cache

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"weir/cache/internal/purge"
	"weir/internal/storage/disk/disktest"
	"weir/internal/transport/web"
)

// purged applies a purge that must be taken.
func purged(t testing.TB, c *Cache, scope Scope, value string, soft bool) {
	t.Helper()
	if err := c.Purge(Purge{Scope: scope, Value: value, Soft: soft}); err != nil {
		t.Fatal(err)
	}
}

// What a purge reaches is gone at the next question, and nothing else is.
func TestAPurgeReachesWhatItNames(t *testing.T) {
	const tagged = "/vod/film.mp4"
	keys := []string{"/live/news/index.m3u8", "/live/news/index.m3u8\n_HLS_msn=7", "/live/news/v/1.ts", "/live/newsroom/1.ts", "/live/news",
		tagged, tagged + "\n\"e\"\nbytes 0-1/2", "/"}
	f := func(scope Scope, value string, gone ...int) {
		t.Helper()
		bubble(t, func(t *testing.T) {
			t.Helper()
			c := newCache(t, Options{})
			for _, key := range keys {
				header := []string{"Cache-Control", "max-age=60"}
				if strings.HasPrefix(key, tagged) {
					header = append(header, "Cache-Tag", "a, film ,b", "Surrogate-Key", "one two")
				}
				get(t, c, q(key), says(200, "old", header...), Miss, "old")
			}
			purged(t, c, scope, value, false)
			var found []int
			for i, key := range keys {
				if o, ok := c.Lookup(q(key)); ok {
					o.Release()
				} else {
					found = append(found, i)
				}
			}
			if fmt.Sprint(found) != fmt.Sprint(gone) {
				t.Errorf("%v %q purged %v, want %v", scope, value, found, gone)
			}
			for _, i := range gone {
				get(t, c, q(keys[i]), says(200, "new", "Cache-Control", "max-age=60"), Miss, "new")
				get(t, c, q(keys[i]), nil, Hit, "new")
			}
		})
	}
	f(URL, keys[0], 0, 1)
	f(URL, keys[1], 1)
	f(URL, "/live", []int{}...)
	f(URL, tagged, 5, 6)
	f(Prefix, "/live/news/", 0, 1, 2, 4)
	f(Prefix, "/live/news", 0, 1, 2, 4)
	f(Prefix, "/live/new", []int{}...)
	f(Prefix, "/live", 0, 1, 2, 3, 4)
	f(Prefix, "/", 0, 1, 2, 3, 4, 5, 6, 7)
	f(Everything, "", 0, 1, 2, 3, 4, 5, 6, 7)
	for _, tag := range []string{"a", "film", "b", "one", "two"} {
		f(Tag, tag, 5, 6)
	}
	f(Tag, "one two", []int{}...)
	f(Tag, "/vod", []int{}...)
}

// A purge that can reach nothing is a mistake that is told.
func TestAPurgeOfNothingIsRefused(t *testing.T) {
	c := newCache(t, Options{})
	for _, p := range []Purge{{Scope: Everything, Value: "x"}, {Scope: URL}, {Scope: URL, Value: "a"}, {Scope: Prefix, Value: "a/"}, {Scope: Tag},
		{Scope: 9, Value: "x"}, {Scope: Prefix, Value: "/" + strings.Repeat("a/", purge.MaxLevels)}} {
		if err := c.Purge(p); !errors.Is(err, purge.ErrInvalid) {
			t.Errorf("%+v: %v", p, err)
		}
	}
	purged(t, c, Prefix, "/"+strings.Repeat("a/", purge.MaxLevels-1), false) // as deep as may be
}

// What is softly purged is asked about, and stands in while upstream fails and while
// it is asked, as any stale answer does, from the moment of the purge on.
func TestASoftPurgeMakesStale(t *testing.T) {
	bubble(t, func(t *testing.T) {
		c := newCache(t, Options{})
		u := says(200, "old", "Cache-Control", "max-age=3600, stale-if-error=60", "ETag", `"1"`)
		get(t, c, q("/a"), u, Miss, "old")
		purged(t, c, URL, "/a", true)
		if _, ok := c.Lookup(q("/a")); ok {
			t.Error("fresh after a soft purge")
		}
		time.Sleep(30 * time.Second)
		get(t, c, q("/a"), says(503, "no"), Stale, "old")
		time.Sleep(25 * time.Second)
		get(t, c, q("/a"), says(304, "", "ETag", `"1"`, "Cache-Control", "max-age=3600, stale-if-error=60"), Revalidated, "old")
		get(t, c, q("/a"), nil, Hit, "old")
		purged(t, c, Everything, "", true)
		time.Sleep(61 * time.Second)
		get(t, c, q("/a"), says(200, "new", "Cache-Control", "max-age=60, stale-while-revalidate=60", "Cache-Tag", "x"), Miss, "new")
		purged(t, c, Tag, "x", true)
		get(t, c, q("/a"), says(200, "newer", "Cache-Control", "max-age=60"), Stale, "new")
		time.Sleep(2 * time.Second)
		get(t, c, q("/a"), nil, Hit, "newer")
	})
}

// A hard purge leaves nothing that stands in, not even for those who waited for what
// upstream then did not have.
func TestAHardPurgeLeavesNothingToStandIn(t *testing.T) {
	bubble(t, func(t *testing.T) {
		c := newCache(t, Options{})
		get(t, c, q("/a"), says(200, "old", "Cache-Control", "max-age=1, stale-if-error=600"), Miss, "old")
		time.Sleep(2 * time.Second)
		waiting := make(chan struct{})
		go func() {
			defer close(waiting)
			if o, _, err := c.Get(t.Context(), q("/a"), says(503, "no").fill); err == nil {
				if got := read(t, o); got != "no" {
					t.Errorf("%q was served after the purge", got)
				}
			}
		}()
		time.Sleep(500 * time.Millisecond)
		purged(t, c, URL, "/a", false)
		<-waiting
	})
}

// A purge comes while an answer is in the air that it reaches, by a tag that nobody
// knows yet. Who asked before gets the answer, who asks after does not, and it is not
// kept.
func TestAPurgeReachesFillsInTheAir(t *testing.T) {
	for _, p := range []Purge{{Scope: URL, Value: "/a"}, {Scope: Tag, Value: "x"}, {Scope: Prefix, Value: "/"}, {Scope: Everything, Soft: true}, {Scope: Tag, Value: "x", Soft: true}} {
		bubble(t, func(t *testing.T) {
			c := newCache(t, Options{})
			old, next := says(200, "old", "Cache-Control", "max-age=60", "Cache-Tag", "x"), says(200, "new", "Cache-Control", "max-age=60", "Cache-Tag", "x")
			var wg sync.WaitGroup
			wg.Go(func() { get(t, c, q("/a"), old, Miss, "old") })
			time.Sleep(500 * time.Millisecond)
			if err := c.Purge(p); err != nil {
				t.Fatal(err)
			}
			for range 3 {
				wg.Go(func() {
					o, _, err := c.Get(t.Context(), q("/a"), next.fill)
					if err != nil {
						t.Error(err)
						return
					}
					if got := read(t, o); got != "new" {
						t.Errorf("%+v: who asked after it got %q", p, got)
					}
				})
			}
			wg.Wait()
			get(t, c, q("/a"), nil, Hit, "new")
			old.wants(t, 1)
			next.wants(t, 1)
		})
	}
}

// A body that is still arriving when its object is purged reaches its readers whole,
// and nobody joins them.
func TestWhoReadsWhatIsPurgedReadsOn(t *testing.T) {
	bubble(t, func(t *testing.T) {
		c := newCache(t, Options{})
		get(t, c, q("/a"), says(200, "old", "Cache-Control", "max-age=60"), Miss, "old")
		o, ok := c.Lookup(q("/a"))
		if !ok {
			t.Fatal("not kept")
		}
		purged(t, c, Prefix, "/", false)
		if got := read(t, o); got != "old" {
			t.Errorf("its reader got %q", got)
		}
	})
}

// More purges than are remembered purge too much, never too little.
func TestForgottenPurgesReachEverything(t *testing.T) {
	c := newCache(t, Options{})
	u := says(200, "old", "Cache-Control", "max-age=60")
	u.delay = 0
	getInRealTime(t, c, q("/first"), u, Miss, "old")
	purged(t, c, URL, "/first", false)
	c.shard(c.hash("/first")).entries["/first"].first.gone(&c.purges)
	if c.purges.Len() != 1 {
		t.Fatal("not remembered")
	}
	getInRealTime(t, c, q("/other"), u, Miss, "old")
	for i := range purge.MaxRemembered {
		purged(t, c, URL, fmt.Sprint("/x", i), false)
	}
	if n := c.purges.Len(); n > purge.MaxRemembered {
		t.Errorf("%d are remembered, at most %d", n, purge.MaxRemembered)
	}
	for _, key := range []string{"/first", "/other"} {
		if _, ok := c.Lookup(q(key)); ok {
			t.Errorf("%s is found", key)
		}
	}
	getInRealTime(t, c, q("/first"), u, Miss, "old")
	getInRealTime(t, c, q("/first"), nil, Hit, "old")
}

// A purge that nothing is older than takes no memory for ever.
func TestPurgesExpireWithWhatTheyReach(t *testing.T) {
	const many = 4096
	bubble(t, func(t *testing.T) {
		c := newCache(t, Options{})
		get(t, c, q("/a"), says(200, "old", "Cache-Control", "max-age=60"), Miss, "old")
		for i := range many {
			purged(t, c, URL, fmt.Sprint("/x", i), false)
		}
		if n := c.purges.Len(); n != many {
			t.Errorf("%d remembered while something is older than all", n)
		}
		c.Invalidate("/a")
		for i := range many {
			purged(t, c, URL, fmt.Sprint("/y", i), false)
		}
		if n := c.purges.Len(); n > many/4 {
			t.Errorf("%d remembered although nothing is kept", n)
		}
		if gone, _ := c.Purged("/x1", &web.Header{}, 0); !gone {
			t.Error("what is not known any more is taken for good")
		}
	})
}

// What was purged does not come back from the disk: while the process runs, after its
// end.
func TestWhatWasPurgedDoesNotComeBackFromTheDisk(t *testing.T) {
	u := says(200, "old", "Cache-Control", "max-age=3600, stale-if-error=3600", "Cache-Tag", "x", "ETag", `"1"`)
	next := says(200, "new", "Cache-Control", "max-age=3600")
	for _, p := range []Purge{{Scope: URL, Value: "/a"}, {Scope: Tag, Value: "x"}, {Scope: Everything}, {Scope: Prefix, Value: "/", Soft: true}} {
		f := func(end func(t *testing.T, d *disktest.Fake, c *Cache) *Cache) {
			t.Helper()
			bubble(t, func(t *testing.T) {
				t.Helper()
				d := disktest.NewFake()
				c := onDisk(t, d, Options{})
				keepOnDisk(t, c, q("/a"), u, "old")
				if err := c.Purge(p); err != nil {
					t.Fatal(err)
				}
				c = end(t, d, c)
				get(t, c, q("/a"), next, Miss, "new")
				get(t, c, q("/a"), nil, Hit, "new")
			})
		}
		f(func(_ *testing.T, _ *disktest.Fake, c *Cache) *Cache { return c })
		f(func(t *testing.T, d *disktest.Fake, c *Cache) *Cache { c.Close(); return onDisk(t, d, Options{}) })
	}
}

// What is put on the disk after a purge stays, whatever number the purge had.
func TestWhatCameAfterAPurgeOutlastsARestart(t *testing.T) {
	bubble(t, func(t *testing.T) {
		d := disktest.NewFake()
		c := onDisk(t, d, Options{})
		purged(t, c, Prefix, "/", false)
		keepOnDisk(t, c, q("/a"), says(200, "new", "Cache-Control", "max-age=3600"), "new")
		c.Close()
		c = onDisk(t, d, Options{})
		get(t, c, q("/a"), nil, Hit, "new")
	})
}

// What was put on the disk by a run whose clock was ahead does not count as newer than a
// purge of this one.
func TestAClockThatWentBackLeavesNothingUnpurged(t *testing.T) {
	d := disktest.NewFake()
	bubble(t, func(t *testing.T) {
		time.Sleep(time.Hour)
		c := onDisk(t, d, Options{})
		keepOnDisk(t, c, q("/a"), says(200, "old", "Cache-Control", "max-age=86400"), "old")
		c.Close()
	})
	bubble(t, func(t *testing.T) { // which begins at the same time as the one before
		c := onDisk(t, d, Options{})
		time.Sleep(2 * time.Hour)
		purged(t, c, URL, "/a", false)
		get(t, c, q("/a"), says(200, "new", "Cache-Control", "max-age=86400"), Miss, "new")
	})
}

// A record that was cut by a crash is a purge that nobody was told of; anything else
// that is wrong with what is written down purges all that the disk holds.
func TestADamagedPurgeLogPurgesTheDisk(t *testing.T) {
	const tail = purge.RecordBytes
	f := func(want Outcome, damage func(text []byte) []byte) {
		t.Helper()
		bubble(t, func(t *testing.T) {
			t.Helper()
			d := disktest.NewFake()
			c := onDisk(t, d, Options{})
			for i := range 3 {
				purged(t, c, URL, fmt.Sprint("/x", i), false)
			}
			u := says(200, "kept", "Cache-Control", "max-age=3600")
			keepOnDisk(t, c, q("/a"), u, "kept")
			c.Close()
			if err := d.Edit("/cache/"+purge.FileName, damage); err != nil {
				t.Fatal(err)
			}
			c = onDisk(t, d, Options{})
			if want == Hit {
				u = nil
			}
			get(t, c, q("/a"), u, want, "kept")
		})
	}
	f(Hit, func(p []byte) []byte { return p })
	f(Hit, func(p []byte) []byte { return p[:len(p)-tail/2] })
	f(Hit, func(p []byte) []byte { p[len(p)-1] ^= 1; return p })
	f(Miss, func(p []byte) []byte { p[len(p)-tail-1] ^= 1; return p })
	f(Miss, func(p []byte) []byte { p[0] ^= 1; return p })
	f(Miss, func([]byte) []byte { return nil })
}

// A disk that does not take a purge is told of: it would not outlast a restart.
func TestAPurgeThatIsNotOnTheDiskIsAnError(t *testing.T) {
	bubble(t, func(t *testing.T) {
		d := disktest.NewFake()
		c := onDisk(t, d, Options{})
		get(t, c, q("/a"), says(200, "old", "Cache-Control", "max-age=3600"), Miss, "old")
		d.FailSome(disktest.Write, purge.FileName, 1, errors.New("no"))
		if err := c.Purge(Purge{Scope: URL, Value: "/a"}); !errors.Is(err, ErrDisk) {
			t.Errorf("%v", err)
		}
		if _, ok := c.Lookup(q("/a")); ok {
			t.Error("it is found all the same")
		}
		purged(t, c, URL, "/b", false) // and with it the one before
		c.Close()
		c = onDisk(t, d, Options{})
		if n := c.purges.Len(); n != 2 {
			t.Errorf("%d purges after a restart, want both", n)
		}
	})
}

// BenchmarkLookupAmongPurges is a hit while purges come, of which each makes every
// object be held against it once.
func BenchmarkLookupAmongPurges(b *testing.B) {
	for _, every := range []int{0, 1000, 10} {
		b.Run(fmt.Sprint("every=", every), func(b *testing.B) {
			c := filled(b, 1, 2<<10)
			query := q("/live/news/v1080/seg0.m4s")
			for i := range 1000 {
				purged(b, c, Prefix, fmt.Sprint("/x", i), false)
			}
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				if every > 0 && i%every == 0 {
					purged(b, c, URL, "/y", false)
				}
				o, ok := c.Lookup(query)
				if !ok {
					b.Fatal("miss")
				}
				o.Release()
			}
		})
	}
}
