package pair_test

import (
	"strings"
	"testing"
	"time"

	"weir/bench"
	"weir/bench/tier"
	"weir/origin"
)

// quit ends an encoder of so many renditions as FFmpeg ends on a signal: with a last segment of so many units, which
// only its last playlists list.
func (w *world) quit(e *encoder, renditions, units int) {
	e.stop()
	last := e.feed.Cut(units)
	for i := range renditions {
		_, _ = e.feed.Media(w.Context(), i, last), e.feed.List(w.Context(), i, last, true)
	}
}

// FFmpeg is stopped in the middle of a segment. Viewers get that short segment only if no backup has its pictures,
// or if it is too late to leave it out of every rendition.
func TestTheLastSegmentOfAStoppedEncoder(t *testing.T) {
	const none = -1
	for name, c := range map[string]struct {
		backup bool
		late   string // the rendition whose segment arrives behind its playlist
		early  int    // the one whose playlist lists the segment before it ends
		want   int
	}{
		"is left out for a backup":                     {backup: true, early: none},
		"is left out also if it arrives late":          {backup: true, late: "c@a/lo/", early: none},
		"is published without a backup":                {early: none, want: 1},
		"is published if the first rendition has it":   {backup: true, late: "c@a/lo/", early: 0, want: 1},
		"is published if the second rendition gets it": {backup: true, early: 1, want: 1},
	} {
		t.Run(name, func(t *testing.T) {
			alone(t, origin.Channel{}, func(w *world) {
				a := fmp4.push(w, "c@a", 0, w.a)
				time.Sleep(2700 * time.Millisecond)
				if c.backup {
					fmp4.push(w, "c@b", 1, w.a)
				}
				time.Sleep(8 * time.Second)
				viewers := fmp4.watch(w, w.a)
				a.stop()
				time.Sleep(300 * time.Millisecond)
				w.set(func() { w.late = c.late })
				last := a.feed.Cut(1)
				for i := range fmp4.renditions {
					is(t, "upload", a.feed.Media(w.Context(), i, last), nil)
					if i == c.early {
						is(t, "playlist", a.feed.List(w.Context(), i, last, false), nil)
					}
					is(t, "last playlist", a.feed.List(w.Context(), i, last, true), nil)
				}
				time.Sleep(4 * time.Second)
				for _, r := range fmp4.renditions {
					_, text := w.a.get("/live/c/" + r + "/index.m3u8")
					is(t, "short segments of "+r, strings.Count(text, "#EXTINF:")-strings.Count(text, "#EXTINF:2."), c.want)
				}
				if c.backup {
					is(t, "on air", w.a.onAir(), "b")
					viewers.saw(1, 0, target+polled)
				}
			})
		})
	}
}

// An encoder is stopped while the channel waits for its first segment. Viewers get its last one if all renditions have
// that before they end, and else the former encoder. A gap with a discontinuity would stop hls.js.
func TestAnEncoderThatStopsAsItGoesOnAirLeavesNoGap(t *testing.T) {
	for early, want := range map[bool]string{true: "ssssss|s|ssss", false: "ssssssssss"} {
		alone(t, origin.Channel{Window: time.Minute}, func(w *world) {
			fmp4.push(w, "c@a", 0, w.a)
			time.Sleep(3900 * time.Millisecond)
			b := fmp4.push(w, "c@b", 1, w.a)
			time.Sleep(8200 * time.Millisecond)
			is(t, "switch", w.a.process().Switch("c", "b"), nil)
			time.Sleep(time.Second)
			b.stop()
			last := b.feed.Cut(3)
			for i := range 2 {
				_, _ = b.feed.Media(w.Context(), i, last), b.feed.List(w.Context(), i, last, !early || i == 0)
			}
			_ = b.feed.List(w.Context(), 1, last, true)
			time.Sleep(8 * time.Second)
			is(t, "the playlist", w.a.shape("hi"), want)
		})
	}
}

var soundApart = []bench.Rung{{Path: "hi", Source: "hi"}, {Path: "sound", Source: "sound"}}

