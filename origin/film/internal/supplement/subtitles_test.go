package supplement

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"
	"time"

	"weir/internal/format/timedtext"
	"weir/internal/protocol/api"
)

func TestAddedCuesAreInMediaTime(t *testing.T) {
	const want = "WEBVTT\nX-TIMESTAMP-MAP=LOCAL:00:00:10.000,MPEGTS:900000\n\n00:00:11.000 --> 00:01:05.500 line:0\n00:00:01.000\n"
	if got := segmentOf("\n00:00:01.000 --> 00:00:55.500 line:0\n00:00:01.000\n", 10*time.Second); string(got) != want {
		t.Errorf("%s", got)
	}
}

// The last release stored only the cues before the end of the video, with the times of their file.
func TestSubtitlesOfTheLastReleaseAreShiftedAndStayRemoved(t *testing.T) {
	const (
		first = "\n01:00:05.000 --> 01:00:08.000\nOne\n"
		file  = first + "\n02:00:05.000 --> 02:00:08.000\nTwo\n\n02:30:05.000 --> 02:30:08.000\nThree\n"
	)
	s := New(Media{Duration: 95 * time.Minute, Read: func(string, int64, int64) ([]byte, error) {
		return []byte("#EXTM3U\n#EXT-X-STREAM-INF:BANDWIDTH=1\nv.m3u8\n"), nil
	}})
	removed := sha256.Sum256([]byte("fr" + first))
	if err := s.Decode(fmt.Appendf(nil, `{"sidecars":{"subtitles":[{"language":"de","cues":%q},{"language":"fr","cues":%[1]q}]},"removed":["%.8x"]}`, first, removed)); err != nil {
		t.Fatal(err)
	}
	if all := s.List(); len(all) != 1 || !strings.Contains(fmt.Sprint(all[0].Notes), "the file again") {
		t.Fatalf("%+v", all)
	}
	if err := s.Shift("de", api.SubtitleShift{By: new(api.Seconds(-time.Hour - time.Second))}); err != nil {
		t.Fatal(err)
	}
	shows := func(cues int) {
		t.Helper()
		shown, _ := s.tracks()
		if got := shown[0].place(s.media.Duration); len(shown) != 1 || !strings.HasPrefix(got, "\n00:00:04.000") || strings.Count(got, "-->") != cues {
			t.Errorf("%d tracks, and the first has %s", len(shown), got)
		}
	}
	shows(1)
	s.Sidecars = Layer{}
	for _, label := range []string{"de", "fr"} {
		if _, err := s.AddSidecar(label, []byte(file), Layer{}); err != nil {
			t.Fatal(err)
		}
	}
	shows(3)
}

func TestSubtitlesThatBeginLateAndFitKeepTheirTimesWithANote(t *testing.T) {
	read, err := timedtext.Parse([]byte("01:10:00,000 --> 01:10:02,000\nSign\n"), "", 0)
	track := trackOf(read, 2*time.Hour)
	if _, notes := track.report(2 * time.Hour); err != nil || track.Origin != 0 || !strings.Contains(fmt.Sprint(notes), "keep their times") {
		t.Errorf("%+v, %q, %v", track, notes, err)
	}
}

func TestACueThatLastsForHoursDoesNotBeginLate(t *testing.T) {
	read, err := timedtext.Parse([]byte("00:00:01,000 --> 09:00:00,000\nPreview\n"), "", 0)
	if _, notes := trackOf(read, time.Minute).report(time.Minute); err != nil || notes != nil {
		t.Errorf("%q, %v", notes, err)
	}
}

// A sidecar's name can give its encoding, which viewers do not see in the menu.
func TestTheNameOfASidecarGivesItsEncoding(t *testing.T) {
	f := func(label, text, want string) {
		t.Helper()
		s := New(Media{Duration: time.Minute, Read: func(string, int64, int64) ([]byte, error) {
			return []byte("#EXTM3U\n#EXT-X-STREAM-INF:BANDWIDTH=1\nv.m3u8\n"), nil
		}})
		notes, err := s.AddSidecar(label, []byte("00:00:01,000 --> 00:00:02,000\n"+text+"\n"), Layer{})
		if err != nil {
			t.Fatal(err)
		}
		shown, _ := s.tracks()
		words := strings.Fields(shown[0].Cues)
		if got := fmt.Sprint(shown[0].Label.Name(""), ": ", words[len(words)-1], ", ", len(notes)); got != want {
			t.Errorf("%s: %s, want %s", label, got, want)
		}
	}
	f("lt.forced.Windows-1257", "\xdeinios", "Lietuvių (forced): Žinios, 0")
	f("Greek", "Caf\xe9", "Ελληνικά: Café, 1")
	f("de.utf-8", "Caf\xe9", "Deutsch: Café, 1")
}
