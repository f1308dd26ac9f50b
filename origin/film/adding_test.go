package film

import (
	"bytes"
	"image"
	"image/jpeg"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/protocol/api"
	"weir/internal/storage/blob"
)

// An episode is replaced by a bare file of another name, and by one that is named as an episode. It then gets
// better subtitles in one language.
func TestAReplacedVideoKeepsWhatItsUploadDoesNotBring(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, ctx := newSite(t, Options{Store: blob.NewMemory()}), t.Context()
		var poster bytes.Buffer
		s.must(nil, jpeg.Encode(&poster, image.NewGray(image.Rect(0, 0, 64, 64)), nil))
		episode := api.Facts{Series: "Show", Season: 1, Episode: 2}
		first := Sidecars{Details: api.Details{Facts: episode}, Poster: poster.Bytes(),
			Subtitles: []SubtitleFile{{Label: "de", Text: srt("Hallo")}, {Label: "fr", Text: srt("Salut")}}}
		first.AgeRating, first.Rating, first.SeriesDescription = "16", 7, "About it."
		for seed, beside := range []Sidecars{first, {Adding: true, Untitled: "other"}, {Adding: true, Details: api.Details{Facts: episode}}} {
			_, _, err := s.AddWith(ctx, "film", anyGeneration, subtitled(byte(seed+1)), beside, nil)
			s.must(nil, err)
			all, err := s.ShiftSubtitles(ctx, "film", "fr", api.SubtitleShift{By: new(api.Seconds(100 * time.Millisecond))})
			s.must(nil, err)
			if got := all[2].Shift.Duration(); got != time.Duration(seed+1)*100*time.Millisecond {
				t.Errorf("after %d replacements the shifts add up to %v", seed, got)
			}
		}
		s.offers(filmDir, "English: Own; Deutsch: Hallo; Français: Salut")
		s.must(s.SetSidecars(ctx, "film", Sidecars{Adding: true, Subtitles: []SubtitleFile{{Label: "de", Text: srt("Besser")}}}))
		s.offers(filmDir, "English: Own; Deutsch: Besser; Français: Salut")
		if i, _ := s.Get("film"); !i.Poster || i.Series != "Show" || i.Episode != 2 || i.AgeRating != "16" || i.Rating != 7 || i.SeriesDescription != "About it." {
			t.Errorf("%+v", i)
		}
	})
}
