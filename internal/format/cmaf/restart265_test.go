package cmaf

import (
	"bytes"
	"slices"
	"testing"

	"github.com/Eyevinn/mp4ff/hevc"
)

const trail = 1 // the type of a trailing picture's NAL units

// A hevcPicture is an intra picture in two slice segments, of which the second is dependent.
type hevcPicture struct {
	kind  byte
	order uint32
	kept  []uint32 // distances from one picture of its reference set to the next, all shown after it
	data  byte
}

func (p hevcPicture) units() [][]byte {
	var units [][]byte
	for segment := range uint32(2) {
		w := &bitWriter{}
		w.bits(1-segment, 1) // first_slice_segment_in_pic_flag
		if p.kind >= blaWithLeading {
			w.bits(0, 1) // no_output_of_prior_pics_flag
		}
		w.ue(0) // slice_pic_parameter_set_id
		if segment == 0 {
			p.writeHeader(w)
		} else {
			w.bits(0b1_1000, 5) // dependent, and from the ninth of 16 blocks on
		}
		w.bits(1, 1)
		units = append(units, appendEscaped([]byte{p.kind << 1, 1}, append(w.p, p.data, 0, 0, 1, p.data)))
	}
	return units
}

func (p hevcPicture) writeHeader(w *bitWriter) {
	w.ue(2) // slice_type
	if p.kind != idrWithLeading {
		w.bits(p.order, 8)
		w.bits(0, 1) // short_term_ref_pic_set_sps_flag
		w.ue(0)
		w.ue(uint32(len(p.kept)))
		for _, distance := range p.kept {
			w.ue(distance - 1)
			w.bits(0, 1)
		}
		w.bits(0, 1) // slice_temporal_mvp_enabled_flag
	}
	w.ue(5) // slice_qp_delta
}

func hevcTrack(longTerm bool) *videoTrack {
	video := newVideoTrack(&Track{Codec: "hvc1"})
	sets := video.codec.(*hevcHeaders)
	sets.pps[0] = &hevc.PPS{DependentSliceSegmentsEnabledFlag: true}
	sets.sps[0] = &hevc.SPS{
		PicWidthInLumaSamples: 64, PicHeightInLumaSamples: 60, Log2DiffMaxMinLumaCodingBlockSize: 1,
		Log2MaxPicOrderCntLsbMinus4: 4, SpsTemporalMvpEnabledFlag: true, LongTermRefPicsPresentFlag: longTerm,
	}
	return video
}

func TestACRAFrameBecomesAnIDRFrame(t *testing.T) {
	const key, other = 0xaa, 0xbb
	steps := []struct {
		name       string
		from, want hevcPicture
	}{
		{"the key frame", hevcPicture{cra, 250, []uint32{9}, key}, hevcPicture{idrWithLeading, 0, nil, key}},
		{"its second field", hevcPicture{trail, 251, nil, other}, hevcPicture{trail, 1, nil, other}},
		{"a leading picture", hevcPicture{rasl, 246, nil, other}, hevcPicture{radl, 252, []uint32{4, 1}, key}},
		{"a trailing picture", hevcPicture{trail, 2, []uint32{3}, other}, hevcPicture{trail, 8, []uint32{3}, other}},
		{"the next key frame", hevcPicture{cra, 200, nil, other}, hevcPicture{cra, 206, nil, other}},
		{"its leading picture", hevcPicture{rasl, 199, nil, other}, hevcPicture{rasl, 205, nil, other}},
		{"the source's IDR frame", hevcPicture{idrWithLeading, 0, nil, other}, hevcPicture{idrWithLeading, 0, nil, other}},
		{"a picture after it", hevcPicture{trail, 4, nil, other}, hevcPicture{trail, 4, nil, other}},
	}
	x := restarterAt(hevcTrack(false), steps[0].from.units())
	for _, step := range steps {
		if got, want := x.Sample(sampleOf(step.from.units())), sampleOf(step.want.units()); !bytes.Equal(got, want) {
			t.Errorf("%s is %x, want %x", step.name, got, want)
		}
	}
}

