package assets

import (
	"testing"

	"weir/internal/media"
	"weir/origin/internal/storage/dvr"
)

// A channel that began again with lower numbers makes one programme, whose index needs growing numbers.
func TestACopyNumbersItsSegmentsUpwards(t *testing.T) {
	var r Rendition
	for _, n := range []uint64{900, 901, 5, 6} {
		r.Segments = append(r.Segments, dvr.Stored{Segment: media.Segment{Number: n, Epoch: "x"}})
	}
	r.renumber()
	for i, want := range []uint64{900, 901, 903, 904} {
		if s := r.Segments[i]; s.Number != want || (s.Epoch == "x") != (i < 2) {
			t.Errorf("segment %d is %s", i, s.Name())
		}
	}
}
