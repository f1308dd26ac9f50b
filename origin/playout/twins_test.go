package playout

import (
	"encoding/binary"
	"strings"
	"testing"
	"time"

	"weir/internal/media"
	"weir/origin/internal/output/wvtt"
)

// A DASH player finds the cues of each segment in its twin, which begins with the video's segment.
func TestSubtitlesOfAScheduleHaveTwinsInMP4(t *testing.T) {
	at(t, "2026-12-26 12:00:00", func(t *testing.T, l *library) {
		l.mixed()
		s := l.origin(Channel{Window: 4 * time.Minute}, nil, "a", "b")
		s.look()
		list, cues := s.lists["subtitles-fr"], 0
		start := func(file string) uint64 {
			_, tfdt, _ := strings.Cut(file, "tfdt")
			return binary.BigEndian.Uint64([]byte(tfdt[4:]))
		}
		for i, x := range list.Segments {
			epoch, _, _ := strings.Cut(x.URI, "-")
			twin := wvtt.WebVTT.Of(media.Segment{Epoch: epoch, Number: list.MediaSequence + uint64(i)}, millis(0).time().Add(-mediaZero))
			got, n := s.text("subtitles-fr/"+twin.Name()), strings.Count(s.text("subtitles-fr/"+x.URI), "-->")
			if off := int64(start(got) - start(s.text(hd+"/"+s.lists[hd].Segments[i].URI))/360); max(off, -off) > 1 || strings.Count(got, "payl") < n || n == 0 && strings.Contains(got, "payl") {
				t.Errorf("%s has %d cues, and its twin is off by %d ms and has %q", x.URI, n, off, got)
			}
			cues += n
		}
		if cues == 0 {
			t.Error("there are no cues")
		}
	})
}
