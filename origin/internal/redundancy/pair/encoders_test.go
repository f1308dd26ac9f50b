package pair_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"weir/bench"
	"weir/bench/tier"
	"weir/internal/transport/web"
	"weir/origin"
	"weir/playlist"
)

// alone runs f with one origin that has no peer.
func alone(t *testing.T, config origin.Channel, f func(w *world)) {
	t.Helper()
	inWorld(t, config, func(w *world) {
		w.a.startWith(nil)
		f(w)
	})
}

// A backup takes over whatever the phase of its segments, also from an encoder that pushes to the plain name, and
// stays on air. However often that happens, the dates stay near the clock.
func TestTheBackupTakesOverAtOneOrigin(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	for _, first := range []string{"c", "c@a"} {
		eachKind(t, func(t *testing.T, k kind) {
			alone(t, origin.Channel{}, func(w *world) {
				names := []string{first, "c@b"}
				onAir := k.push(w, first, 0, w.a)
				time.Sleep(9 * time.Second)
				viewers := k.watch(w, w.a)
				const failovers = 8
				for i := 1; i <= failovers; i++ {
					time.Sleep(time.Duration(i) * 230 * time.Millisecond)
					backup := k.push(w, names[i%2], i, w.a)
					time.Sleep(9*time.Second + time.Duration(i)*310*time.Millisecond)
					is(t, "on air", "c@"+w.a.onAir(), withAt(names[(i+1)%2]))
					onAir.stop()
					onAir = backup
					time.Sleep(8 * time.Second)
				}
				viewers.saw(failovers, failovers, k.every+target)
				is(t, "failovers", w.a.metric("weir_origin_failovers_total"), failovers)
				is(t, "healthy encoders", w.a.metric("weir_origin_encoder_healthy"), 1)
				if ahead := time.Until(w.a.stream().Renditions[0].Ends); ahead > 2*target {
					t.Errorf("the dates are %v ahead", ahead)
				}
			})
		})
	}
}

func withAt(name string) string {
	channel, encoder, _ := strings.Cut(name, "@")
	return channel + "@" + encoder
}

// An encoder that delivers, but badly, is replaced before viewers get its gap, and the operator is told why.
func TestAnEncoderThatGoesBadIsReplaced(t *testing.T) {
	for fault, spoil := range map[string]func(w *world, e *encoder){
		"stopped": func(w *world, e *encoder) {
			e.stop()
			_ = e.feed.End(w.Context())
		},
		"no sound": func(w *world, e *encoder) { e.do(func(f *bench.Feed) { _, _ = f.Use(0, "mute"), f.Use(1, "mute") }) },
		"gaps": func(w *world, e *encoder) {
			e.do(func(f *bench.Feed) { f.Jump(target) })
			time.Sleep(time.Second)
		},
		"rendition lo stalled": func(w *world, e *encoder) { w.set(func() { w.drop = "c@a/lo/" }) },
		"black":                func(w *world, e *encoder) { w.set(func() { w.fault = "black" }) },
	} {
		t.Run(fault, func(t *testing.T) {
			alone(t, origin.Channel{}, func(w *world) {
				a := w.whole("c@a", bench.FeedOptions{TS: true, Date: time.Now().Add(-time.Second)}, w.a)
				time.Sleep(2700 * time.Millisecond)
				ts.push(w, "c@b", 1, w.a)
				time.Sleep(10 * time.Second)
				viewers := ts.watch(w, w.a)
				time.Sleep(time.Second)
				spoil(w, a)
				time.Sleep(10 * time.Second)
				is(t, "on air", w.a.onAir(), "b")
				is(t, "why", w.a.stream().OnAirWhy, "encoder a: "+fault)
				viewers[0].saw(1, 0, target+target/2+polled)
				viewers[1].saw(1, 1, target+target/2+polled)
			})
		})
	}
}

