package assets

import (
	"testing"
	"time"

	"weir/internal/media"
	"weir/internal/storage/seglog"
	"weir/origin/internal/storage/dvr"
	"weir/playlist"
)

// The ladder got a further rendition during a programme. A player that chose it would miss the first half.
func TestARecordingOffersOnlyTheVariantsThatHaveAllOfIt(t *testing.T) {
	var cut Cut
	for name, segments := range map[string]int{"whole": 20, "late": 10, "nearly": 19} {
		r := Rendition{Name: name, Target: 2}
		for range segments {
			r.Segments = append(r.Segments, dvr.Stored{Segment: media.Segment{Duration: 2 * time.Second}, Body: seglog.Ref{File: 1}})
		}
		cut.Renditions = append(cut.Renditions, r)
		cut.Multivariant.Variants = append(cut.Multivariant.Variants, playlist.Variant{URI: name + "/index.m3u8"})
	}
	is, _, err := (&Draft{l: &Library{}}).describe(&cut)
	if err != nil {
		t.Fatal(err)
	}
	if all := is.Multivariant.Variants; len(all) != 2 || all[0].URI == "late/index.m3u8" || all[1].URI == "late/index.m3u8" {
		t.Errorf("it offers %+v", all)
	}
}
