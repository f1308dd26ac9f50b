package pair_test

import (
	"errors"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	"weir/bench"
	"weir/bench/tier"
	"weir/internal/protocol/progressive"
	"weir/internal/storage/disk/disktest"
	"weir/internal/transport/web"
	"weir/origin"
	"weir/origin/internal/channel/daterange"
	"weir/playlist"
)

// past returns the path of a rendition's playlist from a time on.
func past(from time.Time, rendition string) string {
	return "@" + from.UTC().Format("20060102T150405Z") + "/" + rendition + "/index.m3u8"
}

// awaitReady waits until the origin is ready, and returns how long that took.
func (n *node) awaitReady() time.Duration {
	n.w.Helper()
	began := time.Now()
	for !n.process().PeerStatus().Ready {
		time.Sleep(10 * time.Millisecond)
		if time.Since(began) > time.Minute {
			n.w.Fatalf("%s is not ready: %+v", n.name, n.process().PeerStatus())
		}
	}
	return time.Since(began)
}

// playsAll fails unless the origin has every segment of a playlist, and returns how many there are.
func (n *node) playsAll(path, rendition string) int {
	n.w.Helper()
	_, text := n.get("/live/c/" + path)
	m, err := playlist.ParseMedia([]byte(text))
	if err != nil {
		n.w.Fatalf("%s: %v: %s", path, err, text)
	}
	for _, s := range m.Segments {
		if err := n.fetch("/live/c/" + rendition + "/" + s.URI[strings.LastIndex(s.URI, "/")+1:]); err != nil || s.Gap {
			n.w.Fatalf("%s at %s: gap %v, %v", s.URI, n.name, s.Gap, err)
		}
	}
	return len(m.Segments)
}

// The disk does not know the parts of segments. An origin that restarts at once gets them from its peer.
func TestARestartedOriginListsThePartsThatItsPeerDoes(t *testing.T) {
	inWorld(t, origin.Channel{}, func(w *world) {
		w.b.withDisk()
		w.a.start()
		w.b.start()
		low.push(w, "c@a", 0, w.a)
		time.Sleep(15 * time.Second)
		w.b.kill()
		w.b.start()
		w.b.awaitReady()
		w.same(low.playlists()...)
	})
}

// A new origin, and one that was away, has the DVR, the date ranges and the assets when it is ready. Until then its
// viewers get the other's playlists.
func TestAnOriginCatchesUpBeforeItIsReady(t *testing.T) {
	tier.Long(t)
	for _, wasThere := range []bool{false, true} {
		eachKind(t, func(t *testing.T, k kind) {
			inWorld(t, origin.Channel{DVR: time.Hour, Window: 12 * time.Second}, func(w *world) {
				w.a.withDisk()
				w.b.withDisk()
				w.b.opts.Memory = 1 << 20 // so that the past takes many updates
				w.a.start()
				if wasThere {
					w.b.start()
				}
				began, r := time.Now(), k.renditions[0]
				k.push(w, "c", 0, w.a)
				time.Sleep(20 * time.Second)
				w.b.kill()
				time.Sleep(3 * time.Minute)
				_, _, err := w.a.process().AddDateRange("c", playlist.DateRange{ID: "match", Start: time.Now()})
				is(t, "adding a date range", err, nil)
				_, err = w.a.process().MakeAsset(w.Context(), origin.AssetRequest{Asset: "goal", Channel: "c", End: began.Add(time.Minute)})
				is(t, "making an asset", err, nil)
				segments := w.a.playsAll(past(began, r), r)

				w.set(func() { w.slow = 200 * time.Millisecond })
				w.b.start()
				viewers := k.watch(w, w.b)
				w.same(r + "/index.m3u8")
				is(t, "state", w.b.process().PeerStatus().State, origin.PeerCatchingUp)
				if took := w.b.awaitReady(); took < 400*time.Millisecond {
					t.Errorf("ready after %v", took)
				}
				time.Sleep(time.Second)
				w.same(append(k.playlists(), past(began, r))...)
				viewers.saw(0, 0, k.every+400*time.Millisecond)

				w.a.kill()
				time.Sleep(3 * time.Second)
				if n := w.b.playsAll(past(began, r), r); n < segments {
					t.Errorf("the DVR has %d segments, and had %d at the other origin", n, segments)
				}
				_, text := w.b.get("/live/c/" + r + "/index.m3u8")
				has(t, "the playlist", text, `ID="match"`)
				status, _ := w.b.get("/vod/goal/index.m3u8")
				is(t, "the asset", status, 200)
			})
		})
	}
}

