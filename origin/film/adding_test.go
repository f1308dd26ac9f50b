package film

import (
	"bytes"
	"image"
	"image/jpeg"
	"testing"

	"weir/internal/base/synctest"
	"weir/internal/protocol/api"
	"weir/internal/storage/blob"
)

// An episode is replaced by a bare file of another name, and later gets better subtitles in one language.
func TestAReplacedVideoKeepsWhatItsUploadDoesNotBring(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, ctx := newSite(t, Options{Store: blob.NewMemory()}), t.Context()
		var poster bytes.Buffer
		s.must(nil, jpeg.Encode(&poster, image.NewGray(image.Rect(0, 0, 64, 64)), nil))
		first := Sidecars{Details: api.Details{Facts: api.Facts{Series: "Show", Season: 1, Episode: 2, AgeRating: "16"}}, Poster: poster.Bytes(),
			Subtitles: []SubtitleFile{{Label: "de", Text: srt("Hallo")}, {Label: "fr", Text: srt("Salut")}}}
		for seed, beside := range []Sidecars{first, {Adding: true, Untitled: "other"}} {
			_, _, err := s.AddWith(ctx, "film", anyGeneration, subtitled(byte(seed+1)), beside, nil)
			s.must(nil, err)
		}
		s.offers(filmDir, "English: Own; Deutsch: Hallo; Français: Salut")
		s.must(s.SetSidecars(ctx, "film", Sidecars{Adding: true, Subtitles: []SubtitleFile{{Label: "de", Text: srt("Besser")}}}))
		s.offers(filmDir, "English: Own; Deutsch: Besser; Français: Salut")
		if i, _ := s.Get("film"); !i.Poster || i.Series != "Show" || i.Episode != 2 || i.AgeRating != "16" {
			t.Errorf("%+v", i)
		}
	})
}
