package playout_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"weir/bench"
	"weir/origin/internal/output/mpd/mpdtest"
)

func (s *station) dash(dir string) *mpdtest.Player {
	return &mpdtest.Player{T: s.T, From: s.viewers, Path: dir + "index.mpd"}
}

func (s *station) says(text string, parts ...string) {
	s.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			s.Errorf("there is no %s in\n%s", part, text)
		}
	}
}

// Ready-made HLS plays as DASH whatever its files are called, or says why it does not.
func TestVideosHaveMPDs(t *testing.T) {
	underClock(t, func(s *station) {
		version := s.addLadder("ladder", 4)
		for _, dir := range []string{"/vod/ladder/", version} {
			s.says(s.dash(dir).Load().Text, `type="static"`, `180p/$Number$.m4s" startNumber="0"`, `lang="ger"`, `codecs="wvtt"`, "<Label>Deutsch</Label>")
		}
		s.addRanges("ranges")
		m := s.dash("/vod/ranges/").Load()
		s.says(m.Text, "isoff-main", "mediaRange=")
		if len(m.Periods) != 3 || m.Duration.Round(time.Second) != 10*time.Second {
			s.Errorf("a gap and a discontinuity make\n%s", m.Text)
		}
		for name, c := range map[string]struct {
			files []string
			want  string
		}{
			"padded": {[]string{"v2 a$_009.m4s", "v2 a$_010.m4s", "v2 a$_011.m4s"}, `/v2%20a$$_$Number%03d$.m4s" startNumber="9"`},
			"timed":  {[]string{"0.m4s", "2000.m4s", "4000.m4s"}, `/2000.m4s"/>`},
		} {
			list, files := "#EXT-X-MAP:URI=\"i.mp4\"\n", []string{"i.mp4", s.read("../../bench/clip/90p/init.mp4")}
			for i, file := range c.files {
				list, files = list+"#EXTINF:2,\n"+file+"\n", append(files, file, s.read(fmt.Sprint("../../bench/clip/90p/", i, ".m4s")))
			}
			s.add(name, append(files, "film.m3u8", finished(list))...)
			s.says(s.dash("/vod/"+name+"/").Load().Text, c.want)
		}
		s.addTS("ts")
		_, text := s.request("GET", "/vod/ts/index.mpd")
		s.says(text, "/vod/ts has no DASH", "MPEG-TS")
	})
}

// A viewer watches a schedule for some rounds, one of whose videos is longer than the window, and then its past.
func TestASchedulesPeriodsStay(t *testing.T) {
	underClock(t, func(s *station) {
		s.addLadder("ladder", 4)
		s.addRanges("ranges")
		s.addAsset("match")
		src, err := bench.NewSource("hi")
		s.must(err)
		list, files := "#EXT-X-MAP:URI=\"i.mp4\"\n", []string{"i.mp4", string(src.Init())}
		for i := range 40 {
			list, files = fmt.Sprintf("%s#EXTINF:2,\n%d.m4s\n", list, i), append(files, fmt.Sprint(i, ".m4s"), string(src.MP4(time.Duration(i)*2*time.Second, 5)))
		}
		s.add("long", append(files, "film.m3u8", finished(list))...)
		s.air(map[string]string{"tv": "ladder,ranges,match,long"})
		s.elapse(10 * time.Second)
		live, fewest := s.dash("/live/tv/"), 100
		live.Within = 2 * time.Millisecond // the times follow from dates in milliseconds
		for range 100 {
			s.elapse(2 * time.Second)
			fewest = min(fewest, len(live.Load().Periods))
		}
		if fewest != 1 {
			s.Errorf("the window always had %d periods", fewest)
		}
		for dir, want := range map[string]string{span("tv", -150, -20): "static", span("tv", -150): "dynamic"} {
			past := s.dash(dir)
			past.Within = live.Within
			if m := past.Load(); m.Type != want || len(m.Periods) < 6 {
				s.Errorf("%s is\n%s", dir, m.Text)
			}
		}
	})
}
