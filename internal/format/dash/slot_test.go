package dash

import "testing"

// Tokens are checked against the clock for each slot, and for no file of a video.
func TestIsSlot(t *testing.T) {
	for path, want := range map[string]bool{
		"/live/news/hd/slot-0-2-3.m4s":    true,
		"/tv/live/news/hd/slot-1-2-3.m4s": true,
		"/live/vod/hd/slot-1-2-3.m4s":     true,
		"/vod/sintel/hd/slot-1-2-3.m4s":   false,
		"/live/news/hd/slot-1-2-03.m4s":   false,
		"/live/casino/slot-machine.ts":    false,
	} {
		if IsSlot(path) != want {
			t.Errorf("%s: want %v", path, want)
		}
	}
}
