package film

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/protocol/api"
	"weir/internal/storage/blob"
	"weir/internal/transport/web"
)

var cueStart = regexp.MustCompile(`(?m)^(\S+) -->`)

// Viewers see the subtitles of an editing program from the first second, and a shift of any track can be taken back.
func TestSubtitlesAreOnTimeAndCanBeShifted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, ctx := newSite(t, Options{Store: blob.NewMemory(), Exclusive: true}), t.Context()
		late := []byte("09:59:50,000 --> 09:59:51,000\nSlate\n\n10:00:01,000 --> 10:00:02,000\nOne\n\n10:00:0x,000 --> 10:00:03,000\nBad\n\n15:00:00,000 --> 15:00:01,000\nFar\n")
		beside := Sidecars{Subtitles: []SubtitleFile{{"a.de.srt", "de", late}}}
		_, notes, err := s.AddWith(ctx, "film", 0, subtitled(1), beside, nil)
		if said := strings.Join(notes, "\n"); err != nil || !strings.Contains(said, "starts at 10:00:00") || !strings.Contains(said, "1 before the start of the video, 1 after the end of the video, 1 unreadable") {
			t.Fatalf("%q, %v", notes, err)
		}
		s.must(s.SetSubtitles(ctx, "film", "fr", late, ""))
		starts := func(want string) {
			t.Helper()
			var got []string
			for _, m := range subtitlesTag.FindAllStringSubmatch(s.get(filmPath).text, -1) {
				list, all := filmDir+m[3], m[2]
				for _, cue := range cueStart.FindAllStringSubmatch(s.get(list[:strings.LastIndex(list, "/")]+"/0.vtt").text, -1) {
					all += " " + strings.TrimLeft(cue[1], "0:")
				}
				got = append(got, all)
			}
			if strings.Join(got, "; ") != want {
				t.Errorf("%q, want %s", got, want)
			}
		}
		shiftAll := func(by time.Duration) (all []api.SubtitleTrack) {
			for _, id := range []string{"en", "de", "fr"} {
				all, err = s.ShiftSubtitles(ctx, "film", id, api.SubtitleShift{By: new(api.Seconds(by))})
				s.must(nil, err)
			}
			return all
		}
		starts("English 1.000; Deutsch 1.000; Français 1.000")
		all := shiftAll(-5 * time.Second)
		starts("English; Deutsch; Français")
		if got := fmt.Sprint(all[0].Lost, all[1].Lost, all[2].Shift.Duration()); got != "{1 0 0} {2 1 1} -10h0m5s" {
			t.Error(got)
		}
		shiftAll(5500 * time.Millisecond)
		s.must(s.SetSidecars(ctx, "film", beside))
		starts("English 1.500; Deutsch 1.500; Français 1.500")

		// Other files have their own times.
		fromZero := []byte("00:00:01,000 --> 00:00:02,000\nOne\n\n05:00:00,000 --> 05:00:01,000\nFar\n")
		s.must(s.SetSubtitles(ctx, "film", "fr", late, ""))
		_, _, err = s.AddWith(ctx, "film", s.Generation("film"), subtitled(2), Sidecars{Subtitles: []SubtitleFile{{"a.de.srt", "de", fromZero}}}, nil)
		s.must(nil, err)
		starts("English 1.000; Deutsch 1.000; Français 1.000")

		for id, shift := range map[string]api.SubtitleShift{"es": {To: new(api.Seconds(1))}, "de": {}, "fr": {By: new(api.Seconds(99 * time.Hour))}} {
			if _, err := s.ShiftSubtitles(ctx, "film", id, shift); web.ReasonOf(err) != map[string]string{"es": "no_such_subtitles", "de": "bad_request", "fr": "bad_request"}[id] {
				t.Errorf("%s: %s, %v", id, web.ReasonOf(err), err)
			}
		}
	})
}
