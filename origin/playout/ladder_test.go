package playout

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/playlist"
)

// withSurround gives each audio track a twin in AC-3, and each variant a second one with those.
func withSurround(m *playlist.Multivariant, track func(name, init string) string) {
	for _, r := range m.Renditions {
		if r.Type == "AUDIO" {
			r.GroupID, r.Channels, r.URI = "ac3", "6", track(r.Language+"-ac3", "ac3.init")
			m.Renditions = append(m.Renditions, r)
		}
	}
	for i, v := range m.Variants {
		m.Variants[i].Codecs, v.Codecs, v.Audio, v.Bandwidth = "avc1.42c00b,mp4a.40.2", "avc1.42c00b,ac-3", "ac3", v.Bandwidth+320_000
		m.Variants = append(m.Variants, v)
	}
}

func withDefaultSubtitles(m *playlist.Multivariant, _ func(name, init string) string) {
	r := &m.Renditions[slices.IndexFunc(m.Renditions, func(r playlist.Rendition) bool { return r.Type == "SUBTITLES" })]
	r.Default, r.Autoselect = true, true
}

func (s *site) declares(want ...string) {
	s.t.Helper()
	text := s.text("index.m3u8")
	for _, line := range want {
		if absent, not := strings.CutPrefix(line, "!"); strings.Contains(text, absent) == not {
			s.t.Errorf("want %s in\n%s", line, text)
		}
	}
}

// A channel has surround audio while all its programmes have. A viewer who has chosen it hears stereo after a change.
func TestSurroundAudioIsAired(t *testing.T) {
	at(t, "2026-12-26 12:00:00", func(t *testing.T, l *library) {
		l.add(film{name: "a", length: time.Minute, languages: []string{"en", "de"}, edit: withSurround})
		l.add(film{name: "b", length: 40 * time.Second, edit: withSurround})
		l.add(film{name: "stereo", length: time.Minute})
		s := l.origin(Channel{}, nil, "a", "b")
		s.declares(`GROUP-ID="audio-ac-3",NAME="de"`, `CHANNELS="6"`, `BANDWIDTH=1400000,CODECS="avc1.`, `,ac-3"`, `AUDIO="audio-ac-3"`, `AUDIO="audio"`)
		heard := map[string]bool{}
		for range 20 {
			watch(6*time.Second, 6*time.Second, s)
			dir, _, _ := strings.Cut(s.newest("audio-de_ac-3"), "-ac3/")
			heard[dir] = true
		}
		if len(heard) != 2 || !heard["/vod/a/v/de"] || !heard["/vod/b/v/en"] {
			t.Errorf("German in surround is %v", heard)
		}
		s.restart()
		s.reload("a", "stereo")
		watch(2*time.Minute, 6*time.Second, s)
		s.declares("!ac-3")
		if all := s.sources("audio-en_ac-3", s.media("audio-en_ac-3/index.m3u8").Segments...); !strings.Contains(fmt.Sprint(all), "/stereo/") {
			t.Errorf("the surround rendition has %v", all)
		}
	})
}

func TestDefaultSubtitlesAreOnOnlyWhereTheyWere(t *testing.T) {
	at(t, "2026-12-26 12:00:00", func(t *testing.T, l *library) {
		l.add(film{name: "foreign", length: 30 * time.Second, subtitles: []string{"en", "fr"}, edit: withDefaultSubtitles})
		l.add(film{name: "bare", length: 30 * time.Second})
		l.add(film{name: "own", length: 30 * time.Second, subtitles: []string{"en"}})
		l.origin(Channel{}, nil, "foreign", "bare").declares(`NAME="en",LANGUAGE="en",DEFAULT=YES,AUTOSELECT=YES,URI="subtitles-en/`, "!automatic")
		s := l.origin(Channel{}, nil, "foreign", "own")
		s.declares(`NAME="en (automatic)",LANGUAGE="en",DEFAULT=YES`, `!DEFAULT=YES,AUTOSELECT=YES,URI="subtitles-en/`)
		s.look()
		for rendition, want := range map[string]bool{"subtitles-en": true, "subtitles-en_default": false} {
			var cues string
			for _, x := range s.media(rendition + "/index.m3u8").Segments {
				cues += s.text(rendition + "/" + x.URI)
			}
			if !strings.Contains(cues, "foreign en") || strings.Contains(cues, "own en") != want {
				t.Errorf("%s has\n%s", rendition, cues)
			}
		}
	})
}

func withAll(m *playlist.Multivariant, track func(name, init string) string) {
	m.IndependentSegments = true
	m.Renditions = append(m.Renditions, playlist.Rendition{Type: "CLOSED-CAPTIONS", GroupID: "cc", Name: "English", Language: "en", InstreamID: "CC1"})
	for i := range m.Variants {
		v := &m.Variants[i]
		v.ClosedCaptions, v.AverageBandwidth = "cc", v.Bandwidth/2
		m.IFrames = append(m.IFrames, playlist.IFrameVariant{URI: "iframes.m3u8", Bandwidth: 50_000, Width: v.Width, Height: v.Height})
	}
	withSurround(m, track)
}