// The origin that has the newest segments dies while the other is far behind. That one shows no old playlist, and
// goes on above the numbers that were used.
func TestAnOriginThatIsBehindNeverShowsLess(t *testing.T) {
	inWorld(t, origin.Channel{}, func(w *world) {
		w.b.withDisk()
		w.a.start()
		w.b.start()
		ts.push(w, "c@a", 0, w.a)
		time.Sleep(20 * time.Second)
		w.b.kill()
		time.Sleep(time.Minute)
		w.set(func() { w.cutMedia = true })
		w.b.start()
		time.Sleep(time.Second + time.Second/2)
		shown := w.a.stream().Renditions[0].Last
		w.a.kill()
		time.Sleep(time.Second)
		status, text := w.b.get("/live/c/hi/index.m3u8")
		is(t, "status", status, 503)
		has(t, "the refusal", text, "catching_up", "channel c")
		ts.push(w, "c@b", 1, w.b)
		time.Sleep(3 * time.Second)
		status, _ = w.b.get("/live/c/hi/index.m3u8")
		is(t, "status with an encoder", status, 200)
		if first := w.b.stream().Renditions[0].First; first <= shown {
			t.Errorf("the playlist begins at %d, and the other origin has shown %d", first, shown)
		}
	})
}

// Both origins stop. The one that was away longer starts first, and must not take the channel back in time.
func TestTheOriginThatKnowsMoreLeadsAfterBothRestarted(t *testing.T) {
	inWorld(t, origin.Channel{DVR: time.Hour}, func(w *world) {
		w.a.withDisk()
		w.b.withDisk()
		w.a.start()
		w.b.start()
		began := time.Now()
		e := fmp4.push(w, "c", 0, w.a, w.b)
		time.Sleep(21 * time.Second)
		w.b.kill()
		time.Sleep(time.Minute)
		e.stop()
		segments := w.a.playsAll(past(began, "hi"), "hi")
		w.a.kill()
		w.b.start()
		is(t, "alone it is ready at once", w.b.awaitReady() < time.Second, true)
		w.a.start()
		time.Sleep(3 * time.Second)
		w.same(past(began, "hi"))
		is(t, "segments", w.b.playsAll(past(began, "hi"), "hi"), segments)
	})
}

// Both origins are off for so long that their segments do not age meanwhile. One copies the other's last segments, and then
// gets the first encoder. Catch-up and the EPG would be that far apart if the dates went on from those segments.
func TestDatesAreRightAfterBothOriginsWereOff(t *testing.T) {
	f := func(off time.Duration, restartsAgain bool) {
		inWorld(t, origin.Channel{DVR: 24 * time.Hour}, func(w *world) {
			w.a.withDisk()
			w.b.withDisk()
			w.a.start()
			w.b.start()
			e := w.whole("c@a", bench.FeedOptions{TS: true, Date: time.Now()}, w.a)
			time.Sleep(21 * time.Second)
			w.b.kill()
			time.Sleep(10 * time.Second)
			e.stop()
			w.a.kill()
			time.Sleep(off)
			w.a.start()
			w.b.start()
			time.Sleep(3 * time.Second)
			if restartsAgain {
				time.Sleep(10 * time.Second)
				w.b.kill()
				w.b.start()
				time.Sleep(3 * time.Second)
			}
			w.whole("c@b", bench.FeedOptions{TS: true, Start: time.Hour, Date: time.Now()}, w.b)
			time.Sleep(20 * time.Second)
			for _, n := range []*node{w.a, w.b} {
				if behind := time.Since(n.stream().Renditions[0].Ends); behind.Abs() > 2*target {
					t.Errorf("off for %v, another restart %v: the dates of %s are %v behind", off, restartsAgain, n.name, behind)
				}
			}
		})
	}
	f(6*time.Minute, false)
	f(14*time.Minute, false)
	f(8*time.Hour, false)
	f(6*time.Minute, true)
}

