package playout_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"weir/internal/format/cmaf"
	"weir/internal/media"
)

// addClip stores a film of so many segments of the clip in one size.
func (s *station) addClip(name, size string, segments int) {
	dir := "../../bench/clip/" + size + "/"
	list, files := "#EXT-X-MAP:URI=\"init.mp4\"\n", []string{"init.mp4", s.read(dir + "init.mp4")}
	for i := range segments {
		file := fmt.Sprint(i, ".m4s")
		list, files = list+"#EXTINF:2,\n"+file+"\n", append(files, file, s.read(dir+file))
	}
	s.add(name, append(files, "film.m3u8", finished(list))...)
}

// Films and a recording follow each other frame by frame, wherever fixed times cut them. HLS has no discontinuity, and DASH
// one period.
func TestJoinedProgrammesHaveNoHoleAndNoOverlap(t *testing.T) {
	underClock(t, func(s *station) {
		s.addClip("four", "180p", 4)
		s.addClip("three", "180p", 3)
		s.addRecording("match", 1)
		s.air(map[string]string{"tv": "four,match,three,12:00:41 three,12:00:56 four,12:01:13 match,12:01:32 three,12:01:45 four"})
		live := s.dash("/live/tv/")
		live.Within = 100 * time.Millisecond // by which B-frames are decoded early
		for range 60 {
			s.elapse(2 * time.Second)
			if m := live.Load(); len(m.Periods) != 1 {
				t.Fatalf("the MPD is\n%s", m.Text)
			}
		}
		whole := s.source("/live/tv/")
		past, err := whole.(media.Recorded).Past("20261226T120010Z-20261226T120150Z")
		s.must(err)
		l, _, err := past.List(s.Context(), "320x180", media.Query{})
		s.must(err)
		all := slices.Collect(l.Segments.All())
		init, err := media.Read(s.Context(), whole, "320x180", all[0].Init.Location)
		s.must(err)
		u, err := cmaf.NewUnpacker(init)
		s.must(err)
		var shown, decoded, heard []int64
		for i, x := range all {
			if i > 0 && (x.StartsRun(&all[i-1], 0) || !x.Date.Equal(all[i-1].End())) {
				t.Fatalf("%+v follows %+v", x, all[i-1])
			}
			data, err := media.Read(s.Context(), whole, "320x180", x.Where())
			s.must(err)
			frames, err := u.Unpack(data)
			s.must(err)
			for _, f := range frames {
				if u.Tracks[f.Track].Kind == cmaf.Video {
					shown, decoded = append(shown, f.PTS), append(decoded, f.DTS)
				} else {
					heard = append(heard, f.PTS)
				}
			}
		}
		slices.Sort(shown)
		steps := func(what string, times []int64, least, most int64) {
			for i := range times[1:] {
				if ms := (times[i+1] - times[i]) / 90; ms < least || ms > most {
					t.Errorf("%s %d comes after %d ms", what, i+1, ms)
				}
			}
		}
		steps("shown frame", shown, 2, 400) // a cut takes the B-frames before it along
		steps("decoded frame", decoded, 1, 500)
		steps("audio frame", heard, 21, 21) // although the clip's audio ends before its video
	})
}