// The journal of an earlier release lacks these details. The channel gains them under the names that it had.
func TestCaptionsAndKeyFramesAreDeclaredAlsoAfterAnUpgrade(t *testing.T) {
	at(t, "2026-12-26 12:00:00", func(t *testing.T, l *library) {
		l.add(film{name: "a", length: time.Minute})
		s := l.origin(Channel{}, nil, "a")
		s.declares("!CAPTIONS", "!I-FRAME", "!AVERAGE", "!INDEPENDENT")
		before := s.text("640x360/index.m3u8")
		s.stop()
		var j journal
		const key = "playout/tv/journal.json"
		if _, err := getJSON(context.Background(), s.journal, key, &j); err != nil {
			t.Fatal(err)
		}
		j.Outlines["a/v"].Detailed = false
		if err := putJSON(context.Background(), s.journal, key, j); err != nil {
			t.Fatal(err)
		}
		l.add(film{name: "a", length: time.Minute, edit: withAll})
		s.start()
		s.declares("#EXT-X-INDEPENDENT-SEGMENTS", "AVERAGE-BANDWIDTH=540000", `CLOSED-CAPTIONS="captions"`, `INSTREAM-ID="CC1"`, "ac-3", "BANDWIDTH=50000", `URI="640x360/iframes.m3u8"`)
		if after := s.text("640x360/index.m3u8"); after != before {
			t.Errorf("%s\nwas\n%s", after, before)
		}
		frames, whole := s.media("640x360/iframes.m3u8"), s.media("640x360/index.m3u8")
		if !frames.IFramesOnly || frames.MediaSequence != whole.MediaSequence || len(frames.Segments) != len(whole.Segments) {
			t.Errorf("%s", frames.Append(nil))
		}
		if frame, segment := s.text("640x360/"+frames.Segments[3].URI), s.text("640x360/"+whole.Segments[3].URI); !strings.HasPrefix(segment, frame) {
			t.Errorf("%q is not from %q", frame, segment)
		}
		// The other origin of a pair accepts the journal.
		written := s.channel("tv").journalOf(s.channel("tv").history.Load())
		if err := written.check(written.SegmentDuration); err != nil {
			t.Error(err)
		}
	})
}

func TestASeriesStandsForItsEpisodes(t *testing.T) {
	at(t, "2026-12-26 12:00:00", func(t *testing.T, l *library) {
		for _, name := range []string{"e1", "e2", "e3", "e4", "filler"} {
			l.add(film{name: name, length: 20 * time.Minute})
		}
		l.series = map[string][]string{"show": {"e1", "e2", "gone", "e3"}}
		// episodes returns the first so many that air from now on.
		episodes := func(s *site, n int) string {
			var all []string
			for _, a := range s.Airings("tv", time.Now(), time.Now().Add(7*24*time.Hour), 2000) {
				if a.Programme != "filler" && len(all) < n {
					all = append(all, a.Programme)
				}
			}
			return strings.Join(all, " ")
		}
		for schedule, round := range map[string]string{"show": "e1 e2 e3 e1 e2 e3", "filler,20:15 show": "e1 e2 e3 e1 e2 e3"} {
			s := l.origin(Channel{}, nil, strings.Split(schedule, ",")...)
			if got := episodes(s, 4); len(got) != len("e1 e2 e3 e1") || !strings.Contains(round, got) {
				t.Errorf("%s airs %s", schedule, got)
			}
			s.warns("gone is left out")
		}
		s := l.origin(Channel{}, nil, "filler", "2026-12-27 20:15 show")
		if got := episodes(s, 9); got != "e1 e2 e3" {
			t.Errorf("from a date on it airs %s", got)
		}
		l.with(func() { l.series["show"] = []string{"e1", "e2", "e3", "e4"} })
		watch(25*time.Minute, 6*time.Second, s)
		s.restart()
		last := s.Airings("tv", date("2026-12-30 20:16:00"), date("2026-12-30 20:17:00"), 1)
		if got := fmt.Sprint(episodes(s, 9), last[0].Start.Format(" 2 15:04")); got != "e1 e2 e3 e4 30 20:15" {
			t.Errorf("with a new episode it airs %s", got)
		}
	})
}

// A small video with many renditions does not cost viewers the best one of a large video. Players start in the middle.
func TestVariantsReachFromTheLargestToTheSmallest(t *testing.T) {
	at(t, "2026-12-26 12:00:00", func(t *testing.T, l *library) {
		l.add(film{name: "large", length: time.Minute, heights: []int{1080, 720, 480, 360}})
		l.add(film{name: "small", length: time.Minute, heights: []int{720, 480, 360, 240, 160}})
		m, err := playlist.ParseMultivariant([]byte(l.origin(Channel{}, nil, "large", "small").text("index.m3u8")))
		if err != nil {
			t.Fatal(err)
		}
		var heights []int
		for _, v := range m.Variants {
			heights = append(heights, v.Height)
		}
		if want := []int{480, 1080, 720, 360, 240, 160}; !slices.Equal(heights, want) {
			t.Errorf("heights %v, want %v", heights, want)
		}
	})
}
