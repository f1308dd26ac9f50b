package mpd

import (
	"fmt"
	"testing"
	"time"

	"weir/internal/media"
)

// Keys change between the starts of a segment's audio and its video, so one of them has the new key a segment earlier. Each
// segment is in one period, and none begins earlier than the tenth of a second that dash.js and Shaka allow for.
func TestKeysThatChangeASegmentApart(t *testing.T) {
	const n, rotation = 10, 10 * time.Second
	for _, late := range []string{"v", "a"} {
		x := newTitle(t, simple(), n, func(l *media.Listing, s *media.Segment) {
			s.Date = s.Date.Add(s.Date.Sub(s.KeyDate()) + 10*time.Millisecond)
			if l.Track != late {
				s.Date = s.Date.Add(-21 * time.Millisecond)
			}
			key := byte(min(1, max(0, s.KeyDate().Sub(noon)/rotation)))
			s.Ext, s.Protection = fmt.Sprintf(".%d.m4s", key), &media.Protection{Scheme: media.CBCS, KeyID: media.KeyID{key}, Rotation: rotation}
		})
		m, listed := x.player(t).Load(), map[string]int{}
		for _, p := range m.Periods {
			for _, r := range p.Representations {
				for _, s := range r.Segments {
					listed[s.Path]++
					if listed[s.Path] > 1 || s.Place < p.Start.Duration-100*time.Millisecond {
						t.Errorf("%s is in two periods, or begins before its own:\n%s", s.Path, m.Text)
					}
				}
			}
		}
		if len(m.Periods) != 3 || len(listed) != 2*n {
			t.Errorf("%d periods have %d segments:\n%s", len(m.Periods), len(listed), m.Text)
		}
	}
}
