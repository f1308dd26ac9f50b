package cmaf

import (
	"fmt"
	"math/bits"
	"strings"
)

// ParametersH265 reads a sequence parameter set (ITU-T H.265 7.3.2.2), its NAL header
// included. The codec string is that of ISO 14496-15 annex E.
func ParametersH265(sps []byte) (Parameters, error) {
	if len(sps) < 4 || len(sps) > maxSPS || sps[0]>>1&0x3f != 33 {
		return Parameters{}, errNotSPS
	}
	r := &bitReader{p: unescape(sps[2:])}
	r.skip(4) // sps_video_parameter_set_id
	layers := int(r.bits(3))
	r.skip(1)
	codec := profile265(r)
	skipLayers265(r, layers)
	r.ue(15) // sps_seq_parameter_set_id
	chroma := r.ue(3)
	if chroma == 3 && r.flag() { // separate_colour_plane_flag
		chroma = 0
	}
	w, h := int(r.ue(maxSide)), int(r.ue(maxSide))
	if r.flag() { // conformance_window_flag
		x, y := 1, 1
		if chroma == 1 || chroma == 2 {
			x = 2
		}
		if chroma == 1 {
			y = 2
		}
		w -= x * (int(r.ue(maxSide)) + int(r.ue(maxSide)))
		h -= y * (int(r.ue(maxSide)) + int(r.ue(maxSide)))
	}
	if r.bad || w <= 0 || h <= 0 {
		return Parameters{}, errBadSPS
	}
	s := Parameters{Codec: codec, Width: w, Height: h}
	if reachVUI265(r, layers) {
		s.readVUI(r)
		s.FrameRate = timing265(r)
	}
	return s, nil
}

// profile265 reads the general part of profile_tier_level (7.3.3).
func profile265(r *bitReader) string {
	space, tier, idc := r.bits(2), r.bit(), r.bits(5)
	compatibility := r.bits(32)
	var constraints [6]byte
	for i := range constraints {
		constraints[i] = byte(r.bits(8))
	}
	level := r.bits(8)
	last := len(constraints)
	for last > 0 && constraints[last-1] == 0 {
		last--
	}
	var b strings.Builder
	b.WriteString("hvc1.")
	if space > 0 {
		b.WriteByte("ABC"[space-1])
	}
	fmt.Fprintf(&b, "%d.%X.%c%d", idc, bits.Reverse32(compatibility), "LH"[tier], level)
	for _, c := range constraints[:last] {
		fmt.Fprintf(&b, ".%X", c)
	}
	return b.String()
}

func skipLayers265(r *bitReader, layers int) {
	var profiles, levels [8]bool
	for i := range layers {
		profiles[i], levels[i] = r.flag(), r.flag()
	}
	if layers > 0 {
		r.skip(2 * (8 - layers))
	}
	for i := range layers {
		if profiles[i] {
			r.skip(88)
		}
		if levels[i] {
			r.skip(8)
		}
	}
}

// reachVUI265 reads on to the VUI, and reports whether there is one and all on the way is as it
// should be.
func reachVUI265(r *bitReader, layers int) bool {
	r.ue(8) // bit_depth_luma_minus8
	r.ue(8)
	pocBits := int(r.ue(12)) + 4
	n := 1
	if r.flag() { // sps_sub_layer_ordering_info_present_flag
		n = layers + 1
	}
	for range 3 * n {
		r.ue(anyValue)
	}
	for range 6 {
		r.ue(anyValue) // block and transform sizes, hierarchy depths
	}
	if r.flag() { // scaling_list_enabled_flag
		if r.flag() { // sps_scaling_list_data_present_flag
			skipScaling265(r)
		}
	}
	r.skip(2)
	if r.flag() { // pcm_enabled_flag
		r.skip(8)
		r.ue(anyValue)
		r.ue(anyValue)
		r.skip(1)
	}
	if !skipReferences265(r) {
		return false
	}
	if r.flag() { // long_term_ref_pics_present_flag
		r.skip(int(r.ue(32)) * (pocBits + 1))
	}
	r.skip(2)
	return r.flag() && !r.bad // vui_parameters_present_flag
}

func skipScaling265(r *bitReader) {
	for size := range 4 {
		step := 1
		if size == 3 {
			step = 3
		}
		for matrix := 0; matrix < 6; matrix += step {
			if !r.flag() {
				r.ue(anyValue)
				continue
			}
			if size > 1 {
				r.ue(anyValue)
			}
			for range min(64, 1<<(4+size<<1)) {
				r.ue(anyValue)
			}
		}
	}
}

// skipReferences265 reads past the short-term reference picture sets (7.3.7).
func skipReferences265(r *bitReader) bool {
	var sizes []uint32
	for range r.ue(64) {
		size := skipReferenceSet265(r, sizes, false)
		if r.bad || size > 32 {
			return false
		}
		sizes = append(sizes, size)
	}
	return !r.bad
}

// skipReferenceSet265 reads past one such set, and returns how many pictures it has. It may be predicted from one of
// the sets before it, whose sizes it takes.
func skipReferenceSet265(r *bitReader, before []uint32, inSlice bool) (size uint32) {
	if len(before) == 0 || !r.flag() { // inter_ref_pic_set_prediction_flag
		size = r.ue(16) + r.ue(16)
		for range size {
			r.ue(anyValue)
			r.skip(1)
		}
		return size
	}
	from := uint32(len(before) - 1)
	if inSlice {
		from -= r.ue(from) // delta_idx_minus1
	}
	r.skip(1)
	r.ue(anyValue)
	for range before[from] + 1 {
		used := r.flag()      // used_by_curr_pic_flag
		if used || r.flag() { // use_delta_flag
			size++
		}
	}
	return size
}

// timing265 reads on in the VUI (annex E.2.1) to the frame rate.
func timing265(r *bitReader) float64 {
	r.skip(3)
	if r.flag() { // default_display_window_flag
		for range 4 {
			r.ue(anyValue)
		}
	}
	if !r.flag() { // vui_timing_info_present_flag
		return 0
	}
	units, scale := r.bits(32), r.bits(32)
	if r.bad {
		return 0
	}
	return frameRate(float64(scale), float64(units))
}