// Viewers of a rendition that the backup lacks get its most similar one.
func TestABackupWithAnotherLadderStandsIn(t *testing.T) {
	inPair(t, origin.Channel{}, func(w *world) {
		a := w.whole("c@a", bench.FeedOptions{Rungs: []bench.Rung{{Path: "big", Source: "big"}, {Path: "lo", Source: "lo"}}}, w.a)
		time.Sleep(2700 * time.Millisecond)
		fmp4.push(w, "c@b", 1, w.b)
		time.Sleep(10 * time.Second)
		for _, n := range []*node{w.a, w.b} {
			warnings := n.stream().Warnings
			if len(warnings) != 1 || warnings[0].Code != "ladders_differ" {
				t.Fatalf("warnings of %s: %v", n.name, warnings)
			}
			has(t, "the warning", warnings[0].Text, "encoder a", "big (72p m4s), lo (36p m4s)", "encoder b", "hi (54p m4s)")
		}
		viewers := audience{w.watch("big", w.a), w.watch("lo", w.a)}
		time.Sleep(time.Second)
		a.stop()
		time.Sleep(time.Minute)
		viewers.saw(1, 0, target+target/2+polled)
		_, text := w.a.get("/live/c/index.m3u8")
		has(t, "the multivariant playlist", text, "hi/index.m3u8")
		is(t, "variants of 96x54", strings.Count(text, "RESOLUTION=96x54"), 4) // with those of I-frames
	})
}

// The origin restarts, and its encoders do not send their init segments again.
func TestEncodersGoOnAfterARestartOfTheirOrigin(t *testing.T) {
	inWorld(t, origin.Channel{}, func(w *world) {
		w.a.withDisk()
		w.a.startWith(nil)
		a := fmp4.push(w, "c@a", 0, w.a)
		time.Sleep(2700 * time.Millisecond)
		fmp4.push(w, "c@b", 1, w.a)
		time.Sleep(10 * time.Second)
		viewers := fmp4.watch(w, w.a)
		is(t, "switch", w.a.process().Switch("c", "a"), nil)
		time.Sleep(time.Second)
		w.a.kill()
		w.a.startWith(nil)
		time.Sleep(20 * time.Second)
		is(t, "pinned", w.a.stream().Pinned, "a")
		is(t, "healthy encoders", w.a.metric("weir_origin_encoder_healthy"), 2)
		a.stop()
		time.Sleep(10 * time.Second)
		is(t, "on air", w.a.onAir(), "b")
		for _, v := range viewers {
			if still := time.Since(v.grew); still > target+polled {
				t.Errorf("the playlist has stood still for %v", still)
			}
		}
	})
}

// A programme that is pushed at once, with its end, is published whole by both origins.
func TestAProgrammeThatIsPushedAtOnceIsPublished(t *testing.T) {
	inPair(t, origin.Channel{EndWithEncoder: true}, func(w *world) {
		for i, n := range []*node{w.a, w.b} {
			name := []string{"c", "d"}[i]
			f, _ := bench.NewFeed(bench.FeedOptions{Ingest: tee(n), Channel: name, TS: true})
			for range 12 {
				_ = f.Step(w.Context())
			}
			_ = f.End(w.Context())
			time.Sleep(3 * time.Second)
			_, text := n.other().get("/live/" + name + "/lo/index.m3u8")
			has(t, "the playlist", text, "#EXT-X-ENDLIST")
			is(t, "segments", strings.Count(text, "#EXTINF"), 12)
		}
	})
}

// The preferred encoder has lost a rendition for good. It does not return, since viewers of that one would get 410.
func TestAnEncoderWithADeadRenditionStaysOffAir(t *testing.T) {
	alone(t, origin.Channel{Encoders: []string{"a", "b"}, ReturnAfter: 5 * time.Second}, func(w *world) {
		ts.push(w, "c@a", 0, w.a)
		time.Sleep(2700 * time.Millisecond)
		ts.push(w, "c@b", 1, w.a)
		time.Sleep(10 * time.Second)
		viewers := ts.watch(w, w.a)
		w.set(func() { w.drop = "c@a/hi/" })
		time.Sleep(time.Minute)
		is(t, "on air", w.a.onAir(), "b")
		viewers.saw(1, 1, target+target/2+polled)
	})
}