// A command given to either origin has reached both when it returns.
func TestCommandsReachBothOrigins(t *testing.T) {
	tier.Long(t)
	eachKind(t, func(t *testing.T, k kind) {
		inPair(t, origin.Channel{}, func(w *world) {
			k.push(w, "c@a", 0, w.a, w.b)
			time.Sleep(3700 * time.Millisecond)
			k.push(w, "c@b", 1, w.a, w.b)
			time.Sleep(9 * time.Second)
			follower, r := w.leader().other(), k.renditions[0]
			viewers, o := k.watch(w, follower), follower.process()
			time.Sleep(time.Second)

			is(t, "switch", o.Switch("c", "b"), nil)
			time.Sleep(3 * target)
			is(t, "on air", w.a.onAir()+w.b.onAir(), "bb")
			is(t, "why", follower.stream().OnAirWhy, "the operator chose it")
			viewers.saw(1, 0, k.every+polled)
			is(t, "an unknown encoder", web.ReasonOf(o.Switch("c", "z")), "no_such_encoder")
			is(t, "an unknown channel", errors.Is(o.End("d"), origin.ErrNoChannel), true)

			_, created, err := o.AddDateRange("c", playlist.DateRange{ID: "x", Class: "one", Start: time.Now().Add(-time.Second)})
			is(t, "adding a date range", created && err == nil, true)
			_, text := follower.get("/live/c/" + r + "/index.m3u8")
			has(t, "the playlist", text, `ID="x"`)
			_, _, err = o.AddDateRange("c", playlist.DateRange{ID: "x", Class: "two"})
			is(t, "altering it", errors.Is(err, daterange.ErrAltered) && web.StatusOf(err) == 409, true)

			is(t, "end", o.End("c"), nil)
			is(t, "state", follower.stream().State, origin.StateEnded)
			w.same(k.playlists()...)
			_, text = follower.get("/live/c/" + r + "/index.m3u8")
			has(t, "the playlist", text, "#EXT-X-ENDLIST")

			viewers.use()
			time.Sleep(5 * time.Second)
			is(t, "resume", o.Resume("c"), nil)
			time.Sleep(20 * time.Second)
			is(t, "ended after resume", w.a.stream().Ended || w.b.stream().Ended, false)
			is(t, "on air", follower.onAir(), "b")
			w.same(k.playlists()...)

			is(t, "remove", w.leader().other().process().Remove("c"), nil)
			for _, n := range []*node{w.a, w.b} {
				status, _ := n.get("/live/c/index.m3u8")
				is(t, "status at "+n.name, status, 410)
			}
		})
	})
}

// What the operator tells one origin during a split holds on both afterwards, whichever wins.
func TestCommandsInASplitOutliveIt(t *testing.T) {
	inPair(t, origin.Channel{}, func(w *world) {
		ts.push(w, "c", 0, w.a, w.b)
		time.Sleep(9 * time.Second)
		winner := w.leader()
		ts.watch(w, winner)
		split := func(command func(*process) error) {
			w.set(func() { w.cut = true })
			time.Sleep(3 * time.Second)
			is(t, "the command", command(winner.other().process()), nil)
			w.set(func() { w.cut = false })
			time.Sleep(3 * time.Second)
			w.same(ts.playlists()...)
		}
		split(func(p *process) error {
			_, _, err := p.AddDateRange("c", playlist.DateRange{ID: "x", Start: time.Now()})
			return err
		})
		_, text := winner.get("/live/c/hi/index.m3u8")
		has(t, "the playlist", text, `ID="x"`)
		split(func(p *process) error { return p.End("c") })
		is(t, "state", winner.stream().State, origin.StateEnded)
	})
}

