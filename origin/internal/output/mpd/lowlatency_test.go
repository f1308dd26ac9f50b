package mpd

import (
	"testing"
	"time"

	"weir/internal/media"
)

// Only the start of the first segment moves, and only at low latency.
func TestEarlyAudioIsListedFromTheStartOfItsPeriod(t *testing.T) {
	for part, want := range map[time.Duration]string{
		0:               `<S t="479040" d="96000" r="2"/>`,
		time.Second / 2: `<S t="480000" d="95040"/>`,
	} {
		x := newTitle(t, simple(), 3, func(l *media.Listing, s *media.Segment) {
			l.Ended, l.Live = false, &media.Live{PartTarget: part}
			if l.Track == "a" {
				s.Date = s.Date.Add(-20 * time.Millisecond)
			}
		})
		for track, l := range x.listings {
			scale := parseFormat(x.sources[track == "a"].Init()).lead.Timescale
			list := l.Segments.(media.Slice)
			for i, s := range list {
				at := 10*time.Second + s.Date.Sub(noon)
				list[i].SetTimes(scale, at, at+s.Duration)
			}
		}
		says(t, x.text(t, Index), `presentationTimeOffset="480000"`, want)
	}
}
