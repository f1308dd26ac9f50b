package film

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"runtime"
	"strings"
	"sync"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"

	"weir/bench/tier"
	"weir/internal/storage/blob"
	"weir/internal/transport/web"
)

func TestAFilmPlaysAlsoAfterARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, folder := blob.NewMemory(), short(1)
		folder["film.json"] = &fstest.MapFile{Data: []byte(`{"title": "The Film", "tags": ["old"]}`)}
		s := newSite(t, Options{Store: store})
		before, done, total := s.Revision(), int64(0), int64(0)
		info, err := s.Add(t.Context(), "film", folder, func(d, of int64) {
			if d < done {
				t.Errorf("progress falls from %d to %d", done, d)
			}
			done, total = d, of
		})
		if err != nil || info.Title != "The Film" || info.Duration != time.Hour || fmt.Sprint(info.Renditions) != "[90p]" || done != total || total != 2*info.Bytes || s.Revision() == before {
			t.Fatalf("%+v, %d of %d: %v", info, done, total, err)
		}
		s.plays(filmPath, folder)
		elapse(time.Minute)
		if again := s.add("film", folder); !reflect.DeepEqual(again, info) {
			t.Errorf("the same folder is another film: %+v", again)
		}
		folder["film.json"] = &fstest.MapFile{Data: []byte(`{"title": "Another Title"}`)}
		version := info.Version
		info = s.add("film", folder)
		if info.Title != "Another Title" || info.Version != version {
			t.Errorf("%+v", info)
		}
		s.stop()
		s = newSite(t, Options{Store: store})
		if !reflect.DeepEqual(s.List(), []Info{info}) {
			t.Errorf("%+v", s.List())
		}
		s.plays(filmPath, folder)
		s.plays(info.Path()+"index.m3u8", folder)
		if keys := keysOf(t, store, leasePrefix); keys != nil {
			t.Errorf("leases are left: %v", keys)
		}
	})
}

func TestAddAndRemoveSayWhatIsWrong(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, bare := newSite(t, Options{Store: blob.NewMemory()}), newSite(t, Options{})
		f := func(s *site, name string, folder fstest.MapFS, status int, words string) {
			t.Helper()
			_, err := s.Add(t.Context(), name, folder, nil)
			if web.StatusOf(err) != status || !strings.Contains(err.Error(), words) || errors.Is(err, ErrBadFolder) != (status == 422) {
				t.Errorf("%d %v", web.StatusOf(err), err)
			}
		}
		f(s, "../x", short(1), 400, "a name is")
		f(s, "match", short(1), 409, "cut from a channel")
		f(bare, "film", short(1), 409, "store.dir or store.s3")
		holed := short(1)
		delete(holed, "v/3.ts")
		f(s, "film", holed, 422, "video film: the folder is refused: check the media of v/index.m3u8: v/3.ts")
		for _, s := range []*site{s, bare} {
			if err := s.Remove(t.Context(), "film"); !errors.Is(err, ErrNotFound) || !s.Loaded() {
				t.Error(err)
			}
			s.answers(404, filmPath)
		}
	})
}

// Wherever the bucket fails or the process ends, viewers get the old film whole or the new one. The next attempt
// stores only the files that are missing.
func TestAFailureAtAnyRequestPublishesAllOrNothing(t *testing.T) {
	for n, finished := int64(0), false; !finished; n++ {
		synctest.Test(t, func(t *testing.T) {
			store := blob.NewMemory()
			way := via(store)
			s := newSite(t, Options{Store: way})
			s.add("film", short(1))
			way.files.Store(0)
			way.fail(after(n, errOutage))
			_, err := s.Add(t.Context(), "film", short(2), nil)
			s.stop()
			way.heal()
			s = newSite(t, Options{Store: way})
			finished = err == nil
			if finished {
				s.plays(filmPath, short(2))
				return
			}
			if web.StatusOf(err) != http.StatusServiceUnavailable || !errors.Is(err, errOutage) {
				t.Errorf("request %d: %v", n, err)
			}
			s.plays(filmPath, short(1))
			s.add("film", short(2))
			s.plays(filmPath, short(2))
			if way.files.Load() != 8 {
				t.Errorf("request %d: 8 files took %d uploads", n, way.files.Load())
			}
		})
	}
}

func TestAnAddThatCannotGoOnLeavesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := blob.NewMemory()
		way := via(store)
		s := newSite(t, Options{Store: way, Exclusive: true})
		s.add("film", short(1))
		before := keysOf(t, store, "")
		way.fail(func(_ context.Context, op, key string) error {
			if op == "put" && strings.HasSuffix(key, "/5.ts") {
				return blob.ErrNoSpace
			}
			return nil
		})
		if _, err := s.Add(t.Context(), "film", short(2), nil); web.StatusOf(err) != http.StatusInsufficientStorage {
			t.Error(err)
		}
		way.heal()
		changing := short(3)
		_, err := s.Add(t.Context(), "film", changing, func(done, total int64) {
			if done == total/2 && changing["v/4.ts"].Data[0] == short(3)["v/4.ts"].Data[0] {
				changing["v/4.ts"].Data[0]++
			}
		})
		if !errors.Is(err, ErrBadFolder) || !strings.Contains(err.Error(), "changed since the check: v/4.ts") {
			t.Error(err)
		}
		if now := keysOf(t, store, ""); !reflect.DeepEqual(now, before) {
			t.Errorf("the store has %v", now)
		}
		s.plays(filmPath, short(1))
	})
}

func TestOriginsOfOneBucketEndTheSame(t *testing.T) {
	tier.Long(t)
	synctest.Test(t, func(t *testing.T) {
		store := blob.NewMemory()
		sites := []*site{newSite(t, Options{Store: store}), newSite(t, Options{Store: store}), newSite(t, Options{Store: store})}
		info := sites[0].add("film", short(1))
		sites[1].plays(info.Path()+"index.m3u8", short(1)) // an edge has the multivariant playlist of one, and asks another
		elapse(lookEvery)
		sites[2].plays(filmPath, short(1))

		var changes sync.WaitGroup
		for i, s := range sites {
			changes.Go(func() {
				for n := range 2 * maxObjects { // so that all compact the index meanwhile
					name := fmt.Sprint("film-", n%5)
					if (n+i)%4 != 0 {
						s.add(name, folderOf(byte(i), 1, 16))
					} else if err := s.Remove(t.Context(), name); err != nil && !errors.Is(err, ErrNotFound) {
						t.Error(err)
					}
				}
				s.add(fmt.Sprint("own-", i), short(1))
			})
		}
		changes.Wait()
		elapse(lookEvery)
		late := newSite(t, Options{Store: store})
		for i, s := range sites {
			late.plays(fmt.Sprintf("/vod/own-%d/index.m3u8", i), short(1))
			if !reflect.DeepEqual(s.List(), late.List()) {
				t.Errorf("%+v\n%+v", s.List(), late.List())
			}
		}
		if n := len(keysOf(t, store, indexPrefix)); n > maxObjects+len(sites) {
			t.Errorf("the index has %d objects", n)
		}
	})
}

func TestAClockThatIsAheadDecidesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := blob.NewMemory()
		s := newSite(t, Options{Store: store})
		ahead := record{Info: s.add("film", short(1)), Order: time.Now().AddDate(1, 0, 0).UnixMilli()}
		if err := newIndex(store).add(t.Context(), []*record{&ahead}); err != nil {
			t.Fatal(err)
		}
		s.add("film", short(2))
		newSite(t, Options{Store: store}).plays(filmPath, short(2))
	})
}

