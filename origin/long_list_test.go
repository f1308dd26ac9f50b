package origin

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/playlist"
)

// event is what an encoder pushes that lists all since its beginning.
func event(n int, end string) string {
	var b strings.Builder
	b.WriteString("#EXTM3U\n#EXT-X-VERSION:3\n#EXT-X-TARGETDURATION:2\n#EXT-X-MEDIA-SEQUENCE:0\n#EXT-X-PLAYLIST-TYPE:EVENT\n")
	for i := range n {
		fmt.Fprintf(&b, "#EXTINF:2.000000,\n#EXT-X-PROGRAM-DATE-TIME:%s\nx%d.ts\n", time.Unix(1e9+int64(2*i), 0).UTC().Format("2006-01-02T15:04:05.000-0700"), i)
	}
	return b.String() + end
}

// A channel whose encoder lists all since its beginning goes on after two days as after two
// minutes, also over the restart of an encoder that reads its list back (append_list).
func TestEventGoesOnForDays(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	underClock(t, Options{}, func(r *rig) {
		from, want := 2*43_200, ""
		for i := from; i < from+8; i++ {
			r.put(fmt.Sprintf("x%d.ts", i), fmt.Sprint(i))
			r.put("index.m3u8", event(i+1, ""))
			want += fmt.Sprint(" ", i)
			time.Sleep(2 * time.Second)
		}
		r.is("shown", r.shown("main"), want[1:])
		r.put("last.ts", "last")
		r.put("index.m3u8", event(from+8, "#EXTINF:1,\nlast.ts\n#EXT-X-ENDLIST\n"))
		back := r.readBack("index.m3u8")
		m, err := playlist.ParseMedia([]byte(back))
		if err != nil || !m.EndList || m.MediaSequence+uint64(len(m.Segments)) != uint64(from+9) || len(back) > playlist.MaxBytes {
			t.Errorf("%d bytes are read back: %v\n%.300s", len(back), err, back)
		}
		r.counts("weir_origin_discontinuities_total", 0)
		r.counts("weir_origin_gaps_total", 0)
	})
}

// BenchmarkIngestOfALongEvent is what each segment costs of a channel that is a day old.
func BenchmarkIngestOfALongEvent(b *testing.B) {
	r := newRig(b, Options{})
	text := event(43_200, "")
	b.SetBytes(int64(len(text)))
	for b.Loop() {
		if _, err := r.send("PUT", "/ingest/c/index.m3u8", strings.NewReader(text)); err != nil {
			b.Fatal(err)
		}
	}
	_ = r.o.Close()
}
