package fragment

import (
	"bytes"
	"errors"
	"io"
	"testing"

	"weir/internal/format/cmaf"
)

// FFmpeg may end its chunks between a frame and its twin. A viewer of either variant still gets each frame once.
func TestChunksArePairedFrameByFrame(t *testing.T) {
	r := run(t, "-f", "lavfi", "-i", "testsrc2=size=64x36:rate=25", "-f", "lavfi", "-i", "sine=sample_rate=48000", "-t", "1",
		"-map", "0:v", "-map", "1:a", "-map", "0:v", "-c:v", "libx264", "-preset", "ultrafast", "-pix_fmt", "yuv420p", "-g", "8", "-c:a", "aac")
	h, err := r.Header()
	if err != nil {
		t.Fatal(err)
	}
	p, err := NewPairer(h, r.Next)
	if err != nil || len(p.Header.Tracks) != 2 {
		t.Fatal(p, err)
	}
	frames, end := 0, Zero
	for c, err := p.Next(); !errors.Is(err, io.EOF); c, err = p.Next() {
		if err != nil {
			t.Fatal(err)
		}
		if c.Track != 0 {
			continue
		}
		if _, err := cmaf.WithTwin(c.Bytes, c.Twin, 0); err != nil {
			t.Fatal(err)
		}
		if !bytes.Equal(c.Media(), (&Chunk{Bytes: c.Twin}).Media()) || c.Start != end || c.Key != (frames%8 == 0) { // both encode the same video
			t.Errorf("the chunk from frame %d starts at %v, is a key frame: %t, or has another twin", frames, c.Start, c.Key)
		}
		frames, end = frames+c.Samples, c.End()
	}
	if frames != 25 {
		t.Errorf("%d of 25 frames have a twin", frames)
	}
}