// A lone encoder's viewers see the same of its faults, and of the origin's, whether or not it has a name.
func TestANameChangesNothingForALoneEncoder(t *testing.T) {
	loses := func(lasts time.Duration) func(*world) {
		return func(w *world) {
			w.set(func() { w.drop = "/hi/" })
			time.Sleep(lasts)
			w.set(func() { w.drop = "" })
		}
	}
	restarts := func(lasts time.Duration) func(*world) {
		return func(w *world) {
			w.a.kill()
			time.Sleep(lasts)
			w.a.startWith(nil)
		}
	}
	for name, fault := range map[string]func(*world){
		"a segment is lost": loses(2 * time.Second), "a rendition dies and returns": loses(16 * time.Second), "a rendition is away for long": loses(80 * time.Second),
		"the origin restarts": restarts(0), "the origin misses a segment": restarts(2 * time.Second), "the origin is away for long": restarts(20 * time.Second),
	} {
		t.Run(name, func(t *testing.T) {
			var shapes [2]string
			for i, channel := range []string{"c", "c@a"} {
				inWorld(t, origin.Channel{Window: time.Minute}, func(w *world) {
					w.a.withDisk()
					w.a.startWith(nil)
					ts.push(w, channel, 0, w.a)
					time.Sleep(11 * time.Second)
					fault(w)
					time.Sleep(10 * time.Second)
					shapes[i] = w.a.shape("hi") + " and " + w.a.shape("lo")
				})
			}
			is(t, "with a name", shapes[1], shapes[0])
		})
	}
}

// shape returns a letter for each segment of a rendition's playlist, g for a gap, and a bar for each discontinuity.
func (n *node) shape(rendition string) (letters string) {
	_, text := n.get("/live/c/" + rendition + "/index.m3u8")
	m, err := playlist.ParseMedia([]byte(text))
	if err != nil {
		n.w.Fatalf("%s: %v: %s", rendition, err, text)
	}
	for _, s := range m.Segments {
		letters += map[bool]string{true: "|"}[s.Discontinuity] + map[bool]string{true: "g", false: "s"}[s.Gap]
	}
	return letters
}

// With end_with_encoder the channel ends with the last of its encoders.
func TestAChannelEndsWithItsLastEncoder(t *testing.T) {
	alone(t, origin.Channel{EndWithEncoder: true}, func(w *world) {
		a := ts.push(w, "c@a", 0, w.a)
		time.Sleep(2700 * time.Millisecond)
		b := ts.push(w, "c@b", 1, w.a)
		time.Sleep(10 * time.Second)
		for _, e := range []*encoder{a, b} {
			e.stop()
			_ = e.feed.End(w.Context())
			time.Sleep(100 * time.Millisecond)
			ended := map[*encoder]int{b: 1}[e]
			is(t, "ENDLIST of hi", w.a.count("hi/index.m3u8", "#EXT-X-ENDLIST"), ended)
			is(t, "ENDLIST of lo", w.a.count("lo/index.m3u8", "#EXT-X-ENDLIST"), ended)
			time.Sleep(6 * time.Second)
		}
	})
}

// Both encoders mark one ad break, and the first dies within it. Players are told of one break, with its end.
func TestAnAdBreakGoesOnThroughAFailover(t *testing.T) {
	alone(t, origin.Channel{Window: time.Minute}, func(w *world) {
		put := func(path, text string) {
			_, _ = tee(w.a).Serve(w.Context(), &web.Request{Method: "PUT", Path: "/ingest/c@" + path, Body: strings.NewReader(text)})
		}
		list := "#EXTM3U\n#EXT-X-TARGETDURATION:2\n"
		for n := range 18 {
			name := fmt.Sprint(n, ".ts")
			list += map[int]string{5: "#EXT-X-CUE-OUT:20\n", 15: "#EXT-X-CUE-IN\n"}[n] + "#EXTINF:2,\n" + name + "\n"
			for e, phase := range []time.Duration{1700 * time.Millisecond, 300 * time.Millisecond} {
				time.Sleep(phase)
				if e == 1 || n < 8 {
					put("ab"[e:e+1]+"/v/"+name, fmt.Sprint(e, n))
					put("ab"[e:e+1]+"/v/index.m3u8", list)
				}
			}
		}
		is(t, "on air", w.a.onAir(), "b")
		is(t, "breaks", w.a.count("v/index.m3u8", "#EXT-X-DATERANGE"), 1)
		is(t, "ends", w.a.count("v/index.m3u8", ",DURATION=2"), 1)
	})
}

