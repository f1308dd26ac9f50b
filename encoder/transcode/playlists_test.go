package transcode

import (
	"path/filepath"
	"slices"
	"testing"

	"weir/playlist"
)

// A phone on a weak line can step down to about 200 kbit/s. A plan of an earlier release has no places, and keeps its order.
func TestANamedLadderStartsInTheMiddleAndEndsLow(t *testing.T) {
	dir := t.TempDir()
	run(t, dir, nil, "-f lavfi -i testsrc2=size=640x360:rate=25 -f lavfi -i anoisesrc=seed=1 -t 8 -c:a ac3 -b:v 900k -g 50"+x264+"a.mp4")
	f := transcode(t, filepath.Join(dir, "a.mp4"), Settings{})
	lists := func(want ...int) *playlist.Multivariant {
		t.Helper()
		m, err := playlist.ParseMultivariant([]byte(f.read("index.m3u8")))
		must(t, err)
		var heights []int
		for _, v := range m.Variants {
			heights = append(heights, v.Height)
		}
		if !slices.Equal(heights, want) {
			t.Fatalf("heights %v, want %v", heights, want)
		}
		return m
	}
	m := lists(240, 360, 160, 240, 360, 160) // with AAC, then with AC-3
	if lowest := m.Variants[2]; lowest.Bandwidth > 250_000 || lowest.Audio != m.Variants[1].Audio {
		t.Errorf("the lowest variant is %+v", lowest)
	}
	t.Log(f.read("index.m3u8"))

	for i := range f.plan.Tracks {
		f.plan.Tracks[i].Place = 0
	}
	f.dir = filepath.Join(t.TempDir(), "earlier")
	_, err := Assemble(t.Context(), f.plan, f.pieceDir, f.dir, Options{})
	must(t, err)
	lists(360, 240, 160, 360, 240, 160)
}
