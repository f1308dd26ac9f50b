package pair_test

import (
	"testing"
	"time"

	"weir/bench"
	"weir/bench/tier"
	"weir/origin"
	"weir/origin/internal/redundancy/pair"
	"weir/playlist"
)

// The origins keep a removed channel for different times, and its encoder never stops. The channel that it begins at the
// first origin to free the name stays.
func TestARemovalSparesTheNextChannelOfItsName(t *testing.T) {
	tier.Long(t)
	for _, longer := range []string{"leader", "follower"} {
		t.Run(longer, func(t *testing.T) {
			inWorld(t, origin.Channel{Window: 12 * time.Second, Retention: 30 * time.Second}, func(w *world) {
				map[string]*node{"leader": w.a, "follower": w.b}[longer].opts.Defaults.Retention = 2 * time.Minute
				w.a.withDisk()
				w.b.withDisk()
				w.a.start()
				time.Sleep(2 * time.Second)
				ts.push(w, "c", 0, w.a, w.b)
				time.Sleep(10 * time.Second)
				w.b.start()
				time.Sleep(30 * time.Second)
				is(w, "the removal", w.a.process().Remove("c"), nil)
				time.Sleep(3 * time.Second)
				first := min(time.Until(w.a.stream().GoneAt), time.Until(w.b.stream().GoneAt))
				if first < 20*time.Second {
					t.Errorf("it is said to be gone in %v", first)
				}
				time.Sleep(first + 15*time.Second)
				began := w.a.stream().Since
				for range 30 {
					for _, n := range []*node{w.a, w.b} {
						if s := n.stream(); s.State != origin.StateLive || !s.Since.Equal(began) {
							w.Fatalf("%s has a channel that is %v since %v", n.name, s.State, s.Since)
						}
					}
					time.Sleep(5 * time.Second)
				}
				w.same("hi/index.m3u8")
			})
		})
	}
}

// A leader whose removed channel has expired does not copy it back from a follower that keeps it a moment longer.
func TestAnExpiredChannelIsNotCopiedBack(t *testing.T) {
	own, peer := pair.Standing{Leads: true, Withdrawn: true, State: pair.Removed}, pair.Standing{Withdrawn: true, State: pair.Removed, Next: 100}
	if pair.Decide(&own, &peer, true) == pair.Yield {
		t.Error("it follows the other origin")
	}
}

// B starts with the store of an origin that was never in the pair, and had a channel of the same name. A keeps its own
// channel and all of its recording.
func TestAForeignStoreChangesNothingOfTheOtherOrigin(t *testing.T) {
	tier.Long(t)
	for _, foreign := range []string{"removed", "ended", "live"} {
		for _, healthy := range []string{"publishing", "idle", "restarted"} {
			t.Run(foreign+" beside "+healthy, func(t *testing.T) {
				inRecordingPair(t, func(w *world, e *encoder, check func()) {
					if healthy != "publishing" {
						e.stop()
					}
					w.b.kill()
					w.b.withDisk()
					w.b.startWith(nil)
					own := ts.push(w, "c", 1, w.b)
					time.Sleep(20 * time.Second)
					own.stop()
					switch foreign {
					case "removed":
						is(w, "the removal", w.b.process().Remove("c"), nil)
					case "ended":
						is(w, "the end", w.b.process().End("c"), nil)
					}
					w.b.kill()
					if healthy == "restarted" {
						w.a.kill()
						w.a.start()
					}
					window, since := w.a.stream().Renditions[0].Last, w.a.stream().Since
					w.b.start()
					time.Sleep(3 * time.Minute)
					for _, n := range []*node{w.a, w.b} {
						if s := n.stream(); s.State != origin.StateLive || !s.Since.Equal(since) || healthy != "publishing" && s.Renditions[0].Last != window {
							t.Errorf("%s has %+v", n.name, s)
						}
						is(w, n.name+" stands", n.process().PeerStatus().State, origin.PeerInSync)
					}
					check()
				})
			})
		}
	}
}