// A channel's memory holds for all that it publishes, whichever encoder that came from.
func TestTheMemoryOfAChannelBoundsItsEncoders(t *testing.T) {
	tier.Unraced(t)
	alone(t, origin.Channel{Memory: 3 << 20, Window: 10 * time.Minute}, func(w *world) {
		w.whole("c@a", bench.FeedOptions{TS: true, Pad: 30 << 10}, w.a)
		time.Sleep(3 * time.Minute)
		if held := w.a.stream().Bytes; held > 3<<20+256<<10 || w.a.metric("weir_origin_refusals_total", "channel_memory") == 0 {
			t.Errorf("the channel holds %d bytes", held)
		}
	})
}

// Uploads that come less than a second apart must not put off the release of old segments for ever.
func TestMediaAreReleasedWhileUploadsNeverPause(t *testing.T) {
	alone(t, origin.Channel{Window: 12 * time.Second, Retention: time.Second}, func(w *world) {
		for _, name := range []string{"x", "y", "z"} {
			w.whole("c", bench.FeedOptions{TS: true, Rungs: []bench.Rung{{Path: name, Source: "lo"}}}, w.a)
			time.Sleep(667 * time.Millisecond)
		}
		time.Sleep(40 * time.Second)
		before := w.a.stream().Bytes
		time.Sleep(40 * time.Second)
		if after := w.a.stream().Bytes; after > before+before/5 {
			t.Errorf("memory has grown from %d to %d bytes", before, after)
		}
	})
}

func TestNamesOfEncodersAreChecked(t *testing.T) {
	alone(t, origin.Channel{}, func(w *world) {
		put := func(name string) (int, string) {
			resp, _ := w.a.serve(w.Context(), &web.Request{Method: "PUT", Path: "/ingest/" + name + "/0.ts", Body: strings.NewReader("media")}, (*process).Ingest)
			if resp.Body == nil {
				return resp.Status, ""
			}
			text, _ := web.ReadAll(w.Context(), resp.Body, 1<<20)
			return resp.Status, string(text)
		}
		for _, name := range []string{"c@", "c@A", "c@a@b", "c@" + strings.Repeat("x", 17)} {
			status, text := put(name)
			is(t, name, status, 403)
			has(t, "the refusal", text, "channel c: encoder")
		}
		for _, name := range strings.Split("abcdefgh", "") {
			status, _ := put("c@" + name)
			is(t, name, status, 200)
		}
		status, text := put("c@i")
		is(t, "the ninth", status, 503)
		has(t, "the refusal", text, "8 encoders")
	})
}

// A backup was stuck, and delivers what it has missed at once, in one long segment or in several. Viewers get none of
// that past, and no longer target duration.
func TestABackupThatCatchesUpRepeatsNothing(t *testing.T) {
	for i, units := range [][]int{{5, 5, 5, 5}, {20}, {20}} {
		alone(t, origin.Channel{}, func(w *world) {
			a := ts.push(w, "c@a", 0, w.a)
			time.Sleep(2700 * time.Millisecond)
			b := ts.push(w, "c@b", 1, w.a)
			time.Sleep(6*time.Second + time.Millisecond)
			b.stop()
			viewers := ts.watch(w, w.a)
			time.Sleep(8 * time.Second)
			a.stop()
			for _, n := range units {
				if i < 2 {
					_ = b.feed.StepOf(w.Context(), n)
				} else {
					w.outage(b.feed, n)
				}
			}
			for range 6 {
				time.Sleep(target)
				_ = b.feed.Step(w.Context())
			}
			time.Sleep(time.Second / 2)
			viewers.saw(1, 0, 2*target+target/2)
			s := w.a.stream()
			if ahead := time.Until(s.Renditions[0].Ends); ahead > 2*target || s.TargetDuration != target {
				t.Errorf("the dates are %v ahead, and the target duration is %v", ahead, s.TargetDuration)
			}
		})
	}
}