// An origin that was away does not bring back a channel that was removed or ended meanwhile, even when nothing is left
// of that; and the name can be used again.
func TestAReturningOriginLearnsOfChannelsThatAreGone(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	for _, to := range []origin.State{origin.StateRemoved, origin.StateEnded} {
		inWorld(t, origin.Channel{}, func(w *world) {
			w.b.withDisk()
			w.a.start()
			w.b.start()
			e := ts.push(w, "c", 0, w.a)
			time.Sleep(21 * time.Second)
			w.b.kill()
			e.stop()
			a := w.a.process()
			is(t, "the command", map[origin.State]func(string) error{origin.StateRemoved: a.Remove, origin.StateEnded: a.End}[to]("c"), nil)
			time.Sleep(70 * time.Minute)
			w.b.start()
			w.b.awaitReady()
			time.Sleep(time.Second)
			is(t, "state", w.b.stream().State, to)
			time.Sleep(5 * time.Minute)
			if to == origin.StateEnded {
				is(t, "resume", w.b.process().Resume("c"), nil)
				time.Sleep(time.Second)
			}
			ts.push(w, "c", 1, w.a)
			time.Sleep(15 * time.Second)
			w.same(ts.playlists()...)
			is(t, "state of the next channel", w.b.stream().State, origin.StateLive)
		})
	}
}

// A push that never publishes leaves nothing behind on either origin.
func TestAChannelThatNeverBeganIsDeletedOnBoth(t *testing.T) {
	tier.Unraced(t)
	inPair(t, origin.Channel{}, func(w *world) {
		for _, n := range []*node{w.a, w.b} {
			_, _ = tee(n).Serve(w.Context(), &web.Request{Method: "PUT", Path: "/ingest/at-" + strings.ToLower(n.name) + "/0.ts", Body: strings.NewReader("media")})
		}
		time.Sleep(time.Second)
		is(t, "channels", w.a.process().StreamCount()+w.b.process().StreamCount(), 4)
		time.Sleep(5 * time.Minute)
		for range 50 {
			time.Sleep(3 * time.Second)
			is(t, "channels", w.a.process().StreamCount()+w.b.process().StreamCount(), 0)
		}
	})
}

// Live viewers notice nothing of a full disk, and those of the past get it from the other origin.
func TestAFullDiskCostsViewersNothing(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	for _, atLeader := range []bool{true, false} {
		inWorld(t, origin.Channel{DVR: time.Hour, Window: 12 * time.Second, Retention: time.Second}, func(w *world) {
			disks := map[*node]*disktest.Fake{w.a: w.a.withDisk(), w.b: w.b.withDisk()}
			w.a.start()
			w.b.start()
			began, full := time.Now(), map[bool]*node{true: w.a, false: w.b}[atLeader]
			full.opts.Memory = 1 << 20
			ts.push(w, "c", 0, w.a)
			time.Sleep(15 * time.Second)
			viewers := ts.watch(w, full)
			disks[full].Fail(disktest.Write, syscall.ENOSPC)
			time.Sleep(2 * time.Minute)
			viewers.saw(0, 0, target+polled)
			has(t, "the warnings", strings.Join(full.other().process().PeerStatus().Warnings.Texts(), "\n"), "other origin's disk", "full")
			if n := full.playsAll(past(began, "hi"), "hi"); n < 60 {
				t.Errorf("the DVR has %d segments", n)
			}
		})
	}
}

// An origin removes its oldest recordings to keep within a bound. Its viewers get them from the peer, which warns of
// it, unless that has the same bound.
func TestAnOriginThatLacksRoomAnswersWithThePeersDVR(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	for _, both := range []bool{false, true} {
		inWorld(t, origin.Channel{DVR: time.Hour, Window: 12 * time.Second, Retention: time.Second}, func(w *world) {
			w.a.withDisk()
			w.b.withDisk()
			w.b.opts.Store.Max = 1 << 20
			if both {
				w.a.opts.Store.Max = 1 << 20
			}
			w.a.start()
			w.b.start()
			began := time.Now()
			ts.push(w, "c", 0, w.a)
			time.Sleep(5*time.Minute + time.Second)
			warnings := strings.Join(w.a.process().PeerStatus().Warnings.Texts(), "\n")
			is(t, "a warning of store.max", strings.Contains(warnings, "store.max"), !both)
			w.b.playsAll(past(time.Now().Add(-10*time.Second), "hi"), "hi")
			is(t, "viewers of the recent past that B passed on", w.b.metric("weir_origin_peer_forwarded_total"), 0)
			span := playlist.Span{Start: began, End: began.Add(290 * time.Second)}.String() + "/hi/index.m3u8"
			is(t, "B has all", w.b.playsAll(span, "hi") == 144, !both)
			// The file would lack its start, so edges are told to send a stream.
			status, _ := w.b.get("/live/c/" + strings.Replace(span, "index.m3u8", progressive.Whole, 1))
			is(t, "B refuses the span as a file", status == http.StatusUnprocessableEntity, !both)
			status, _ = w.a.get("/live/c/" + strings.Replace(span, "index.m3u8", progressive.Whole, 1))
			is(t, "A's file", status, http.StatusOK)
		})
	}
}

