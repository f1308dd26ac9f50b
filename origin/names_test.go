package origin

import (
	"fmt"
	"testing"
	"time"

	"weir/bench/tier"
)

// Two segments in a row may have one name, as with -strftime 1 and %s: neither is lost, and
// nothing begins anew.
func TestTwoSegmentsInARowMayHaveOneName(t *testing.T) {
	tier.Long(t)
	clip := ffmpeg(t, append(lavfi(8), "-f", "hls", "-hls_time", "2", "-hls_list_size", "0", "-hls_segment_filename", "x%d.ts", "index.m3u8")...)
	f := func(what string, push func(r *rig, name func(i int) string, body func(i int) string)) {
		t.Helper()
		underClock(t, Options{}, func(r *rig) {
			push(r, func(i int) string { return fmt.Sprintf("%d.ts", 1766430000+i/2) }, func(i int) string { return read(t, clip, fmt.Sprintf("x%d.ts", i)) })
			time.Sleep(5 * time.Second)
			m := r.media("main")
			if len(m.Segments) != 4 || discontinuities(m) != 0 {
				t.Fatalf("%s: %s", what, r.get("/live/c/main/index.m3u8").body)
			}
			for i, s := range m.Segments {
				if r.get("/live/c/main/"+s.URI).body != read(t, clip, fmt.Sprintf("x%d.ts", i)) {
					t.Errorf("%s: segment %d is another", what, i)
				}
			}
		})
	}
	f("each with its playlist", func(r *rig, name, body func(int) string) {
		var words []string
		for i := range 4 {
			r.put(name(i), body(i))
			words = append(words, name(i))
			r.put("index.m3u8", list(0, words...))
		}
	})
	f("in a burst, and the playlists late", func(r *rig, name, body func(int) string) {
		var words []string
		for i := range 4 {
			words = append(words, name(i))
			r.put(name(i), body(i))
			if i%2 == 1 {
				r.put("index.m3u8", list(0, words[:i]...))
				r.put("index.m3u8", list(0, words...))
			}
		}
	})
}

// Two playlists may list the same files, as a live one and one of the whole event: both play, also
// where what is published of the files is a copy.
func TestTwoPlaylistsOverTheSameFiles(t *testing.T) {
	tier.Long(t)
	clip := ffmpeg(t, append(pictures("-c:v", "libx264", "-preset", "veryfast", "-x264-params", "open-gop=1:bframes=3:keyint=50:min-keyint=50:scenecut=0"),
		"-f", "hls", "-hls_time", "2", "-hls_list_size", "0", "-hls_segment_filename", "x%d.ts", "index.m3u8")...)
	underClock(t, Options{}, func(r *rig) {
		var words []string
		for i := range 5 {
			name := fmt.Sprintf("x%d.ts", i)
			words = append(words, name)
			r.put(name, read(t, clip, name))
			r.put("live.m3u8", list(0, words...))
			r.put("event.m3u8", list(0, words...))
			time.Sleep(2 * time.Second)
		}
		for _, name := range []string{"live", "event"} {
			m := r.media(name)
			for _, s := range m.Segments {
				if s.Gap {
					t.Fatalf("%s: %s", name, r.get("/live/c/"+name+"/index.m3u8").body)
				}
			}
			if len(m.Segments) != 5 {
				t.Errorf("%s lists %d segments", name, len(m.Segments))
			}
		}
	})
}