// The renditions of a backup have come apart: one was dated ahead by a burst. After the failover both go on at once,
// under the same numbers and dates.
func TestABackupWhoseRenditionsHaveOtherDatesTakesOverInStep(t *testing.T) {
	tier.Unraced(t)
	for _, ahead := range []string{"hi", "lo", "hi", "lo"} { // either may begin first
		alone(t, origin.Channel{}, func(w *world) {
			a := ts.push(w, "c@a", 0, w.a)
			time.Sleep(2700 * time.Millisecond)
			for _, name := range ts.renditions {
				o := bench.FeedOptions{TS: true, Start: time.Hour, Rungs: []bench.Rung{{Path: name, Source: name}}, Date: time.Now().Add(-20 * time.Second)}
				if name == ahead {
					o.Date = time.Now()
				}
				w.whole("c@b", o, w.a)
			}
			time.Sleep(15 * time.Second)
			viewers := ts.watch(w, w.a)
			a.stop()
			time.Sleep(25*time.Second + 123*time.Millisecond)
			viewers.saw(1, 0, target+target/2+polled)
			hi, lo := w.a.stream().Renditions[0], w.a.stream().Renditions[1]
			if hi.Last != lo.Last || !hi.Ends.Equal(lo.Ends) {
				t.Errorf("%+v and %+v", hi, lo)
			}
		})
	}
}

// One origin dates a rendition otherwise than the rest, and may put it on another timeline. The encoder goes on there
// after one discontinuity at most.
func TestTheSameEncoderContinuesWhereItsRenditionsHaveOtherDates(t *testing.T) {
	for _, odd := range ts.renditions {
		inPair(t, origin.Channel{}, func(w *world) {
			for _, n := range []*node{w.a, w.b} {
				for _, name := range ts.renditions {
					o := bench.FeedOptions{TS: true, Rungs: []bench.Rung{{Path: name, Source: name}}, Date: time.Now()}
					if n == w.b && name == odd {
						o.Date = o.Date.Add(-20 * time.Second)
					}
					w.whole("c@a", o, n)
				}
				time.Sleep(300 * time.Millisecond)
			}
			time.Sleep(15 * time.Second)
			is(t, "leader", w.leader(), w.a)
			viewers := ts.watch(w, w.b)
			w.a.kill()
			time.Sleep(10 * time.Second)
			viewers.saw(min(1, strings.Count(w.b.shape("hi"), "|")), 0, target+target/2)
			is(t, "segments", w.b.shape("hi"), w.b.shape("lo"))
		})
	}
}

// Each failover may repeat some media, which leaves viewers further behind. Later failovers make up for it, whatever
// the phases of the encoders, and although the clock of each is 2 s ahead of the last one's.
func TestRepetitionsDoNotAddUp(t *testing.T) {
	tier.Unraced(t)
	alone(t, origin.Channel{Window: time.Hour}, func(w *world) {
		const failovers = 24
		push := func(i int) *encoder {
			date := time.Now().Add(time.Duration(i) * target)
			return w.whole([]string{"c@a", "c@b"}[i%2], bench.FeedOptions{TS: true, Start: time.Duration(i) * time.Hour, Date: date}, w.a)
		}
		began, onAir := time.Now(), push(0)
		for i := 1; i <= failovers; i++ {
			time.Sleep(time.Duration(i%12) * 370 * time.Millisecond)
			backup := push(i)
			time.Sleep(6900 * time.Millisecond)
			onAir.stop()
			onAir = backup
			time.Sleep(6 * time.Second)
			published := time.Duration(w.a.count("hi/index.m3u8", "#EXTINF:2.0")) * target
			if behind := published - w.a.stream().Renditions[0].LastPublished.Sub(began); behind > target*3/2 || behind < -target/2 {
				t.Errorf("after %d failovers viewers are %v further behind", i, behind)
			}
		}
		is(t, "failovers", w.a.metric("weir_origin_failovers_total"), failovers)
	})
}

// hls.js gives up a blocking request after 0.8 target durations, and asks again only a second later. However many
// failovers there were, and whatever the backup's phase, parts pause for less.
func TestPartsPauseBrieflyAtEveryFailover(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	alone(t, origin.Channel{}, func(w *world) {
		const failovers = 20
		names := []string{"c@a", "c@b"}
		onAir := low.push(w, names[0], 0, w.a)
		time.Sleep(7 * time.Second)
		viewers := low.watch(w, w.a)
		for i := 1; i <= failovers; i++ {
			time.Sleep(4700 * time.Millisecond)
			backup := low.push(w, names[i%2], i, w.a)
			time.Sleep(6*time.Second + time.Duration(i)*170*time.Millisecond)
			onAir.stop()
			onAir = backup
		}
		time.Sleep(4 * time.Second)
		viewers.saw(failovers, 0, target*8/10)
	})
}
