package encoder

import (
	"testing"
	"time"
)

// Viewers of a channel that moves here wait for no new connection, and nothing is published before the move.
func TestAChannelStartsWithItsPreloadedInput(t *testing.T) {
	t.Parallel()
	h := newHouse(t)
	url, requests := streamer(t, clip(t, "a.ts", usualClip))
	c := h.channel(url, "copy")
	c.Stall = time.Hour
	if err := h.e.Preload(t.Context(), c); err != nil {
		t.Fatal(err)
	}
	if status, _ := h.get("/live/c/index.m3u8"); status != 404 || h.e.CanShare("c") {
		t.Errorf("the channel is on air before its move: %d", status)
	}
	h.set(c)
	h.shows("the input", 0)
	if requests.Load() != 1 || !h.e.CanShare("c") {
		t.Errorf("%d connections; it can be shared: %v", requests.Load(), h.e.CanShare("c"))
	}
}
