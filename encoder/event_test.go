package encoder

import (
	"bytes"
	"context"
	"errors"
	"image/jpeg"
	"testing"
	"time"
)

// An operator moves the end of a match, and its viewers notice nothing until the playlist ends. The next match needs
// only new times. The origin learns all this from uploads, as one on another machine does.
func TestAnEventIsRescheduledEndsAndIsRepeated(t *testing.T) {
	t.Parallel()
	h := newHouse(t)
	c := h.channel("test:160x90", "copy")
	c.Start, c.End = time.Now().Add(time.Hour), time.Now().Add(2*time.Hour)
	h.set(c)
	time.Sleep(3 * tick)
	if s, _ := h.e.Status("c"); s.State != Waiting || s.Inputs[0].State != "closed" {
		t.Errorf("before the start: %+v", s)
	}
	c.Start = time.Now()
	h.set(c)
	h.publishes("90p", 0)
	c.End = time.Now().Add(2 * time.Second)
	h.set(c)
	h.until("the playlists end", func() bool { return h.media("90p").EndList && h.media("audio").EndList })
	for _, s := range h.media("90p").Segments[1:] {
		if s.Discontinuity {
			t.Error("moving the end restarted the channel")
		}
	}
	c.End = time.Now().Add(time.Hour)
	h.set(c)
	h.until("the next event is live", func() bool { m := h.media("90p"); return m != nil && !m.EndList })
	h.publishes("90p", 1)
}

// An operator previews the feed for some seconds, of which the origin receives nothing, also not after the start. Extra
// time after the end needs no new connection.
func TestAFeedIsPreviewedAndStaysConnected(t *testing.T) {
	t.Parallel()
	h := newHouse(t)
	cam := h.camera(h.port(), "-g", "25")
	c := h.channel(cam.url, "copy")
	c.Stall, c.Start = time.Hour, time.Now().Add(time.Hour)
	h.set(c)
	var first, p Preview
	h.until("the preview starts", func() bool { first, _ = h.e.Preview("c", ""); return first.Next != "" })
	if len(first.Tracks) != 2 || first.Tracks[0].Init == nil || len(first.Tracks[0].Media) == 0 {
		t.Fatalf("the first preview has %d tracks, or lacks their media", len(first.Tracks))
	}
	p = first
	for range 10 {
		h.until("the preview goes on", func() bool { p, _ = h.e.Preview("c", p.Next); return len(p.Tracks[0].Media) > 0 })
	}
	if status, _ := h.get("/live/c/index.m3u8"); status != 404 {
		t.Errorf("before the start the origin responds with %d", status)
	}
	c.Start = time.Now()
	h.set(c)
	if early := c.Start.Sub(h.publishes("180p", 1).Segments[0].ProgramDateTime); early > 2*startSlack {
		t.Errorf("viewers get %v from before the start", early)
	}
	c.End = time.Now()
	h.set(c)
	h.until("the playlist ends", func() bool { return h.media("180p").EndList })
	c.End = time.Now().Add(time.Hour)
	h.set(c)
	h.until("extra time is live", func() bool { m := h.media("180p"); return m != nil && !m.EndList })
	p, _ = h.e.Preview("c", first.Next)
	if p.Tracks[0].Init != nil {
		t.Error("the input was opened again")
	}
}

// A stadium sends MPEG-2, which no browser decodes.
func TestAFeedIsPreviewedAsAPicture(t *testing.T) {
	t.Parallel()
	h := newHouse(t)
	cam := h.camera(h.port(), "-c:v", "mpeg2video", "-g", "12", "-c:a", "ac3")
	c := h.channel(cam.url, "180p")
	c.Stall, c.Start = time.Hour, time.Now().Add(time.Hour)
	h.set(c)
	var p Preview
	h.until("the preview starts", func() bool { p, _ = h.e.Preview("c", ""); return p.Next != "" })
	picture, err := h.e.Picture(t.Context(), &p)
	if err != nil {
		t.Fatal(err)
	}
	size, err := jpeg.DecodeConfig(bytes.NewReader(picture))
	if err != nil || size.Width != 960 {
		t.Errorf("the picture of %s: %+v, %v", p.Tracks[0].Codec, size, err)
	}

	late, cancel := context.WithCancelCause(t.Context())
	cancel(errSlowPicture)
	if _, err := h.e.Picture(late, &p); !errors.Is(err, errSlowPicture) {
		t.Errorf("the error does not say why FFmpeg was killed: %v", err)
	}
}

// The channel is stopped, or weir is down, when an event ends. Viewers still get to the end of its playlists.
func TestAnEventEndsThatIsNotOnAir(t *testing.T) {
	t.Parallel()
	h := newHouse(t)
	c := h.channel("test:160x90", "copy")
	h.set(c)
	h.publishes("90p", 0)
	c.Stopped = true
	h.set(c)
	c.End = time.Now().Add(-time.Hour) // of another event, as in the config of a spare encoder
	h.set(c)
	h.until("that event is over", func() bool { s, _ := h.e.Status("c"); return s.State == Ended })
	time.Sleep(time.Second)
	if h.media("90p").EndList {
		t.Error("the end of an earlier event ends the stream")
	}
	c.End = time.Now().Add(time.Second)
	h.set(c)
	h.until("the playlists end", func() bool { return h.media("90p").EndList && h.media("audio").EndList })
	c.Stopped, c.End = false, time.Time{}
	h.set(c)
	h.until("the next event is live", func() bool { m := h.media("90p"); return m != nil && !m.EndList })
	if m := h.publishes("90p", 1); m.EndList {
		t.Error("the next event ends at once")
	}
}
