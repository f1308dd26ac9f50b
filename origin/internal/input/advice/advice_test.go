package advice

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"weir/internal/format/cmaf"
)

// Each mistake has its warning with the option that mends it, and correct settings have none:
// operators who get false warnings stop reading them.
func TestWarningsNameTheFaultAndItsOption(t *testing.T) {
	start := time.Date(2026, 11, 25, 20, 0, 0, 0, time.UTC)
	healthy := func(name string) Rendition {
		p := Rendition{Name: name, FrameRate: 25, Tracks: []cmaf.Track{
			{Kind: cmaf.Video, Codec: "avc1.64001f", Width: 1280, Height: 720}, {Kind: cmaf.Audio, Codec: "mp4a.40.2"}}}
		for i := range 6 {
			p.Segments = append(p.Segments, Segment{Timeline: 7, Date: start.Add(time.Duration(i) * 2 * time.Second), Declared: 2 * time.Second, Measured: 2 * time.Second, Independent: true, Known: true})
		}
		return p
	}
	f := func(want string, target int, change func(a, b *Rendition), words ...string) {
		t.Helper()
		a, b := healthy("a"), healthy("b")
		if change != nil {
			change(&a, &b)
		}
		var got []string
		for _, w := range Check([]Rendition{a, b}, target) {
			got = append(got, strings.TrimPrefix(w.Rendition+"/"+w.Code, "/"))
			for _, word := range words {
				if !strings.Contains(w.Text, word) {
					t.Errorf("%s does not say %q", w.Text, word)
				}
			}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%v, want %s", got, want)
		}
		a.Managed, b.Managed = true, true
		for _, w := range Check([]Rendition{a, b}, target) {
			if regexp.MustCompile(`[ (]-[a-z]|FFmpeg`).MatchString(w.Text) {
				t.Errorf("where weir encodes: %s", w.Text)
			}
		}
	}
	both := func(change func(p *Rendition)) func(a, b *Rendition) {
		return func(a, b *Rendition) { change(a); change(b) }
	}
	f("", 2, nil)
	f("target_duration", 11, nil, "11 s", "-hls_time 6")
	f("a/sample_entry", 2, func(a, _ *Rendition) { a.Tracks[0].Codec = "hev1.1.6.L93.B0" }, "-tag:v hvc1")
	f("a/sample_entry", 2, func(a, _ *Rendition) { a.Tracks[0].Codec = "avc3.64001f" }, "-tag:v avc1")
	f("", 2, func(a, _ *Rendition) { a.Tracks[0].Codec = "hvc1.1.6.L93.B0" })
	f("b/hevc_in_ts", 2, func(_, b *Rendition) { b.TS, b.Tracks[0].Codec = true, "hvc1.1.6.L93.B0" }, "-hls_segment_type fmp4 -tag:v hvc1")
	f("b/odd_resolution", 2, func(_, b *Rendition) { b.Tracks[0].Height = 361 }, "1280x361")
	f("b/no_frame_rate", 2, func(_, b *Rendition) { b.FrameRate = 0 }, "-r 25")
	f("", 2, func(_, b *Rendition) { b.FrameRate, b.Segments = 0, b.Segments[:2] }) // it may yet be found out
	f("b/no_key_frame", 2, func(_, b *Rendition) { b.Segments[3].Independent = false }, "1 of the newest 6", "-g 50 -keyint_min 50 -hls_time 2")
	f("b/no_key_frame", 2, func(_, b *Rendition) { b.Segments[3].Independent, b.Tracks[0].FrameRate, b.FrameRate = false, 25, 0 }, "-force_key_frames")
	f("", 2, func(_, b *Rendition) { b.Segments[3].Independent, b.Segments[3].Known = false, false })
	f("b/durations", 2, func(_, b *Rendition) { b.Segments[3].Measured = 1400 * time.Millisecond }, "600ms", "1.4s instead of 2s")
	f("", 2, func(_, b *Rendition) { b.Segments[3].Measured = 1600 * time.Millisecond })
	f("", 2, func(_, b *Rendition) { b.Segments[3].Measured = 0 })
	f("b/edit_list", 2, func(_, b *Rendition) { b.TrackDelay = 600 * time.Millisecond }, "600ms", "movflags=+frag_discont")
	f("", 2, func(_, b *Rendition) { b.TrackDelay = 58 * time.Millisecond }) // sound that begins with the first picture of three
	f("b/captions_untimed", 2, func(_, b *Rendition) { b.UntimedCaptions = true }, "X-TIMESTAMP-MAP")
	f("no_audio", 2, both(func(p *Rendition) { p.Tracks = p.Tracks[:1] }), "-map 0:a")
	f("", 2, func(a, _ *Rendition) { a.Tracks = a.Tracks[:1] }) // the other has it
	f("no_aac", 2, both(func(p *Rendition) { p.Tracks[1].Codec = "ac-3" }), "-c:a aac")
	f("no_aac", 2, both(func(p *Rendition) { p.Tracks[1].Codec = "mp4a.40.34" })) // MP3
	f("", 2, both(func(p *Rendition) { p.Tracks = nil }))                         // nothing is known
	shift := func(by time.Duration) func(a, b *Rendition) {
		return func(_, b *Rendition) {
			for i := range b.Segments {
				b.Segments[i].Date = b.Segments[i].Date.Add(by)
			}
		}
	}
	f("b/unaligned", 2, shift(time.Second), "5 of 5", "n_forced*2")
	f("", 2, shift(100*time.Millisecond))
	f("", 2, func(a, b *Rendition) { // where a timeline begins, encoders begin with what they have
		shift(time.Second)(a, b)
		for i := range b.Segments {
			b.Segments[i].Timeline++
		}
	})
	f("", 2, shift(time.Minute)) // they have nothing in common yet
	f("", 2, func(a, b *Rendition) { shift(time.Second)(a, b); b.Tracks = b.Tracks[1:] })
}

// A radio station that starts with a burst is healthy, and the operator who relays it cannot change it.
func TestABurstIsNoFaultWhereWeirEncodes(t *testing.T) {
	for ahead, want := range map[time.Duration]int{6 * time.Second: 0, time.Hour: 1} {
		if got := Check([]Rendition{{Name: "a", Managed: true, Ahead: ahead}}, 2); len(got) != want {
			t.Errorf("%v ahead: %v", ahead, got)
		}
	}
}
