package origin

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
)

// ladder pushes segments of two seconds of several renditions, and tells what is listed.
type ladder struct {
	*rig
	n int
}

func (l *ladder) push(names ...string) {
	l.Helper()
	for _, name := range names {
		l.put(fmt.Sprintf("%s/x%d.ts", name, l.n), fmt.Sprintf("%s%d", name, l.n))
		l.put(name+"/index.m3u8", list(l.n, fmt.Sprintf("x%d.ts", l.n)))
	}
	l.n++
	time.Sleep(2 * time.Second)
}

func (l *ladder) listed() string {
	l.Helper()
	var out []string
	for _, v := range l.multi().Variants {
		out = append(out, strings.TrimSuffix(v.URI, "/index.m3u8"))
	}
	return strings.Join(out, " ")
}

// Viewers can rewind for ten minutes; who begins to watch is not sent to a rendition that died a
// minute ago, and hls.js leaves it at once when its playlist is 410. What it published stays,
// and when it comes back it goes on behind that.
func TestHowFarViewersRewindDoesNotKeepADeadRenditionAlive(t *testing.T) {
	underClock(t, Options{Defaults: Channel{Window: 10 * time.Minute}}, func(r *rig) {
		l := &ladder{rig: r}
		for range 5 {
			l.push("hi", "lo")
		}
		last := r.media("lo").Segments[4].URI
		for range 6 { // 14 s after its last segment
			l.push("hi")
		}
		r.is("after 14 seconds", l.listed(), "hi lo")
		l.push("hi")
		l.push("hi")
		r.is("after 18 seconds", l.listed(), "hi")
		if a := r.get("/live/c/lo/index.m3u8"); a.status != 410 {
			t.Errorf("the dead rendition's playlist is %d", a.status)
		}
		if a := r.get("/live/c/lo/" + last); a.status != 200 {
			t.Errorf("what it published last is %d", a.status)
		}
		l.push("hi", "lo")
		r.is("it is back", l.listed(), "hi lo")
		if got := r.shown("lo"); !strings.HasPrefix(got, "lo0 lo1 lo2 lo3 lo4 - ") || !strings.HasSuffix(got, " - lo13") {
			t.Errorf("it shows %q", got)
		}
	})
}

// The whole encoder stops, and one with other renditions takes its place.
func TestAnEncoderThatComesBackWithOtherRenditions(t *testing.T) {
	underClock(t, Options{Defaults: Channel{Window: 10 * time.Minute}}, func(r *rig) {
		l := &ladder{rig: r}
		for range 5 {
			l.push("main")
		}
		time.Sleep(time.Minute)
		l.n = 0
		for range 7 {
			l.push("hi", "lo")
		}
		r.is("14 seconds later", l.listed(), "hi main lo")
		l.push("hi", "lo")
		l.push("hi", "lo")
		r.is("18 seconds later", l.listed(), "hi lo")
	})
}

// An encoder that cuts its segments rarely is not dead between two of them, nor when one is lost.
func TestARenditionOfLongSegmentsIsNotDeadBetweenThem(t *testing.T) {
	tier.Long(t)
	dir := ffmpeg(t, "-f", "lavfi", "-i", "testsrc2=size=64x36:rate=5", "-t", "120", "-c:v", "libx264", "-preset", "ultrafast", "-g", "10",
		"-f", "hls", "-hls_time", "20", "-hls_list_size", "0", "-hls_segment_filename", "x%d.ts", "index.m3u8")
	underClock(t, Options{Defaults: Channel{TargetDuration: 2 * time.Second}}, func(r *rig) {
		l := &ladder{rig: r}
		for i := range 60 {
			if i%10 == 0 {
				if file := fmt.Sprintf("x%d.ts", i/10); i != 40 {
					r.put("lo/"+file, read(t, dir, file))
				}
				r.put("lo/index.m3u8", list(i/10, fmt.Sprintf("x%d.ts:20", i/10)))
			}
			l.push("hi")
			if a := r.get("/live/c/lo/index.m3u8"); a.status != 200 {
				t.Fatalf("after %d seconds its playlist is %d", 2*i, a.status)
			}
		}
		for range 22 {
			l.push("hi")
		}
		r.is("it went", l.listed(), "hi")
	})
}
