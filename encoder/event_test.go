package encoder

import (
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