// The sound is cut at other moments than the pictures, and is ahead when the encoder stops. The pictures keep up.
func TestPicturesKeepTheirLastSegmentIfTheSoundIsAhead(t *testing.T) {
	alone(t, origin.Channel{}, func(w *world) {
		sound := w.whole("c@a", bench.FeedOptions{Date: time.Now(), Rungs: soundApart[1:]}, w.a)
		time.Sleep(bench.Unit)
		pictures := w.whole("c@a", bench.FeedOptions{Start: bench.Unit, Date: time.Now(), Rungs: soundApart[:1]}, w.a)
		time.Sleep(3800 * time.Millisecond)
		w.whole("c@b", bench.FeedOptions{Start: time.Hour, Rungs: soundApart}, w.a)
		time.Sleep(5 * time.Second)
		v := w.watch("hi", w.a)
		time.Sleep(3190 * time.Millisecond)
		w.quit(pictures, 1, 5)
		w.quit(sound, 1, 1)
		time.Sleep(6 * time.Second)
		v.saw(1, 0, target+polled)
	})
}

// The sound has one tiny segment more than the pictures, and the one before it is the last upload to arrive.
func TestPicturesKeepTheirLastSegmentIfTheSoundComesLate(t *testing.T) {
	alone(t, origin.Channel{Window: time.Minute}, func(w *world) {
		a := w.whole("c@a", bench.FeedOptions{Rungs: soundApart}, w.a)
		time.Sleep(2700 * time.Millisecond)
		w.whole("c@b", bench.FeedOptions{Start: time.Hour, Rungs: soundApart}, w.a)
		time.Sleep(8 * time.Second)
		a.stop()
		time.Sleep(1300 * time.Millisecond)
		ctx, f := w.Context(), a.feed
		last, tiny := f.Cut(5), f.Cut(1)
		_, _ = f.Media(ctx, 0, last), f.List(ctx, 0, last, true)
		_, _, _ = f.List(ctx, 1, last, false), f.Media(ctx, 1, tiny), f.List(ctx, 1, tiny, true)
		_ = f.Media(ctx, 1, last)
		time.Sleep(6 * time.Second)
		before, _, _ := strings.Cut(w.a.shape("hi"), "|")
		is(t, "pictures before the failover", before, "ssssss")
	})
}

// A script stops both encoders of an event. The first hands over to the second, which has nothing to add.
func TestEncodersThatAreStoppedTogetherEndTheChannel(t *testing.T) {
	tier.Long(t)
	for _, apart := range []bool{false, true} {
		for phase := range time.Duration(5) {
			inPair(t, origin.Channel{EndWithEncoder: true}, func(w *world) {
				a := fmp4.push(w, "c@a", 0, w.a)
				time.Sleep(2700 * time.Millisecond)
				b := fmp4.push(w, "c@b", 1, map[bool]*node{false: w.a, true: w.b}[apart])
				time.Sleep(7500*time.Millisecond + phase*410*time.Millisecond)
				w.quit(a, 2, 1)
				w.quit(b, 2, 4)
				time.Sleep(2 * time.Second)
				w.same(fmp4.playlists()...)
				is(t, "ends", w.a.count("hi/index.m3u8", "#EXT-X-ENDLIST"), 1)

				fmp4.push(w, "c@a", 2, w.a)
				time.Sleep(10 * time.Second)
				is(t, "ends after the next event has begun", w.a.count("hi/index.m3u8", "#EXT-X-ENDLIST"), 0)
			})
		}
	}
}

// Two encoders are stopped while a third has a hiccup. The channel ends, and goes on when that one is back.
func TestAThirdEncoderGoesOnAfterTwoHaveEnded(t *testing.T) {
	alone(t, origin.Channel{EndWithEncoder: true}, func(w *world) {
		a := fmp4.push(w, "c@a", 0, w.a)
		time.Sleep(2700 * time.Millisecond)
		b := fmp4.push(w, "c@b", 1, w.a)
		fmp4.push(w, "c@c", 2, w.a)
		time.Sleep(4 * time.Second)
		w.set(func() { w.drop = "c@c/" })
		time.Sleep(3500 * time.Millisecond)
		w.quit(a, 2, 1)
		w.quit(b, 2, 4)
		time.Sleep(time.Second)
		w.set(func() { w.drop = "" })
		time.Sleep(20 * time.Second)
		is(t, "on air", w.a.onAir(), "c")
	})
}