// Both origins publish by the leader's config, and each says where the other's differs.
func TestOriginsWithDifferentConfigsPublishTheSame(t *testing.T) {
	inWorld(t, origin.Channel{}, func(w *world) {
		w.b.opts.Defaults = origin.Channel{Window: time.Minute, TargetDuration: 4 * time.Second, ReturnAfter: time.Minute}
		w.b.withDisk()
		w.a.start()
		w.b.start()
		ts.push(w, "c", 0, w.a)
		time.Sleep(91 * time.Second)
		w.same(ts.playlists()...)
		has(t, "the warnings", strings.Join(w.a.process().PeerStatus().Warnings.Texts(), "\n"), "channel c", "window is 30s here and 1m0s there", "target_duration", "return_after is 30s here", "store.dir")
		has(t, "the log", w.b.log.String(), "another config", "window is 1m0s here and 30s there")
		is(t, "warnings", w.b.metric("weir_origin_peer_warnings"), 2)
	})
}

// An origin that cannot take a channel says so, becomes ready all the same, and lets the other answer for it.
func TestAnOriginWithoutRoomPassesViewersOn(t *testing.T) {
	inWorld(t, origin.Channel{}, func(w *world) {
		w.b.opts.MaxChannels = 1
		w.a.start()
		ts.push(w, "other", 0, w.a)
		w.b.start()
		time.Sleep(3 * time.Second)
		ts.push(w, "c", 0, w.a)
		time.Sleep(9 * time.Second)
		w.same(ts.playlists()...)
		w.b.playsAll("hi/index.m3u8", "hi")
		status := w.b.process().PeerStatus()
		is(t, "ready", status.Ready, true)
		has(t, "the warnings", strings.Join(status.Warnings.Texts(), "\n"), "channel c", "ingest.max_channels")
	})
}

// The clocks of encoders, and of the origins, differ by minutes. Dates go on as they began.
func TestDatesContinueWhateverTheClocksSay(t *testing.T) {
	inPair(t, origin.Channel{}, func(w *world) {
		w.set(func() { w.skew = 7 * time.Minute })
		a := w.whole("c@a", bench.FeedOptions{TS: true, Date: time.Now().Add(-10 * time.Minute)}, w.a)
		time.Sleep(2700 * time.Millisecond)
		w.whole("c@b", bench.FeedOptions{TS: true, Start: time.Hour, Date: time.Now()}, w.b)
		time.Sleep(10 * time.Second)
		viewers, behind := ts.watch(w, w.a), time.Since(w.a.stream().Renditions[0].Ends)
		a.stop()
		time.Sleep(20 * time.Second)
		viewers.saw(1, 0, target+target/2+polled)
		if off := (time.Since(w.a.stream().Renditions[0].Ends) - behind).Abs(); off > target {
			t.Errorf("the dates moved by %v", off)
		}
		has(t, "the log", w.b.log.String(), "the encoder's dates differ from the channel's")
		has(t, "the warnings", strings.Join(w.a.process().PeerStatus().Warnings.Texts(), "\n"), "clock differs", "7m0s", "scheduled channels are that far apart")
	})
}

