package cmaf

import "testing"

// A playlist may claim independent segments only if no frame is shown before a segment's key frame, whichever chunk has it.
func TestAnOutlineFindsLeadingFrames(t *testing.T) {
	init := &Init{Tracks: []Track{{ID: 1, Kind: Video, Timescale: 1000}}}
	f := func(want bool, chunks ...[]int32) {
		t.Helper()
		o, at := NewOutline(), uint64(0)
		for _, delays := range chunks {
			var frames []Frame
			for _, delay := range delays {
				frames = append(frames, Frame{Duration: 40, Size: 1, Delay: delay, Key: at == 0 && frames == nil})
			}
			chunk, err := WriteFragment(1, at, frames, make([]byte, len(frames)))
			if err == nil {
				err = o.Write(chunk)
			}
			if err != nil {
				t.Fatal(err)
			}
			at += 40 * uint64(len(frames))
		}
		if got := o.Segment(init).Leading; got != want {
			t.Errorf("composition offsets %v: leading is %v", chunks, got)
		}
	}
	f(false, []int32{0, 0, 0})
	f(false, []int32{40, 120, 0, 0})
	f(false, []int32{0, 80, -40, -40})
	f(false, []int32{40}, []int32{120}, []int32{0})
	f(true, []int32{120, 0, 0, 120})
	f(true, []int32{80, -40, -40})
	f(true, []int32{120}, []int32{0})
}
