package mpd

import (
	"regexp"
	"testing"
	"time"

	"weir/internal/media"
)

// GStreamer reloads the MPD, and would lose its place if the period changed at a slate or a new programme.
func TestANewInitSegmentChangesNothingElseInTheSimpleMPD(t *testing.T) {
	next := &media.Init{Location: media.Location{Name: "init-next.mp4"}}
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
	changes := regexp.MustCompile(`(publishTime|bandwidth|initialization|timeShiftBufferDepth)="[^"]*"`)
	if changes.ReplaceAllString(before, "") != changes.ReplaceAllString(after, "") {
		t.Errorf("the MPD was\n%s\nand is\n%s", before, after)
	}
}

// FFmpeg requests one slot over and over while the time-shift buffer reaches back to before the availabilityStartTime.
func TestTheBufferOfAYoungChannelBeginsWithTheChannel(t *testing.T) {
	g := &grid{each: 2 * time.Second, first: 900_000_000}
	f := func(age, want time.Duration) {
		t.Helper()
		available := g.start().Add(g.each)
		if got := g.depth(available.Add(age), time.Minute); got != want {
			t.Errorf("after %v the depth is %v, want %v", age, got, want)
		}
	}
	f(time.Second, 4*time.Second)
	f(7500*time.Millisecond, 6*time.Second)
	f(time.Minute, 59*time.Second)
	f(time.Hour, time.Minute)
}