// Two origins that published a channel alone become a pair.
func TestTwoLoneOriginsBecomeAPair(t *testing.T) {
	tier.Long(t)
	inWorld(t, origin.Channel{DVR: time.Hour}, func(w *world) {
		w.a.withDisk()
		w.b.withDisk()
		w.a.startWith(nil)
		w.b.startWith(nil)
		began := time.Now()
		fmp4.push(w, "c", 0, w.a, w.b)
		time.Sleep(2*time.Minute + time.Second)
		early := "@" + began.UTC().Format("20060102T150405Z") + "-" + began.Add(time.Minute).UTC().Format("20060102T150405Z") + "/hi/index.m3u8"
		for _, n := range []*node{w.a, w.b} {
			_, before := n.get("/live/c/" + early)
			n.kill()
			n.start()
			time.Sleep(10 * time.Second)
			_, after := n.get("/live/c/" + early)
			is(t, "the recording of "+n.name, after, before)
		}
		time.Sleep(time.Minute)
		w.same(fmp4.playlists()...)
		if late := time.Since(w.b.stream().Renditions[0].LastPublished); late > target {
			t.Errorf("nothing was published for %v", late)
		}
	})
}

// An origin has started alone, and lacks two minutes that its peer has recorded. Its viewers get them from there, also
// after it has restarted again, but not while the peer itself catches up.
func TestAHoleInTheDVRIsRememberedOverARestart(t *testing.T) {
	tier.Long(t)
	inWorld(t, origin.Channel{DVR: time.Hour, Window: 12 * time.Second}, func(w *world) {
		w.a.withDisk()
		w.b.withDisk()
		w.a.start()
		w.b.start()
		dvr := past(time.Now(), "hi")
		e := ts.push(w, "c@a", 0, w.a)
		time.Sleep(11 * time.Second)
		w.b.kill()
		time.Sleep(2 * time.Minute)
		e.stop()
		w.a.kill()
		w.b.start()
		ts.push(w, "c@b", 1, w.b)
		time.Sleep(time.Minute)
		_, own := w.b.get("/live/c/" + dvr)
		newest := own[strings.LastIndex(own, "#EXTINF"):]
		w.set(func() { w.delay = 500 * time.Millisecond })
		w.a.start()
		for range 30 {
			time.Sleep(100 * time.Millisecond)
			_, text := w.b.get("/live/c/" + dvr)
			has(t, "B's past", text, newest)
		}
		w.set(func() { w.delay = 0 })
		time.Sleep(time.Minute)
		w.b.kill()
		w.b.start()
		w.b.awaitReady()
		time.Sleep(10 * time.Second)
		is(t, "gaps", w.b.count(dvr, "#EXT-X-GAP"), 0)
		w.same(dvr)
		recent := playlist.Span{Start: time.Now().Add(-40 * time.Second), End: time.Now().Add(-20 * time.Second)}
		status, _ := w.b.get("/live/c/" + recent.String() + "/hi/" + progressive.Whole)
		is(t, "B's file of a span that both have", status, http.StatusOK)
	})
}

// The operator changes a key at one origin and then at the other. The warning comes and goes, and viewers notice nothing.
func TestAReloadComparesTheConfigsAgain(t *testing.T) {
	for _, leaderFirst := range []bool{true, false} {
		inPair(t, origin.Channel{}, func(w *world) {
			low.push(w, "c@a", 0, w.a)
			time.Sleep(10 * time.Second)
			viewers := append(low.watch(w, w.a), low.watch(w, w.b)...)
			first := map[bool]*node{true: w.a, false: w.b}[leaderFirst]
			warnings := func(n *node) string { return strings.Join(n.process().PeerStatus().Warnings.Texts(), "\n") }
			is(t, "reload", first.process().Configure(origin.Channel{Silent: -1}, nil), nil)
			time.Sleep(2 * time.Second)
			has(t, "the warnings", warnings(first), "silent is off here and 30s there")
			has(t, "the peer's", warnings(first.other()), "silent is 30s here and off there")
			is(t, "reload", first.other().process().Configure(origin.Channel{Silent: -1}, nil), nil)
			time.Sleep(2 * time.Second)
			is(t, "warnings", warnings(w.a)+warnings(w.b), "")
			w.same(low.playlists()...)
			viewers.saw(0, 0, target/2)
		})
	}
}