func TestTenThousandFilmsCostFewRequestsAndLittleMemory(t *testing.T) {
	tier.Long(t)
	synctest.Test(t, func(t *testing.T) {
		store := blob.NewMemory()
		first := newSite(t, Options{Store: store})
		var records []*record
		for i := range 10_000 {
			records = append(records, &record{Info: Info{Name: fmt.Sprint("film-", i), Version: fmt.Sprintf("%016x", i), Title: "The title of a film",
				Tags: []string{"drama", "1959"}, Renditions: []string{"1080p", "720p", "360p"}, Languages: []string{"en", "de"}}})
		}
		if err := first.main.index.add(t.Context(), records); err != nil {
			t.Fatal(err)
		}
		first.stop()
		heap := func() int64 {
			var m runtime.MemStats
			runtime.GC()
			runtime.GC() // pools
			runtime.ReadMemStats(&m)
			return int64(m.HeapAlloc)
		}
		way, before := via(store), heap()
		s := newSite(t, Options{Store: way})
		if each := (heap() - before) / 10_000; len(s.List()) != 10_000 || way.requests.Load() != 2 || each > 1000 {
			t.Errorf("%d films after %d requests, %d bytes each", len(s.List()), way.requests.Load(), each)
		} else {
			t.Logf("%d bytes a film", each)
		}
		revision := s.Revision()
		elapse(4 * time.Minute)
		if way.requests.Load() != 2+10 || s.Revision() != revision {
			t.Errorf("%d requests after four idle minutes, or the list was made anew", way.requests.Load())
		}
		first = newSite(t, Options{Store: store})
		first.add("film", short(1))
		elapse(lookEvery + time.Second)
		s.plays(filmPath, short(1))
		elapse(2 * time.Minute)
		first.add("film", short(2))
		elapse(stableLife + time.Second)
		s.plays(filmPath, short(2))
		elapse(2 * time.Minute)
		former := s.get("/vod/film/ts.m3u8") // which is all that apps request
		first.add("film", short(3))
		elapse(stableLife + time.Second)
		if now := s.get("/vod/film/ts.m3u8"); now.Status != http.StatusOK || now.text == former.text {
			t.Errorf("ts.m3u8 of a replaced film: %d\n%s", now.Status, now.text)
		}
		runtime.KeepAlive(first)
	})
}

func TestFilmsAre503WhileTheBucketIsDown(t *testing.T) {
	for _, fault := range []func(context.Context, string, string) error{refuse, hang} {
		synctest.Test(t, func(t *testing.T) {
			way := via(blob.NewMemory())
			running := newSite(t, Options{Store: way})
			info := running.add("film", short(1))
			way.fail(fault)
			started := newSite(t, Options{Store: way})
			started.answers(503, filmPath)
			elapse(lookEvery + listTimeout + time.Second)
			for _, s := range []*site{running, started} {
				for _, path := range []string{filmPath, info.Path() + "v/0.ts", "/vod/other/index.m3u8"} {
					began := time.Now()
					if a := s.get(path); a.Status != 503 || a.Get("Retry-After") == "" || a.Get(web.AllowOrigin) != "*" || time.Since(began) > shortReadTimeout {
						t.Errorf("%s: %d %v after %v", path, a.Status, a.Flatten(), time.Since(began))
					}
				}
				s.answers(200, "/vod/match/index.m3u8")
				s.answers(404, "/vod/match/hd/7.ts", "/live/news/index.m3u8")
				s.warns("the list of videos cannot be read")
			}
			if started.Loaded() || len(running.List()) != 1 {
				t.Error("the list is taken for empty")
			}
			way.heal()
			elapse(listTimeout + lookPause)
			started.plays(filmPath, short(1))
			started.answers(404, "/vod/other/index.m3u8")
			started.warns("")
		})
	}
}

func TestADamagedOrLostIndexErasesNoFilm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := blob.NewMemory()
		s := newSite(t, Options{Store: store})
		s.add("film", short(1))
		s.stop()
		key := keysOf(t, store, indexPrefix)[0]
		flip(t, store, key, -12)
		s = newSite(t, Options{Store: store})
		s.answers(503, filmPath)
		s.warns("restore " + key)
		s.add("other", short(2))
		if err := store.Delete(t.Context(), key); err != nil {
			t.Fatal(err)
		}
		elapse(3 * time.Hour)
		s.warns("its list of videos lacks; add each again, or remove it: film")
		if n := len(keysOf(t, store, "films/film/")); n != 8 {
			t.Fatalf("%d files are left", n)
		}
		s.remove("film")
		elapse(sweepEvery + time.Second)
		s.warns("")
		if keys := keysOf(t, store, "films/film/"); keys != nil {
			t.Error(keys)
		}
	})
}

// An expiry rule has emptied the bucket under a running origin, which still lists the film.
func TestAddingAgainRestoresALostRecord(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := blob.NewMemory()
		s := newSite(t, Options{Store: store})
		s.add("film", short(1))
		for _, key := range keysOf(t, store, "") {
			if err := store.Delete(t.Context(), key); err != nil {
				t.Fatal(err)
			}
		}
		s.add("film", short(1))
		newSite(t, Options{Store: store}).plays(filmPath, short(1))
	})
}
