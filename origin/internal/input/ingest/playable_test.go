package ingest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"weir/internal/transport/spool"
	"weir/origin/internal/input/pushed"
	"weir/origin/internal/input/remux"
	"weir/origin/internal/input/uploads"
)

// cueDelay is by how much FFmpeg's transport streams are later than its captions.
const cueDelay = 1400 * time.Millisecond

// After 26.5 hours the media's clock has begun again, and the cues' has not.
func TestCaptionsGoOnWhenTheMediaClockWraps(t *testing.T) {
	slab := spool.NewSlab(spool.SlabOptions{})
	q := &sequencer{remuxer: remux.Remuxer{Slab: slab, Store: uploads.New(uploads.Limits{})}, standing: &standing{cues: pushed.CueClock{Seen: true, Known: true, Delay: cueDelay}}}
	text := "WEBVTT\n\n26:30:43.000 --> 26:30:45.000\na\n"
	u := &pushed.Upload{Buffer: slab.NewBuffer([]byte(text))}
	u.Probe = pushed.Inspect(u.Buffer)
	x := q.inTime(&Input{}, u)
	p, _ := x.Buffer.View(0)
	var ticks int64
	_, err := fmt.Sscanf(string(p), "WEBVTT\nX-TIMESTAMP-MAP=LOCAL:26:30:43.000,MPEGTS:%d\n\n26:30:43.000 -->", &ticks)
	at := time.Duration(ticks) * time.Second / 90000
	if want := 26*time.Hour + 30*time.Minute + 43*time.Second + cueDelay - pushed.ClockWrap; err != nil || (at-want).Abs() > time.Millisecond {
		t.Errorf("shown at %v, want %v:\n%s", at, want, p)
	}
	u.Buffer.Close()
	x.Buffer.Close()
	if n := slab.InUse(); n != 0 {
		t.Errorf("%d bytes are still held", n)
	}
}

// Whatever a WebVTT segment holds, what is published of it begins as one and loses nothing.
func FuzzCaptions(f *testing.F) {
	for _, s := range []string{"WEBVTT", "WEBVTT\n\n00:01.022 --> 00:03.022\none\n", "WEBVTT\r\nX-TIMESTAMP-MAP=MPEGTS:0,LOCAL:00:00:00.000\r\n\r\n", "WEBVTT\n\n9:9:9.9 --> "} {
		f.Add(s)
	}
	slab := spool.NewSlab(spool.SlabOptions{})
	f.Fuzz(func(t *testing.T, text string) {
		u := &pushed.Upload{Buffer: slab.NewBuffer([]byte(text))}
		defer u.Buffer.Close()
		u.Probe = pushed.Inspect(u.Buffer)
		if u.Format != pushed.WebVTT {
			return
		}
		q := &sequencer{remuxer: remux.Remuxer{Slab: slab, Store: uploads.New(uploads.Limits{})}, standing: &standing{cues: pushed.CueClock{Seen: true, Known: true, Delay: cueDelay}}}
		x := q.inTime(&Input{}, u)
		if x == u {
			return
		}
		defer x.Buffer.Close()
		p, _ := x.Buffer.View(0)
		first, rest, _ := strings.Cut(string(p), "\n")
		if mapping, rest, ok := strings.Cut(rest, "\n"); !ok || !strings.HasPrefix(mapping, "X-TIMESTAMP-MAP=LOCAL:") || !strings.HasSuffix(text, rest) ||
			!strings.HasPrefix(text, first) || strings.Trim(text[len(first):len(text)-len(rest)], "\r\n") != "" {
			t.Errorf("%q became %q", text, p)
		}
		again := &pushed.Upload{Buffer: x.Buffer}
		again.Probe = pushed.Inspect(x.Buffer)
		if again.Captions == nil || !again.Captions.Mapped || again.Captions.FirstCue != u.Captions.FirstCue {
			t.Errorf("%q is read as %+v", p, again.Captions)
		}
	})
}
