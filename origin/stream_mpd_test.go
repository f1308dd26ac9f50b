package origin

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench"
	"weir/playlist"
)

// mpdOf is an MPD of these representations, by FFmpeg's patterns.
func mpdOf(typ string, ids ...string) string {
	var b strings.Builder
	fmt.Fprintf(&b, `<MPD type="%s"><Period>`, typ)
	for _, id := range ids {
		kind, lang := "video", ""
		if strings.HasPrefix(id, "a") {
			kind, lang = "audio", ` lang="ger"`
		}
		fmt.Fprintf(&b, `<AdaptationSet contentType="%s"%s><Representation id="%s"><SegmentTemplate timescale="1000000" duration="2000000" initialization="init-stream$RepresentationID$.m4s" media="chunk-stream$RepresentationID$-$Number%%05d$.m4s"/></Representation></AdaptationSet>`, kind, lang, id)
	}
	b.WriteString("</Period></MPD>")
	return b.String()
}

// dashed is an encoder like FFmpeg's dash muxer without -hls_playlist.
func (r *rig) dashed(n int, mpd string, es ...*caster) {
	for i := range n {
		flows := make([]*flow, len(es))
		for k, e := range es {
			flows[k] = r.begin(fmt.Sprintf("%s-%05d.m4s", e.path, i+1))
		}
		if i == 0 {
			r.put("x.mpd", mpd)
		}
		for range 5 {
			time.Sleep(bench.Unit)
			for k, e := range es {
				flows[k].send(e.chunk())
			}
		}
		for _, f := range flows {
			if err := f.end(); err != nil {
				r.Error(err)
			}
		}
		synctest.Wait()
		r.put("x.mpd", mpd)
	}
}

// FFmpeg's dash muxer without -hls_playlist: its MPD names renditions, once the first segment is
// whole and no playlist has named them.
func TestAnMPDAloneMakesRenditions(t *testing.T) {
	underClock(t, long, func(r *rig) {
		v, a := r.caster("chunk-stream0", "mute"), r.caster("chunk-streama", "sound")
		mpd := mpdOf("dynamic", "0", "a")
		r.put("init-stream0.m4s", string(v.src.Init()))
		r.put("init-streama.m4s", string(a.src.Init()))
		r.dashed(8, mpd, v, a)
		r.steady("stream0", 8)
		if s := r.snap("streama"); len(s.Window) != 8 || s.PartTarget != r.snap("stream0").PartTarget {
			t.Errorf("%d segments of sound\n%s", len(s.Window), r.log.String())
		}
		m, err := playlist.ParseMultivariant([]byte(r.get("/live/c/index.m3u8").body))
		if err != nil || len(m.Variants) != 1 || len(m.Renditions) != 1 || m.Renditions[0].Language != "de" {
			t.Errorf("%+v, %v", m, err)
		}
		for _, s := range r.o.Streams() {
			if len(s.Renditions) != 2 || s.Renditions[0].Path == "" {
				t.Errorf("%+v", s)
			}
		}
		r.media("stream0")
		r.media("streama")
		r.counts("weir_origin_discontinuities_total", 0)
		// a playlist that comes late is another name for what is there
		r.put("late.m3u8", list(1, "map=init-stream0.m4s", "chunk-stream0-00001.m4s:2", "chunk-stream0-00002.m4s:2"))
		if n := len(r.o.channel("c").pub.Renditions()); n != 2 {
			t.Errorf("%d renditions", n)
		}
		r.steady("stream0", 8)
	})
}

// An encoder pushes to two origins of a fleet, and both copies reach the channel's. Viewers see each segment once.
func TestTwoCopiesOfADASHPushMakeOneStream(t *testing.T) {
	underClock(t, long, func(r *rig) {
		a, b := r.caster("chunk-stream0", "mute"), r.caster("chunk-stream0", "mute")
		r.put("init-stream0.m4s", string(a.src.Init()))
		r.dashed(6, mpdOf("dynamic", "0"), a, b)
		r.steady("stream0", 6)
		r.counts("weir_origin_discontinuities_total", 0)
	})
}

// An operator changes a channel's encoder from HLS to DASH, and later back.
func TestADASHPushFollowsOneOfHLS(t *testing.T) {
	for _, pause := range []time.Duration{0, time.Minute} {
		underClock(t, long, func(r *rig) {
			pushHLS := func(content string) {
				r.put("master.m3u8", "#EXTM3U\n#EXT-X-STREAM-INF:BANDWIDTH=1\nindex.m3u8\n")
				for i := range 12 {
					r.put(fmt.Sprintf("x%d.ts", i), fmt.Sprint(content, i))
					r.put("index.m3u8", window("x", i+1))
					time.Sleep(2 * time.Second)
				}
			}
			offers := func(want string) {
				t.Helper()
				m, err := playlist.ParseMultivariant([]byte(r.get("/live/c/index.m3u8").body))
				if err != nil || len(m.Variants) != 1 || !strings.HasPrefix(m.Variants[0].URI, want) {
					t.Fatalf("after %v, want %s: %+v, %v\n%s", pause, want, m, err, r.log.String())
				}
				if s, err := r.o.Stream("c"); err != nil || len(s.Renditions) != 1 {
					t.Errorf("after %v, the status has %+v, %v", pause, s.Renditions, err)
				}
			}
			pushHLS("a")
			time.Sleep(pause)
			v := r.caster("chunk-stream0", "mute")
			r.put("init-stream0.m4s", string(v.src.Init()))
			r.dashed(8, mpdOf("dynamic", "0"), v)
			offers("stream0/")
			if n := len(r.media("stream0").Segments); n != 8 {
				t.Errorf("after %v: %d segments", pause, n)
			}
			pushHLS("b")
			offers("main/")
		})
	}
}