// B starts with a wrong store.dir. It follows A, and the other installation gets its recording back by renaming a directory.
func TestAForeignRecordingIsMovedAside(t *testing.T) {
	inRecordingPair(t, func(w *world, _ *encoder, check func()) {
		w.b.kill()
		disk := w.b.withDisk()
		w.b.startWith(nil)
		from, own := time.Now(), ts.push(w, "c", 1, w.b)
		time.Sleep(30 * time.Second)
		own.stop()
		path := playlist.Span{Start: from.UTC(), End: from.Add(20 * time.Second).UTC()}.String() + "/hi/index.m3u8"
		_, recorded := w.b.get("/live/c/" + path)
		w.b.kill()
		w.b.start()
		time.Sleep(time.Minute)
		is(w, "B stands", w.b.process().PeerStatus().State, origin.PeerInSync)
		w.same("hi/index.m3u8")
		check()

		w.b.kill()
		logs, err := disk.FS().ReadDir("/store/live")
		if err != nil || len(logs) != 2 {
			w.Fatalf("B has the logs %v: %v", logs, err)
		}
		aside := max(logs[0].Name, logs[1].Name)
		is(w, "moving the pair's", disk.FS().Rename("/store/live/c", "/store/live/c.pair"), nil)
		is(w, "moving "+aside, disk.FS().Rename("/store/live/"+aside, "/store/live/c"), nil)
		w.b.startWith(nil)
		_, kept := w.b.get("/live/c/" + path)
		is(w, "the other installation's recording", kept, recorded)
	})
}

// While A is down, B publishes from a foreign store whose numbers are lower. A follows it, and keeps its recording.
func TestAForeignLeaderKeepsTheFollowersRecording(t *testing.T) {
	old := &node{}
	inRecordingPair(t, func(w *world, e *encoder, check func()) {
		e.stop()
		w.a.kill()
		w.b.kill()
		w.b.opts.Store = old.opts.Store
		w.b.start()
		ts.push(w, "c", 1, w.b)
		time.Sleep(20 * time.Second)
		w.a.start()
		time.Sleep(time.Minute)
		is(w, "A stands", w.a.process().PeerStatus().State, origin.PeerInSync)
		w.same("hi/index.m3u8")
		w.b.kill()
		time.Sleep(3 * time.Second)
		check()
	}, func(w *world) {
		w.b.withDisk()
		w.b.startWith(nil)
		f, err := bench.NewFeed(bench.FeedOptions{Ingest: tee(w.b), Channel: "c", TS: true, Units: 15}) // long segments use few numbers
		for i := 0; i < 10 && err == nil; i++ {
			time.Sleep(15 * bench.Unit)
			err = f.Step(w.ctx)
		}
		is(w, "the push", err, nil)
		w.b.kill()
		old.opts.Store = w.b.opts.Store
		time.Sleep(3 * time.Hour)
	})
}

// inRecordingPair has a pair record for two minutes, after the steps before. check fails unless A still has that recording.
func inRecordingPair(t *testing.T, f func(w *world, e *encoder, check func()), before ...func(*world)) {
	inWorld(t, origin.Channel{DVR: time.Hour, Window: 12 * time.Second}, func(w *world) {
		for _, step := range before {
			step(w)
		}
		w.a.withDisk()
		w.b.withDisk()
		w.a.start()
		w.b.start()
		time.Sleep(time.Second)
		from, e := time.Now(), ts.push(w, "c", 0, w.a)
		time.Sleep(2 * time.Minute)
		path := playlist.Span{Start: from.UTC(), End: from.Add(110 * time.Second).UTC()}.String() + "/hi/index.m3u8"
		_, recorded := w.a.get("/live/c/" + path)
		f(w, e, func() {
			_, kept := w.a.get("/live/c/" + path)
			is(w, "A's recording", kept, recorded)
			is(w, "its segments", w.a.playsAll(path, "hi"), 54)
		})
	})
}
