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
		x.setTimes()
		says(t, x.text(t, Index), `presentationTimeOffset="480000"`, want)
	}
}

// A viewer who has waited through an outage is as far behind as it was long. If that is more than the MPD allows,
// dash.js seeks while it appends the fill, and may show its first frame forever.
func TestTheLatencyMayExceedTheLongestFill(t *testing.T) {
	x := newTitle(t, simple(), 3, func(l *media.Listing, _ *media.Segment) {
		l.Ended = false
		l.Live = &media.Live{PartTarget: time.Second / 2}
	})
	x.setTimes()
	says(t, x.text(t, Index), `<Latency target="3000" max="120000"/>`)
}

// setTimes gives the segments the media times that those of a live window have, with 10 s at noon.
func (x *title) setTimes() {
	for track, l := range x.listings {
		scale := parseFormat(x.sources[track == "a"].Init()).lead.Timescale
		list := l.Segments.(media.Slice)
		for i, s := range list {
			at := 10*time.Second + s.Date.Sub(noon)
			list[i].SetTimes(scale, at, at+s.Duration)
		}
	}
}