// A second encoder's DASH does not displace HLS that is still pushed.
func TestADASHPushLeavesRunningHLSOnAir(t *testing.T) {
	underClock(t, long, func(r *rig) {
		v := r.caster("chunk-stream0", "mute")
		r.put("init-stream0.m4s", string(v.src.Init()))
		for i := range 6 {
			r.put(fmt.Sprintf("x%d.ts", i), fmt.Sprint(i))
			r.put("index.m3u8", window("x", i+1))
			for k := range 4 { // in a burst
				r.put(fmt.Sprintf("chunk-stream0-%05d.m4s", 4*i+k+1), string(v.chunk()))
				r.put("x.mpd", mpdOf("dynamic", "0"))
			}
			time.Sleep(2 * time.Second)
		}
		if all := r.o.channel("c").pub.Renditions(); len(all) != 1 || all.Alive() != 1 {
			t.Error(r.log.String())
		}
	})
}

// Where playlists are pushed, the MPD beside them says nothing.
func TestAnMPDBesidePlaylistsIsNothing(t *testing.T) {
	underClock(t, long, func(r *rig) {
		v := r.caster("chunk-stream0", "hi")
		r.put("init-stream0.m4s", string(v.src.Init()))
		r.put("master.m3u8", "#EXTM3U\n#EXT-X-STREAM-INF:BANDWIDTH=1\nmedia_0.m3u8\n")
		var names []string
		for i := range 6 {
			name := fmt.Sprintf("chunk-stream0-%05d.m4s", i+1)
			f := r.begin(name)
			v.cast(5, f)
			r.put("x.mpd", mpdOf("dynamic", "0"))
			_ = f.end()
			r.put("x.mpd", mpdOf("dynamic", "0"))
			names = append(names, name+":2")
			r.put("media_0.m3u8", list(1, append([]string{"map=init-stream0.m4s"}, names...)...))
			synctest.Wait()
		}
		r.steady("media_0", 6)
		if n := len(r.o.channel("c").pub.Renditions()); n != 1 {
			t.Errorf("%d renditions", n)
		}
	})
}

// A network holds up an upload, whole or after its first chunk, and delivers it between two later segments. Viewers see
// no older pictures. A restart of the encoder is still published.
func TestALateUploadOfAnMPDIsLeftOut(t *testing.T) {
	f := func(begun, step int, hole time.Duration) {
		underClock(t, long, func(r *rig) {
			v, mpd := r.caster("chunk-stream0", "mute"), mpdOf("dynamic", "0")
			open := func(n int) *flow { return r.begin(fmt.Sprintf("%s-%05d.m4s", v.path, n*step)) }
			segments := func(from, to int) {
				for n := from; n <= to; n++ {
					f := open(n)
					v.cast(5, f)
					_ = f.end()
				}
			}
			r.put("init-stream0.m4s", string(v.src.Init()))
			r.dashed(4, mpd, v)
			var late *flow
			if begun > 0 {
				late = open(5)
				v.cast(begun, late)
			}
			var held []byte
			resume := v.clock + hole
			for v.clock < 10*time.Second {
				time.Sleep(bench.Unit)
				held = append(held, v.chunk()...)
			}
			v.clock = resume
			time.Sleep(700 * time.Millisecond)
			segments(6, 9)
			if begun == 0 {
				late = open(5)
			}
			late.send(held)
			_ = late.end()
			segments(10, 11)
			r.counts("weir_origin_discontinuities_total", 0)
			if !strings.Contains(r.log.String(), "came after a later segment") {
				t.Errorf("the log does not name the upload:\n%s", r.log.String())
			}

			next := r.snap("stream0").Next
			v.clock = 40 * time.Millisecond
			r.dashed(7, mpd, v)
			if n := r.snap("stream0").Next - next; n != 7 {
				t.Errorf("%d of 7 segments after a restart", n)
			}
		})
	}
	f(0, 1, 5*bench.Unit)
	f(1, 1, 4*bench.Unit)
	f(4, 1, 120*time.Millisecond) // too little is missing for a gap
	f(0, 25600, 5*bench.Unit)     // names step like $Time$
}
