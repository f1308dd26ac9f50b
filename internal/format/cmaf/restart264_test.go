package cmaf

import (
	"bytes"
	"slices"
	"testing"

	"github.com/Eyevinn/mp4ff/avc"
)

// Two picture parameter sets with the ID 0 and different quantisers.
var keyPPS, otherPPS = []byte("\x68\xce\x3c\x80"), []byte("\x68\xce\x17\x20")

// intraSlice returns a reference frame with so many bytes of macroblocks.
func intraSlice(number, order uint32, size int) []byte {
	w := &bitWriter{}
	w.bits(0x41, 8)
	w.ue(0) // first_mb_in_slice
	w.ue(7) // slice_type
	w.ue(0) // pic_parameter_set_id
	w.bits(number, 4)
	w.bits(order, 4)
	w.bits(0, 1) // adaptive_ref_pic_marking_mode_flag
	w.ue(0)      // slice_qp_delta
	w.ue(1)      // disable_deblocking_filter_idc
	return append(w.p, bytes.Repeat([]byte{0xaa}, size)...)
}

// afterKeyFrame returns a Restarter that has had a key frame with the number 3 and the order 8.
func afterKeyFrame(t *testing.T, size int) *Restarter {
	video := newVideoTrack(&Track{Codec: "avc1"})
	video.codec.(*avcHeaders).sps[0] = &avc.SPS{FrameMbsOnlyFlag: true}
	key := [][]byte{keyPPS, intraSlice(3, 8, size)}
	x := restarterAt(video, key)
	if x == nil {
		t.Fatal("an I-frame is not restarted")
	}
	x.Sample(sampleOf(key))
	return x
}

// A slice is noise under another picture's parameter set.
func TestCopiesOfAKeyFrameHaveItsParameterSet(t *testing.T) {
	x := afterKeyFrame(t, 100)
	leading := x.Sample(sampleOf([][]byte{otherPPS, intraSlice(4, 6, 10)}))
	trailing := x.Sample(sampleOf([][]byte{intraSlice(5, 12, 10)}))
	got := unitsOf(slices.Concat(leading, trailing))
	want := [][]byte{otherPPS, keyPPS, intraSlice(1, 14, 100), otherPPS, intraSlice(2, 4, 10)}
	if !slices.EqualFunc(got, want, bytes.Equal) {
		t.Errorf("the NAL units are %x, want %x", got, want)
	}
}

func TestCopiesOfAKeyFrameHaveTheParameterSetOfTheInitSegment(t *testing.T) {
	const onePictureSet = "avcC\x01\x42\x00\x1e\xff\xe0\x01\x00\x04" // of four bytes, and no sequence parameter set
	video := newVideoTrack(&Track{Codec: "avc1", Config: append([]byte(onePictureSet), keyPPS...)})
	video.codec.(*avcHeaders).sps[0] = &avc.SPS{FrameMbsOnlyFlag: true}
	key := [][]byte{intraSlice(3, 8, 100)}
	x := restarterAt(video, key)
	x.Sample(sampleOf(key))
	got := unitsOf(x.Sample(sampleOf([][]byte{otherPPS, intraSlice(4, 6, 10)})))
	want := [][]byte{otherPPS, keyPPS, intraSlice(1, 14, 100)}
	if !slices.EqualFunc(got, want, bytes.Equal) {
		t.Errorf("the NAL units are %x, want %x", got, want)
	}
}

func TestCopiesOfAHugeKeyFrameAreBounded(t *testing.T) {
	x := afterKeyFrame(t, 3<<20)
	leading := slices.Repeat([][]byte{intraSlice(4, 6, 1)}, maxLeading)
	if size := len(x.Sample(sampleOf(leading))); size > maxCopied || size < maxCopied/2 {
		t.Errorf("the leading pictures have %d bytes, want nearly %d", size, maxCopied)
	}
}
