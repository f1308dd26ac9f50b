package jobs

import (
	"strings"
	"testing"

	"weir/internal/protocol/api"
	"weir/origin/film"
	"weir/origin/jobs/internal/tree"
)

// An .nfo file in Windows-1257, which the detector does not know, is reported, and does not respell the video's title.
func TestAGuessOfAnNFOsEncodingIsReportedAndChangesNoTitle(t *testing.T) {
	s := loadSidecars(api.Details{}, []tree.Sidecar{{File: tree.File{Path: "movie.nfo"}, Kind: api.SidecarNFO}},
		func(int) ([]byte, error) { return []byte("<movie>\n<title>\xdeinios</title></movie>"), nil })
	if notes := strings.Join(s.Notes, ""); !strings.Contains(notes, "movie.nfo is taken, with a note: line 2 is not UTF-8") {
		t.Error(notes)
	}
	for stored, want := range map[string]string{"Žinios": "Žinios", "Kita žinia": s.Title} {
		if got := s.over(film.Info{Title: stored}).Title; got != want {
			t.Errorf("%s has become %s, want %s", stored, got, want)
		}
	}
}
