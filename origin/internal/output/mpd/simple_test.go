package mpd

import (
	"regexp"
	"testing"
	"time"

	"weir/internal/media"
)

// GStreamer reloads the MPD, and would lose its place if the period changed at a slate or a new programme.
func TestANewInitSegmentChangesNothingElseInTheSimpleMPD(t *testing.T) {
	next := &media.Init{Place: media.Place{Name: "init-next.mp4"}}
	text := func(n int) string {
		return newTitle(t, simple(), n, func(l *media.Listing, s *media.Segment) {
			l.Ended, l.Live = false, &media.Live{Depth: time.Minute}
			if s.Number >= 5 {
				s.Init = next
			}
		}).text(t, Simple)
	}
	before, after := text(5), text(10)
	says(t, after, `initialization="v/init-next.mp4"`)
	changes := regexp.MustCompile(`(publishTime|bandwidth|initialization)="[^"]*"`)
	if changes.ReplaceAllString(before, "") != changes.ReplaceAllString(after, "") {
		t.Errorf("the MPD was\n%s\nand is\n%s", before, after)
	}
}