// A slice is noise under another picture's parameter set.
func TestCopiesOfACRAFrameHaveTheParameterSetOfTheInitSegment(t *testing.T) {
	configured, other := []byte("\x44\x01\xe0\x71\x80\x12"), []byte("\x44\x01\xe1\x71\x80\x12")
	video := hevcTrack(false)
	video.configured = [][]byte{nil, configured}
	key := hevcPicture{cra, 8, nil, 0xaa}.units()
	x := restarterAt(video, key)
	x.Sample(sampleOf(key))
	got := x.Sample(sampleOf(slices.Concat([][]byte{other}, hevcPicture{rasl, 6, nil, 0xbb}.units())))
	want := sampleOf(slices.Concat([][]byte{other, configured}, hevcPicture{radl, 254, []uint32{2}, 0xaa}.units()))
	if !bytes.Equal(got, want) {
		t.Errorf("the leading picture is %x, want %x", got, want)
	}
}

func TestACopyOfACRAFrameStaysInItsPicturesSubLayer(t *testing.T) {
	inSecondSubLayer := func(p hevcPicture) []byte {
		units := p.units()
		for _, nal := range units {
			nal[1] = 2
		}
		return sampleOf(units)
	}
	key := hevcPicture{cra, 8, nil, 0xaa}.units()
	x := restarterAt(hevcTrack(false), key)
	x.Sample(sampleOf(key))
	got := x.Sample(inSecondSubLayer(hevcPicture{rasl, 6, nil, 0xbb}))
	if want := inSecondSubLayer(hevcPicture{radl, 254, []uint32{2}, 0xaa}); !bytes.Equal(got, want) {
		t.Errorf("the leading picture is %x, want %x", got, want)
	}
}

func TestAPictureWithoutItsFirstSliceStaysAsItIs(t *testing.T) {
	key := hevcPicture{cra, 8, nil, 0xaa}.units()
	leading := hevcPicture{rasl, 6, nil, 0xbb}.units()
	damaged := sampleOf(leading[1:])
	x := restarterAt(hevcTrack(false), key)
	for i, before := range [][][]byte{key, leading} {
		x.Sample(sampleOf(before))
		if got := x.Sample(damaged); !bytes.Equal(got, damaged) {
			t.Errorf("after picture %d it is %x, want %x", i, got, damaged)
		}
	}
}

func TestHEVCThatCannotBeRenumberedBeginsWithABLAFrame(t *testing.T) {
	key := hevcPicture{kind: cra, order: 40, data: 0xaa}
	broken := hevcPicture{kind: blaWithLeading, order: 40, data: 0xaa}
	next := sampleOf(hevcPicture{kind: trail, order: 44, data: 0xbb}.units())
	for name, c := range map[string]struct {
		longTerm bool
		more     [][]byte
	}{
		"long-term references": {longTerm: true},
		"a second layer":       {more: [][]byte{{trail << 1, 1<<3 | 1, 0x80}}},
		"Dolby Vision's layer": {more: [][]byte{{dolbyLayer << 1, 1, 0x80}}},
	} {
		units := slices.Concat(key.units(), c.more)
		x := restarterAt(hevcTrack(c.longTerm), units)
		if got, want := x.Sample(sampleOf(units)), sampleOf(slices.Concat(broken.units(), c.more)); !bytes.Equal(got, want) {
			t.Errorf("with %s the key frame is %x, want %x", name, got, want)
		}
		if got := x.Sample(next); !bytes.Equal(got, next) {
			t.Errorf("with %s the next picture is %x, want %x", name, got, next)
		}
	}
}

// Samples come from the network, and other viewers' copies may share their bytes.
func FuzzRestarterOfHEVC(f *testing.F) {
	key := sampleOf(hevcPicture{cra, 250, []uint32{9}, 0xaa}.units())
	f.Add(key, sampleOf(hevcPicture{rasl, 246, nil, 0xbb}.units()))
	f.Add(key, sampleOf(hevcPicture{trail, 251, nil, 0xbb}.units()))
	f.Add(key, []byte("\x00\x00\x00\x01\x44"))
	f.Fuzz(func(t *testing.T, key, next []byte) {
		before := slices.Concat(key, next)
		x := restarterAt(hevcTrack(false), unitsOf(key))
		if x == nil {
			return
		}
		if isCRA(unitsOf(x.Sample(key))[0]) {
			t.Error("the GOP is still open")
		}
		x.Sample(next)
		if !bytes.Equal(slices.Concat(key, next), before) {
			t.Error("the source has changed")
		}
	})
}
